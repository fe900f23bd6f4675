// The folders from make-supervised.ts: version 9 of the keys, a state in slices, a repair in the
// log, and the records of a restore.
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { defineMachine } from 'coxswain';
import { dump, stat } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { readFolderLabel } from '../../src/disk/index.ts';
import { allReady, listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { everyKind, storeOf } from './supervised.ts';
import { unpack } from './unpack.ts';

const ARCHIVE = 'kv-9';

function expectValues(values: ReturnType<typeof everyKind> | undefined): void {
  expect(values).toStrictEqual(everyKind());
  expect(values?.set.has(values.last.name)).toBe(true);
}

test('a restored cluster of version 9 keeps its lineage, and replays a repair', async () => {
  const [root, member] = [unpack(ARCHIVE), await listOf('abc')];
  const label = await readFolderLabel(join(root, 'a'));
  const start = (id: string) =>
    open({
      ...member(id),
      name: label?.name,
      data: join(root, id),
      machines: { store: storeOf(id) },
    });
  // Alone, this member can get the state of the majority only from its own log.
  const a = await start('a');
  const local = () => a.machines.store.all(undefined, { consistency: 'local' });
  await expect.poll(async () => (await local()).setting, PATIENTLY).toBe('usual');
  const all = [a, await start('b'), await start('c')];
  await allReady(all);
  for (const { machines } of all) expectValues((await machines.store.all()).values);
  const lineage = await a.keys('.cluster').get('lineage');
  expect(lineage).toMatchObject({ version: 1, content: { ancestors: [label?.restoredFrom] } });
  const [before, after] = [await a.keys('flags').get('before'), await a.keys('flags').get('after')];
  expect(before?.revision).toBeLessThan(10);
  expect(after?.revision).toBeGreaterThan(1e6);
});

test('the log of version 9 has a skip, checks and a repair after its snapshot', async () => {
  const folder = join(unpack(ARCHIVE, 'a'), 'a');
  const from = ((await stat(folder)).snapshot?.index ?? Number.NaN) + 1;
  const types: unknown[] = [];
  for await (const { body } of dump(folder, { from })) types.push(Object(body).type);
  const wanted = ['skip', 'check-machines', 'report-machines', 'repair-machine', 'machine-chunk'];
  expect(types).toEqual(expect.arrayContaining(wanted));
});

test('a state that a repair has replaced can be read from its slices', async () => {
  const machine = storeOf('a').create();
  await machine.restore(createReadStream(join(unpack(ARCHIVE, 'a/lost'), 'a/lost/store.first')));
  expect(machine.state.setting).toBe('only on a');
  expectValues(machine.state.values);
});

test('machines.json of format 1 keeps another program out of the folder', async () => {
  const [root, member] = [unpack(ARCHIVE, 'a'), await listOf('abc')];
  const store = defineMachine({ state: () => ({}), commands: { other: () => 0 } });
  const options = { ...member('a'), name: 'restored', data: join(root, 'a'), machines: { store } };
  await expect(open(options)).rejects.toThrow(/has the commands (fill, configure|configure, fill)/);
});
