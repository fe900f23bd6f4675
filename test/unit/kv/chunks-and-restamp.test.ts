// The commands `chunk` and `restamp`, which replication needs.
import { type KvCommand, KvMachine, type KvResult } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { MsgpackWriter } from '../../../src/encoding/msgpack/index.ts';

function apply(machine: KvMachine, command: unknown, more = {}): KvResult {
  const context = { index: 9, term: 1, timeMs: 1000, machineVersion: 7, random: () => 0 };
  return machine.apply(command as KvCommand, { ...context, ...more });
}

async function restored(machine: KvMachine): Promise<KvMachine> {
  const copy = await KvMachine.create();
  await copy.restore(ReadableStream.from(machine.snapshot()));
  return copy;
}

function write(key: string, more = {}) {
  return { type: 'write', writes: [{ namespace: 'n', key, content: Buffer.from(key), ...more }] };
}

function chunksOf(command: unknown) {
  const bytes = new MsgpackWriter().write(command);
  return [0, 10, 20].map((offset) => {
    const part = bytes.slice(offset, offset === 20 ? undefined : offset + 10);
    return { type: 'chunk', id: 'x', length: bytes.length, offset, bytes: part };
  });
}

test('the last chunk applies a transaction, also after a snapshot between the chunks', async () => {
  const machine = await KvMachine.create();
  const [first, second, last] = chunksOf(write('a'));
  apply(machine, first);
  const digest = machine.digest();
  expect(apply(machine, second)).toEqual({ ok: true, revision: 0 });
  expect(machine.digest()).not.toBe(digest);
  const copy = await restored(machine);
  expect(copy.digest()).toBe(machine.digest());
  expect(apply(copy, last)).toEqual({ ok: true, revision: 1, versions: [1] });
  expect(apply(copy, last)).toMatchObject({ reason: 'missing' });
});

test('a chunk is refused if the one before it is missing or has expired', async () => {
  const machine = await KvMachine.create();
  const [first, second, last] = chunksOf(write('a'));
  apply(machine, first);
  expect(apply(machine, last)).toMatchObject({ reason: 'missing' });
  apply(machine, first);
  expect(apply(machine, second, { timeMs: 62_000 })).toMatchObject({ reason: 'missing' });
});

test('chunks hold only transactions, take limited memory, and need machine version 7', async () => {
  const machine = await KvMachine.create();
  const chunks = chunksOf({ type: 'grant', ttlMs: 1_000_000_000 });
  expect(chunks.map((chunk) => apply(machine, chunk).ok)).toEqual([true, true, false]);
  const long = (id: string) => apply(machine, { ...chunks[0], id, length: 2 ** 25 }).ok;
  expect([...'abcde'].map(long)).toEqual([true, true, true, true, false]);
  expect(apply(machine, chunks[0], { machineVersion: 6 })).toMatchObject({ reason: 'invalid' });
});

test('restamp renames the writes of the default site, and keeps revisions and leases', async () => {
  const machine = await KvMachine.create();
  apply(machine, { type: 'grant', ttlMs: 5000 });
  apply(machine, write('leased', { lease: 9 }));
  apply(machine, write('again'));
  apply(machine, { type: 'pin', namespace: 'n', key: 'again', version: 1, tag: '' });
  apply(machine, { type: 'configure', settings: { site: 'eu@1' } });
  apply(machine, write('again'));
  for (const epoch of ['e', 'late']) apply(machine, { type: 'restamp', from: 'eu@1', epoch });
  const { siteLog } = machine;
  expect([siteLog.site, siteLog.revision]).toEqual(['eu@e', 3]);
  expect(siteLog.latest('n', 'leased')?.stamp.dot).toEqual({ site: 'eu@e.0', revision: 1 });
  expect(siteLog.latest('n', 'again')?.stamp.ctx).toEqual({ 'eu@e.0': 2, 'eu@1': 3 });
  expect((await restored(machine)).digest()).toBe(machine.digest());
  apply(machine, { type: 'revoke', lease: 9 });
  expect(siteLog.latest('n', 'leased')?.deleted).toBe(true);
});

test('restamp keeps the context of a version that peers may have', async () => {
  const machine = await KvMachine.create();
  apply(machine, write('a'));
  apply(machine, { type: 'configure', settings: { site: 'eu@1' } });
  apply(machine, write('a'));
  apply(machine, { type: 'epoch', from: 'eu@1', epoch: '2', since: 2, cluster: 'c' });
  apply(machine, { type: 'restamp', from: 'eu@2', epoch: '3' });
  expect(machine.siteLog.latest('n', 'a')?.stamp.ctx).toEqual({ 'local@1': 1, 'eu@1': 2 });
});
