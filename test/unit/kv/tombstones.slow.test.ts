// Deletions stay until every other site has heard of them. Otherwise one that has not would bring
// the key back.
import type { KvSettings } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const epoch = { type: 'epoch', from: 'eu@1', epoch: 'x', since: 0, cluster: 'c' } as const;
const few = { site: 'eu@1', keepRevisions: 2, keepVersions: 3 };

/** Deletes a key with several versions, which the other site has written last. */
async function withDeletion(settings: Partial<KvSettings> = few): Promise<TestMachine> {
  const machine = await TestMachine.create(settings);
  machine.apply(epoch);
  const us = await TestMachine.create({ site: 'us@1' });
  for (let at = 0; at < 5; at++) us.set('a', '1');
  for (let at = 0; at < 3; at++) machine.set('a', '2');
  const version = us.machine.siteLog.latest('n', 'a');
  if (version === undefined) throw new Error('it was written');
  machine.write([{ key: 'a', received: { version, take: 'source', seen: 3 } }]);
  machine.write([{ key: 'a' }]);
  return machine;
}

const write = (machine: TestMachine, count = 5) => {
  for (let at = 0; at < count; at++) machine.set('b', `${at}`);
};

/** The numbers of the stored versions of the key that was deleted. */
function versionsOf({ machine }: TestMachine): readonly number[] {
  const query = { type: 'history', namespace: 'n', key: 'a', limit: 100 } as const;
  return machine.query(query).versions.map(({ version }) => version);
}

const forget = (
  machine: TestMachine,
  revision: number,
  known: Readonly<Record<string, number>>,
) => {
  expect(machine.apply({ type: 'forget', revision, known })).toMatchObject({ ok: true });
};

test('in a log without an epoch, a deletion goes with the change log', async () => {
  const machine = await TestMachine.create(few);
  machine.set('a', '1');
  machine.write([{ key: 'a' }]);
  write(machine);
  expect(versionsOf(machine)).toEqual([]);
});

test('compaction up to a write leaves the deletion that follows it', async () => {
  const machine = await TestMachine.create({ keepVersions: 1 });
  for (const text of ['1', '2']) machine.set('a', text);
  machine.write([{ key: 'a' }]);
  expect(machine.apply({ type: 'compact', revision: 2 })).toMatchObject({ ok: true });
  expect(versionsOf(machine)).toEqual([3, 2]);
});

test('a deletion outlives older versions, and its number is not used again', async () => {
  const machine = await withDeletion();
  expect(versionsOf(machine)).toEqual([5, 4, 3]);
  write(machine);
  const copy = await machine.copy();
  for (const each of [machine, copy]) {
    expect(versionsOf(each)).toEqual([5]);
    expect(each.list('a')).toEqual([]);
    expect(each.machine.siteLog.latest('n', 'a')).toMatchObject({ version: 5, deleted: true });
    const conditions = [{ namespace: 'n', key: 'a', revision: 0 }];
    expect(each.write([{ key: 'a', content: Buffer.from('3') }], { conditions }).ok).toBe(true);
    expect(each.list('a')).toEqual(['a=3@6']);
    // The deletion is replaced, so nothing has to be forgotten.
    forget(each, 1000, { 'eu@x': 1000, 'us@1': 1000 });
    expect(each.list('a')).toEqual(['a=3@6']);
  }
  expect(copy.machine.digest()).toBe(machine.machine.digest());
});

test.each<[string, (machine: TestMachine) => void]>([
  ['compact', (machine) => machine.apply({ type: 'compact', revision: 1000 })],
  [
    'prune',
    (machine) => machine.apply({ type: 'prune', namespace: 'n', policy: { maxVersions: 0 } }),
  ],
  ['configure', (machine) => machine.apply({ type: 'configure', settings: { keepRevisions: 1 } })],
  ['keepBytes', (machine) => machine.apply({ type: 'configure', settings: { keepBytes: 1 } })],
  [
    'unpin',
    (machine) => {
      const pin = { namespace: 'n', key: 'a', version: 4 } as const;
      machine.apply({ type: 'pin', ...pin, tag: '' });
      machine.apply({ type: 'compact', revision: 1000 });
      forget(machine, 0, {});
      machine.apply({ type: 'unpin', ...pin });
    },
  ],
])('a deletion that other sites may not know survives %s', async (_title, remove) => {
  const machine = await withDeletion({ ...few, keepRevisions: 100 });
  write(machine, 2);
  remove(machine);
  expect(versionsOf(machine)[0]).toBe(5);
  machine.apply({ type: 'compact', revision: 1000 });
  const copy = await machine.copy();
  for (const each of [machine, copy]) {
    expect(versionsOf(each)).toEqual([5]);
    forget(each, 5, { 'eu@x': 5, 'us@1': 5 });
    expect(versionsOf(each)).toEqual([]);
  }
  expect(copy.machine.digest()).toBe(machine.machine.digest());
});

test.each([
  ['a revision before it', 4, { 'eu@x': 5, 'us@1': 5 }],
  ['a vector without a site that it knows', 5, { 'eu@x': 5 }],
  ['a vector with an earlier write of that site', 5, { 'eu@x': 5, 'us@1': 4 }],
])('a deletion stays after forget with %s', async (_title, revision, known) => {
  const machine = await withDeletion();
  write(machine);
  forget(machine, revision, known);
  expect(versionsOf(machine)).toEqual([5]);
  forget(machine, 5, { 'eu@x': 5, 'us@1': 5 });
  expect(versionsOf(machine)).toEqual([]);
});

test('a deletion that was forgotten in time goes with the change log', async () => {
  const machine = await withDeletion();
  forget(machine, 5, { 'eu@x': 5, 'us@1': 5 });
  const copy = await machine.copy();
  for (const each of [machine, copy]) {
    expect(versionsOf(each)).toEqual([5, 4, 3]);
    write(each);
    expect(versionsOf(each)).toEqual([]);
  }
  expect(copy.machine.digest()).toBe(machine.machine.digest());
});

test('several commands forget many deletions, the same ones on each member', async () => {
  const machine = await TestMachine.create({ ...few, keepRevisions: 1 });
  machine.apply(epoch);
  const keys = Array.from({ length: 10_000 }, (_, at) => `${at}`);
  // In another order than they are written, so that a restored member has them in another one.
  for (const key of keys) machine.set(key, '');
  for (const key of keys.toReversed()) machine.write([{ key }]);
  machine.set('b', '');
  const copy = await machine.copy({ keepRevisions: 1 });
  const forget = { type: 'forget', revision: 100_000, known: { 'eu@x': 100_000 } } as const;
  let left = keys.length;
  for (;;) {
    const result = machine.apply(forget);
    expect(copy.apply(forget)).toEqual(result);
    expect(copy.machine.digest()).toBe(machine.machine.digest());
    const removed = (result.ok && result.removed) || 0;
    expect(removed).toBeLessThan(6000);
    if (removed === 0) break;
    left -= removed;
  }
  expect(left).toBe(0);
});

test('a pinned version stays beside a deletion, also after that is forgotten', async () => {
  const machine = await withDeletion();
  machine.apply({ type: 'pin', namespace: 'n', key: 'a', version: 4, tag: '' });
  write(machine);
  expect(versionsOf(machine)).toContain(4);
  forget(machine, 5, { 'eu@x': 5, 'us@1': 5 });
  expect(versionsOf(machine)).toContain(4);
  machine.apply({ type: 'unpin', namespace: 'n', key: 'a', version: 4 });
  expect(versionsOf(machine)).toEqual([]);
});

test('an epoch without a cluster keeps no deletions, since nobody would forget them', async () => {
  const machine = await TestMachine.create(few);
  machine.apply({ ...epoch, cluster: '' });
  machine.set('a', '1');
  machine.write([{ key: 'a' }]);
  write(machine);
  expect(versionsOf(machine)).toEqual([]);
});
