// The folder from make-hand-written.ts.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Bank } from '../support/open-cluster/bank.ts';
import { listOf, open } from '../support/open-cluster/members.ts';
import { Notes } from './hand-written.ts';
import { unpack } from './unpack.ts';

test('a machine written by hand opens from a snapshot, its changes and the log', async () => {
  const options = { ...(await listOf('a'))('a'), data: join(unpack('hand-written-1'), 'a') };
  await expect(open({ ...options, machines: { notes: Bank } })).rejects.toThrow(/written by hand/);
  const { machines } = await open({ ...options, machines: { notes: () => new Notes() } });
  const notes = ['whole', 'changes', 'logged'].map((note) => [note, 2]);
  expect(await machines.notes.read()).toEqual(notes);
});
