// What goes and what stays: pins, policies, and bounds.
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const name = (key: string) => ({ namespace: 'n', key });

async function withVersions(settings = {}) {
  const machine = await TestMachine.create(settings);
  for (const text of ['1', '2', '3', '4', '5']) {
    machine.set('a', text);
    machine.timeMs += 1000;
  }
  return machine;
}

function historyOf({ machine }: TestMachine, key: string): readonly string[] {
  const { versions } = machine.query({ type: 'history', ...name(key), limit: 100 });
  return versions.map(({ content, version }) => `${version}:${Buffer.from(content ?? [])}`);
}

test.each([
  [{ maxVersions: 2 }, ['5:5', '4:4']],
  [{ maxAgeMs: 3500 }, ['5:5', '4:4', '3:3', '2:2']],
  [{ maxBytes: 3 }, ['5:5', '4:4', '3:3']],
  [{}, ['5:5', '4:4', '3:3', '2:2', '1:1']],
])('prune keeps what the policy %j says', async (policy, left) => {
  const machine = await withVersions();
  const pruned = machine.apply({ type: 'prune', namespace: 'n', policy });
  expect(pruned).toEqual({ ok: true, revision: 5, removed: 5 - left.length });
  expect(historyOf(machine, 'a')).toEqual(left);
});

test('an incomplete earlier state can no longer be read', async () => {
  const machine = await withVersions();
  machine.apply({ type: 'prune', namespace: 'n', policy: { maxVersions: 2 } });
  expect(machine.list('', 4)).toEqual(['a=4@4']);
  expect(() => machine.list('', 3)).toThrow(expect.objectContaining({ code: 'ERR_COMPACTED' }));
});

test('many keys are pruned page by page', async () => {
  const machine = await TestMachine.create();
  for (let round = 0; round < 2; round++) {
    for (let key = 0; key < 1001; key++) machine.set(`${key + 1000}`, '');
  }
  const prune = { type: 'prune', namespace: 'n', policy: { maxVersions: 1 } } as const;
  expect(machine.apply(prune)).toMatchObject({ removed: 1000, after: '1999' });
  const rest = machine.apply({ ...prune, after: '1999' });
  expect(rest).toEqual({ ok: true, revision: 2002, removed: 1 });
});

test('a pinned version stays, even if its key is deleted', async () => {
  const machine = await withVersions({ keepRevisions: 1, keepVersions: 1 });
  machine.apply({ type: 'pin', ...name('a'), version: 5, tag: 'release' });
  machine.write([{ key: 'a' }]);
  for (let at = 0; at < 3; at++) machine.set('b', `${at}`);
  const copy = await machine.copy({ keepRevisions: 1, keepVersions: 1 });
  for (const each of [machine, copy]) {
    expect(historyOf(each, 'a')).toEqual(['6:', '5:5']);
    each.write([{ key: 'a', rollbackTo: 5 }]);
    expect(each.list('a')).toEqual(['a=5@7']);
    each.write([{ key: 'a' }]);
    for (let at = 0; at < 3; at++) each.set('b', `${at}`);
    each.apply({ type: 'unpin', ...name('a'), version: 5 });
    expect(historyOf(each, 'a')).toEqual([]);
  }
  expect(copy.machine.digest()).toBe(machine.machine.digest());
});

test('a removed version cannot be pinned', async () => {
  const machine = await withVersions();
  const pinned = machine.apply({ type: 'pin', ...name('a'), version: 6, tag: '' });
  expect(pinned).toMatchObject({ ok: false, reason: 'missing' });
});

test('pins, leases and keys are limited in number', async () => {
  const machine = await withVersions({ maxPins: 1, maxLeases: 1 });
  const pin = { type: 'pin', ...name('a'), tag: 'x' } as const;
  expect(machine.apply({ ...pin, version: 1 }).ok).toBe(true);
  expect(machine.apply({ ...pin, version: 1, tag: 'y' }).ok).toBe(true);
  expect(machine.apply({ ...pin, version: 2 })).toMatchObject({ reason: 'full', what: 'pins' });
  expect(machine.apply({ type: 'grant', ttlMs: 1 }).ok).toBe(true);
  expect(machine.apply({ type: 'grant', ttlMs: 1 })).toMatchObject({ reason: 'full' });
  const conditions = [{ namespace: 'n', fewerThan: 2 }];
  const content = new Uint8Array();
  expect(machine.write([{ key: 'b', content }], { conditions }).ok).toBe(true);
  expect(machine.write([{ key: 'c', content }], { conditions })).toMatchObject({ reason: 'full' });
  machine.write([{ key: 'a' }]);
  expect(machine.write([{ key: 'c', content }], { conditions }).ok).toBe(true);
});

test('leases and pins are part of the digest', async () => {
  const machine = await withVersions();
  const digests = new Set([machine.machine.digest()]);
  const look = () => digests.add(machine.machine.digest());
  const granted = machine.apply({ type: 'grant', ttlMs: 1000 });
  look();
  machine.timeMs += 5;
  const lease = (granted.ok && granted.lease) || 0;
  machine.apply({ type: 'renew', lease });
  look();
  machine.apply({ type: 'pin', ...name('a'), version: 1, tag: 'x' });
  look();
  machine.apply({ type: 'pin', ...name('a'), version: 1, tag: 'y' });
  look();
  expect(digests.size).toBe(5);
  machine.apply({ type: 'unpin', ...name('a'), version: 1 });
  machine.apply({ type: 'revoke', lease });
  look();
  // The state also remembers the last ID that it has given to a lease.
  expect(digests.size).toBe(6);
});

test('checksumAlgorithm can be sha256', async () => {
  const machine = await TestMachine.create({ checksumAlgorithm: 'sha256' });
  machine.set('a', '');
  const { versions } = machine.machine.query({ type: 'get', ...name('a') });
  expect(versions[0]?.checksum).toMatch(/^e3b0c44298fc1c149afbf4c8996fb924/);
});

test('prune can go on behind the longest key', async () => {
  const machine = await TestMachine.create();
  const prune = { type: 'prune', namespace: 'n', policy: { maxVersions: 1 } } as const;
  const keys = Array.from({ length: 1001 }, (_, at) => `${'k'.repeat(1390)}${1000 + at}`);
  for (const key of [...keys, ...keys]) machine.set(key, '');
  const first = machine.apply(prune);
  expect(first).toMatchObject({ ok: true, removed: 1000, after: keys[999] });
  const rest = { ...prune, after: keys[999] ?? '' };
  expect(machine.apply(rest)).toMatchObject({ ok: true, removed: 1 });
});

test('a list of an earlier state is refused, not empty, when all its keys are gone', async () => {
  const machine = await TestMachine.create();
  machine.set('a', '');
  machine.write([{ key: 'a' }]);
  machine.apply({ type: 'compact', revision: 2 });
  expect(() => machine.list('', 1)).toThrow(expect.objectContaining({ code: 'ERR_COMPACTED' }));
  expect(machine.list('', 2)).toEqual([]);
});
