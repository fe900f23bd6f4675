// From machine version 8 on, the keys of a large lease are deleted by several entries.
import { KvClient, KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const content = Buffer.from('x');
const KEYS = 10_000;
const nameOf = (at: number) => String(at).padStart(5, '0');

async function leased(start: object = { type: 'grant', ttlMs: 120_000 }, version = 8) {
  const site = new TestMachine(await KvMachine.create(), version);
  const { lease } = site.apply(start);
  for (let first = 0; first < KEYS; first += 1000) {
    const keys = Array.from({ length: 1000 }, (_, at) => nameOf(((first + at) * 7) % KEYS));
    site.write(keys.map((key) => ({ key, content, lease })));
  }
  return { site, lease };
}

/** Logs the ticks that are due, and returns how many keys each one deleted. */
function tickWhileDue(site: TestMachine): number[] {
  const counts: number[] = [];
  while ((site.machine.nextDeadlineMs() ?? Infinity) <= site.timeMs) {
    const before = site.machine.revision;
    site.tick();
    counts.push(site.machine.revision - before);
  }
  return counts;
}

test('an expired lease loses 4,096 keys at each tick, until none is left', async () => {
  const { site } = await leased();
  site.timeMs += 120_000;
  expect(tickWhileDue(site)).toEqual([4096, 4096, 1808]);
  expect(site.list()).toEqual([]);
});

test('a lease that is ending can neither be renewed nor get keys', async () => {
  const { site, lease } = await leased();
  expect(site.apply({ type: 'revoke', lease })).toMatchObject({ ok: true, hasMoreKeys: true });
  const ended = { ok: false, reason: 'no-lease', lease };
  expect(site.apply({ type: 'renew', lease })).toEqual(ended);
  expect(site.write([{ key: 'new', content, lease }])).toEqual(ended);
  expect(site.machine.query({ type: 'lease', lease }).lease).toBeUndefined();
});

test('a key that is written again while its lease is ending stays', async () => {
  const { site, lease } = await leased();
  site.apply({ type: 'revoke', lease });
  site.set(nameOf(5000), 'mine');
  tickWhileDue(site);
  expect(site.list()).toEqual(['05000=mine@2']);
});

test('a new leader and a restored member finish ending a lease in the same way', async () => {
  const { site, lease } = await leased();
  site.apply({ type: 'revoke', lease });
  site.set(nameOf(4100), 'mine');
  const copy = await site.copy({}, 100_000);
  for (const each of [site, copy]) {
    each.term++;
    each.timeMs += 5000;
    expect(tickWhileDue(each)).toEqual([4096, 1807]);
  }
  expect(copy.machine.digest()).toBe(site.machine.digest());
});

test('revoke resolves only when the last key is deleted', async () => {
  const { site, lease } = await leased();
  const propose = async (command) => ({ index: 0, term: 1, result: site.apply(command) });
  const proposer = { propose, read: async (query) => site.machine.query(query) };
  await new KvClient({ proposer, namespace: 'n' }).revoke(lease);
  expect(site.list()).toEqual([]);
});

test.each([
  ['under machine version 7', { type: 'grant', ttlMs: 1000 }, 7],
  ['with a lock', { type: 'acquire', lock: 'l', claim: 'c', ttlMs: 1000 }, 8],
])('a lease %s loses all keys at once', async (_, start, version) => {
  const { site, lease } = await leased(start, version);
  expect(site.apply({ type: 'revoke', lease })).toEqual({ ok: true, revision: 2 * KEYS });
});
