// What a KvMachine puts into an incremental snapshot, and when it gives none.
import { expect, test } from 'vitest';
import { ChangedKeys } from '../../../src/kv/state/rows/changed-keys.ts';
import { bytesOf, LATEST, observe, restoreChain } from '../../support/kv/chains.ts';
import { TestMachine } from '../../support/kv/machine.ts';

async function filled(keys: number, settings = {}): Promise<TestMachine> {
  const site = await TestMachine.create(settings);
  for (let at = 0; at < keys; at++) site.set(`key ${at}`, 'x'.repeat(100));
  return site;
}

test('a snapshot after 1 % of the keys have changed has at most 5 % of the bytes', async () => {
  const site = await filled(3000);
  const whole = bytesOf(site.machine.snapshot());
  for (let at = 0; at < 3000; at += 100) site.set(`key ${at}`, 'y'.repeat(100));
  expect(bytesOf(site.machine.changesSince(LATEST)).length).toBeLessThan(whole.length * 0.05);
});

test('a chain has the versions that compact and prune remove without a revision', async () => {
  const site = await filled(2, { keepVersions: 2 });
  for (const text of 'abcd') site.set('key 0', text);
  site.write([{ key: 'key 1', delete: true }]);
  const chain = [bytesOf(site.machine.snapshot())];
  for (const command of [
    { type: 'compact', revision: site.machine.revision },
    { type: 'prune', namespace: 'n', policy: { maxVersions: 1 } },
  ]) {
    const before = site.machine.digest();
    site.apply(command);
    expect(site.machine.digest()).not.toBe(before);
    chain.push(bytesOf(site.machine.changesSince(LATEST)));
    const copy = await TestMachine.create();
    await restoreChain(copy, chain);
    expect(observe(copy)).toEqual(observe(site));
  }
});

test('a key with half a surrogate pair can lose versions and be removed in a chain', async () => {
  const site = await filled(1, { keepRevisions: 1, keepVersions: 1 });
  for (const key of ['a\ud800', 'b\ud800']) site.set(key, '1');
  const chain = [bytesOf(site.machine.snapshot())];
  site.write([{ key: 'a\ud800', delete: true }]);
  for (const text of '234') site.set('b\ud800', text);
  const copy = await TestMachine.create();
  await restoreChain(copy, [...chain, bytesOf(site.machine.changesSince(LATEST))]);
  expect(copy.list()).toEqual(site.list());
  expect(copy.machine.digest()).toBe(site.machine.digest());
});

test('no changes are given before a snapshot, after a restore, or before version 8', async () => {
  const site = await filled(2);
  expect(site.machine.changesSince(LATEST)).toBeUndefined();
  await restoreChain(site, [bytesOf(site.machine.snapshot())]);
  expect(site.machine.changesSince(LATEST)).toBeUndefined();
  const old = await TestMachine.create();
  old.machineVersion = 7;
  old.set('a', '1');
  old.machine.snapshot();
  expect(old.machine.changesSince(LATEST)).toBeUndefined();
});

test('no changes are given after the host has taken a snapshot of its own', async () => {
  const site = await filled(2);
  site.machine.snapshot();
  site.set('a', 'only in the snapshot of the host');
  site.machine.snapshot();
  expect(site.machine.changesSince(2)).toBeUndefined();
});

test('the names of keys that come and go are not collected without limit', async () => {
  const site = await filled(1, { keepRevisions: 1 });
  site.machine.snapshot();
  for (let at = 0; at < 100; at++) {
    site.set(`${at}`.repeat(500), '');
    site.write([{ key: `${at}`.repeat(500), delete: true }]);
  }
  expect(site.machine.changesSince(LATEST)).toBeUndefined();
});

test('the names of removed keys take at most 16 MiB of the heap, however large the rows', () => {
  const [changed, name] = [new ChangedKeys(), 'x'.repeat(1000)];
  changed.restart();
  for (let at = 0; at < 16_000; at++) changed.addRemoved(name, 2 ** 33);
  expect(changed.removed?.length).toBe(16_000);
  for (let at = 0; at < 1000; at++) changed.addRemoved(name, 2 ** 33);
  expect(changed.removed?.length).toBeUndefined();
});

test('a part that does not follow the state is refused, and no earlier part shows', async () => {
  const site = await filled(2);
  const chain = [bytesOf(site.machine.snapshot())];
  for (const key of 'ab') {
    site.set(key, '1');
    chain.push(bytesOf(site.machine.changesSince(LATEST)));
  }
  const copy = await TestMachine.create();
  const refused = (parts, code) =>
    expect(restoreChain(copy, parts)).rejects.toMatchObject({ code });
  await refused([chain[0], chain[2]], 'ERR_STORE_CORRUPT');
  await refused([chain[0], chain[1].subarray(0, -1)], 'ERR_STORE_CORRUPT');
  await refused([chain[1]], 'ERR_STORE_FORMAT');
  await refused([chain[0], chain[0]], 'ERR_STORE_FORMAT');
  expect(copy.machine.revision).toBe(0);
});
