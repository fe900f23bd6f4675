// Log archives of both formats, and the checksummed files of a data directory from 0.4.0.
import { join } from 'node:path';
import { verify } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { readJsonFile } from '../../src/disk/index.ts';
import { historyOf } from '../support/maintenance/archive.ts';
import { unpack } from './unpack.ts';

test.each(['0.4', '0.5'])('the archive of %s is whole, and has its history', async (release) => {
  const folder = join(unpack(`archive-${release}`), 'backups');
  expect((await verify(folder)).findings).toEqual([]);
  const records = await historyOf(folder, { command: 'pay' });
  expect(records.map(({ by, input }) => [by, input])).toEqual([
    ['a', 'one'],
    ['a', 'two'],
  ]);
});

test.each(['birth.json', 'machines.json'])('the checksum of %s is accepted', async (name) => {
  const path = join(unpack('archive-0.4'), 'a', name);
  expect(await readJsonFile(path, 1, Boolean, expect.unreachable)).toMatchObject({ format: 1 });
});
