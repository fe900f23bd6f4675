// What a version records of its TTL and its lease, and what a rollback makes of that.
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const content = Buffer.from('1');
const NAME = { namespace: 'n', key: 'k' };

const get = ({ machine }) => machine.query({ type: 'get', ...NAME }).versions[0];
const plan = ({ machine }, since) =>
  machine.query({ type: 'changes', namespace: 'n', prefix: '', since }).changes;

function advance(site, ms) {
  site.timeMs += ms;
  site.tick();
}

test.each([
  ['in the log', undefined],
  ['behind the log', -60_000],
])('a rollback keeps the deadline to the ms, with a time of day %s', async (_, aheadMs) => {
  const site = await TestMachine.create();
  site.wallMs = aheadMs && site.timeMs + aheadMs;
  site.write([{ key: 'k', content, keepMs: 1000 }]);
  expect(get(site).expiresAt).toBe(get(site).createdAt + 1000);
  site.set('k', 'permanent');
  advance(site, 999);
  const copy = await site.copy();
  expect(copy.machine.digest()).toBe(site.machine.digest());
  expect(copy.write([{ key: 'k', rollbackTo: 1 }])).toEqual({
    ok: true,
    revision: 3,
    versions: [3],
  });
  advance(copy, 0);
  expect(copy.list()).toEqual(['k=1@3']);
  advance(copy, 1);
  expect(copy.list()).toEqual([]);

  site.timeMs += 1;
  expect(site.write([{ key: 'k', rollbackTo: 1 }])).toMatchObject({ versions: [3], expired: [0] });
  expect(site.list()).toEqual([]);
  expect(site.write([{ key: 'k', rollbackTo: 1 }])).toMatchObject({ versions: [], expired: [0] });
  site.write([{ key: 'k', rollbackTo: 1, keepMs: 5 }]);
  expect(site.list()).toEqual(['k=1@4']);
});

test('a rollback attaches the lease again, and restores nothing once it has ended', async () => {
  const site = await TestMachine.create();
  const { lease } = site.apply({ type: 'grant', ttlMs: 60_000 });
  site.write([{ key: 'k', content, lease }]);
  site.write([{ key: 'k', delete: true }]);
  site.write([{ key: 'k', rollbackTo: 1 }]);
  expect(get(site).lease).toBe(lease);
  site.apply({ type: 'revoke', lease });
  expect(site.list()).toEqual([]);
  expect(plan(site, 1)).toMatchObject({ keys: [], expired: 1 });
});

test('a temporary key differs from a permanent one, which returns after the TTL', async () => {
  const site = await TestMachine.create();
  site.set('k', '1');
  site.write([{ key: 'k', content, keepMs: 1000 }]);
  const change = { keys: [{ earlier: { version: 1 } }], expired: 0 };
  expect(plan(site, 1)).toMatchObject(change);
  advance(site, 1000);
  expect(plan(site, 1)).toMatchObject(change);
  site.write([{ key: 'k', rollbackTo: 1 }]);
  expect([get(site).expiresAt, site.machine.nextDeadlineMs()]).toEqual([undefined, undefined]);
});

test('the digest covers the deadline of a superseded version', async () => {
  const digests = [];
  for (const keepMs of [1000, 2000]) {
    const site = await TestMachine.create();
    site.write([{ key: 'k', content, keepMs }]);
    site.set('k', '2');
    digests.push(site.machine.digest());
  }
  expect(digests[0]).not.toBe(digests[1]);
});

test('a key that was temporary at the upgrade stays so in an undo', async () => {
  const site = await TestMachine.create();
  site.machineVersion = 17;
  site.write([{ key: 'k', content, keepMs: 1000 }]);
  const { expiresAt } = get(site);
  expect(expiresAt).toBe(site.timeMs + 1000);
  site.machineVersion = 18;
  site.write([{ key: 'k', delete: true }]);
  const copy = await site.copy();
  expect(copy.machine.digest()).toBe(site.machine.digest());
  copy.write([{ key: 'k', rollbackTo: 1 }]);
  expect(get(copy).expiresAt).toBe(expiresAt);
});

test('version 17 replays a rollback as permanent, and refuses the new commands', async () => {
  const site = await TestMachine.create();
  site.machineVersion = 17;
  site.write([{ key: 'k', content, keepMs: 1000 }]);
  advance(site, 1000);
  expect(plan(site, 1)).toMatchObject({ keys: [], expired: 1 });
  expect(site.write([{ key: 'k', rollbackTo: 1 }])).toEqual({
    ok: true,
    revision: 3,
    versions: [3],
  });
  expect(site.machine.nextDeadlineMs()).toBeUndefined();
  expect(site.write([{ key: 'k', content, keepsLifetime: true }]).reason).toBe('invalid');
  expect(site.apply({ type: 'erase' }).message).toBe('there is no such type of command');
});
