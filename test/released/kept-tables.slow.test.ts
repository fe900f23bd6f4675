// The data directory and the log archive from make-kept-tables.ts, under version 15 of the keys.
import { join } from 'node:path';
import { defineMachine } from 'coxswain';
import { purge } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { filesWith } from '../support/disk/files-with.ts';
import { historyOf, restored } from '../support/maintenance/archive.ts';
import { freeAddress, open } from '../support/open-cluster/members.ts';
import { DROPPED, ROWS, SECOND } from './kept-tables.ts';
import { unpack } from './unpack.ts';

const machines = { wallet: defineMachine({ ...SECOND, previous: 1 }) };
const read = (member) => member.machines.wallet.all();
const paid = (cents) => ({ fee: 3, sizes: [ROWS, ROWS], paid: [['k7', { cents }]] });

test('kept tables replay without earlier code, and a purge erases a dropped table', async () => {
  const data = join(unpack('kept-tables-0.6'), 'a');
  const options = { data, members: `a=${await freeAddress()}`, machines };
  const member = await open(options);
  expect(await read(member)).toEqual(paid(2));
  expect(filesWith('omitted', data)).not.toEqual([]);
  expect(filesWith(DROPPED, data)).not.toEqual([]);
  await purge(member);
  await member.close();
  expect(filesWith(DROPPED, data)).toEqual([]);
  expect(await read(await open(options))).toEqual(paid(2));
});

test('the history and a restore cross a version that keeps tables', async () => {
  const folder = join(unpack('kept-tables-0.6'), 'backups');
  const [migration, payment] = (await historyOf(folder)).slice(-2);
  const fields = new Set(migration.changes.map(({ path }) => path.split('/')[0]));
  expect([...fields]).toEqual(['names', 'drafts', 'owners', 'fee']);
  expect(payment.changes).toEqual([
    { path: 'accounts/k7', old: { cents: 1 }, value: { cents: 2 } },
  ]);
  expect(await restored(folder, {}, machines, read)).toEqual(paid(2));
});
