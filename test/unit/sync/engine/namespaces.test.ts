// Sites replicate the namespaces that both have. The sets can differ, and change.
import { ConsistencyChecker, PushStrategy } from 'coxswain/sync';
import { afterEach, expect, test, vi } from 'vitest';
import { type EngineSite, type SiteOptions, SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

function open(name: string, namespaces: readonly string[], more: SiteOptions = {}) {
  const peers = [name === 'eu' ? 'us' : 'eu'];
  return world.site(name, { peers, namespaces, ...more });
}

async function reopen(site: EngineSite, namespaces: readonly string[]): Promise<EngineSite> {
  await world.value(site.engine.close());
  return open(site.name, namespaces, { machine: site.machine });
}

test('a transaction over two replicated namespaces arrives whole', async () => {
  world = new SyncWorld();
  const [eu, us] = [await open('eu', ['shop', 'users']), await open('us', ['shop', 'users'])];
  await eu.keys('shop').set('a', 1);
  await us.keys('users').set('b', 2);
  await world.clock.until(() => us.get('a') === 1 && eu.get('b', 'users') === 2);
  expect([us.get('a', 'users'), eu.get('b', 'shop')]).toEqual([undefined, undefined]);
});

test('sites with different namespaces exchange those that both have, and no others', async () => {
  world = new SyncWorld();
  const [eu, us] = [await open('eu', ['shop', 'users']), await open('us', ['shop', 'logs'])];
  await eu.keys('users').set('secret', 1);
  await us.keys('logs').set('line', 2);
  await eu.keys('shop').set('a', 3);
  await us.keys('shop').set('b', 4);
  await world.clock.until(() => us.get('a') === 3 && eu.get('b') === 4);
  await eu.keys('shop').delete('b');
  await world.clock.until(() => us.latest('b')?.deleted === true);
  expect(us.latest('secret', 'users')).toBeUndefined();
  expect(eu.latest('line', 'logs')).toBeUndefined();
});

test('a namespace that both sites add later brings all old keys, and deletes none', async () => {
  world = new SyncWorld();
  let [eu, us] = [await open('eu', ['shop']), await open('us', ['shop'])];
  for (let at = 0; at < 5; at++) {
    await eu.keys('users').set(`from eu ${at}`, at);
    await us.keys('users').set(`from us ${at}`, at);
  }
  await eu.keys('shop').set('a', 1);
  await us.keys('shop').set('b', 2);
  await world.agree();
  [eu, us] = [await reopen(eu, ['shop', 'users']), await reopen(us, ['shop', 'users'])];
  await world.clock.until(() => eu.isCurrent && us.isCurrent);
  await world.clock.advance(60_000);
  for (const site of [eu, us]) {
    const live = [...site.machine.siteLog.behind('users', '')].filter(({ deleted }) => !deleted);
    expect(live.length, `keys of users at ${site.name}`).toBe(10);
  }
});

test('a namespace that one site has had for long arrives once the other one adds it', async () => {
  world = new SyncWorld();
  const eu = await open('eu', ['shop', 'users']);
  let us = await open('us', ['shop']);
  await eu.keys('users').set('a', 1);
  await us.keys('users').set('b', 2);
  await eu.keys('shop').set('c', 3);
  await us.keys('shop').set('d', 4);
  await world.clock.until(() => us.get('c') === 3 && eu.get('d') === 4);
  us = await reopen(us, ['shop', 'users']);
  await world.clock.advance(60_000);
  expect([us.get('a', 'users'), eu.get('b', 'users')]).toEqual([1, 2]);
  expect([eu.get('a', 'users'), us.get('b', 'users')]).toEqual([1, 2]);
});

test('the status, the log, waitFor and a check name a namespace the peer lacks', async () => {
  world = new SyncWorld();
  const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} };
  const eu = await open('eu', ['shop', 'users'], { engine: { logger } });
  const us = await open('us', ['shop', 'logs']);
  await eu.keys('shop').set('a', 1);
  await world.value(eu.engine.waitFor('us'));
  await eu.keys('users').set('b', 2);
  const reason = expect.stringContaining('us does not replicate the namespace "users"');
  const gap = { namespacesOnlyHere: ['users'], namespacesOnlyThere: ['logs'] };
  const late = { code: 'ERR_TIMEOUT', message: reason };
  await expect(world.value(eu.engine.waitFor('us'))).rejects.toMatchObject(late);
  expect(eu.status()).toMatchObject({ state: 'syncing', reason, ...gap });
  expect(logger.warn.mock.calls).toEqual([[{ peer: 'us' }, reason]]);
  const checker = new ConsistencyChecker({ engine: eu.engine, clock: world.clock });
  expect(await world.value(checker.check('us'))).toMatchObject({ equal: false, ...gap });
  const again = await reopen(us, ['shop', 'users']);
  await world.value(eu.engine.waitFor('us'));
  expect(again.get('b', 'users')).toBe(2);
  expect(eu.status()).toMatchObject({ namespacesOnlyHere: [], namespacesOnlyThere: [] });
});

test('nothing counts as received from a peer that shares no namespace with this site', async () => {
  world = new SyncWorld();
  const [eu, us] = [await open('eu', ['shops']), await open('us', ['shop'])];
  const { revision } = await eu.keys('shops').set('a', 1);
  const waited = world.value(us.engine.waitFor('eu', { taken: revision }));
  await expect(waited).rejects.toThrow('us does not replicate the namespace "shops"');
});

test('namespaces that are unshared on purpose are not reported', async () => {
  world = new SyncWorld();
  const peers = [{ site: 'us', addresses: ['us'], unsharedNamespaces: ['users', 'logs'] }];
  const eu = await open('eu', ['shop', 'users'], { peers });
  await open('us', ['shop', 'logs']);
  await eu.keys('users').set('b', 2);
  expect(await world.value(eu.engine.waitFor('us'))).toMatchObject({ reason: undefined });
  await world.clock.until(() => eu.isCurrent);
  const checker = new ConsistencyChecker({ engine: eu.engine, clock: world.clock });
  expect(await world.value(checker.check('us'))).toMatchObject({ equal: true });
});

test('a site that only pushes copies a new namespace, although nobody writes', async () => {
  world = new SyncWorld();
  const [namespaces, peers] = [['shop', 'staff'], [{ site: 'us' }]];
  const { engine, machine } = await world.site('eu', { peers });
  const toEu = { site: 'eu', addresses: ['eu'], strategies: [new PushStrategy()] };
  const us = await world.site('us', { namespaces, peers: [toEu] });
  await us.keys('staff').set('ann', 1);
  await us.keys().set('oar', 2);
  await world.clock.advance(5000);
  await world.value(engine.close());
  const eu = await world.site('eu', { machine, namespaces, peers, engine: { random: () => 0.3 } });
  await world.clock.advance(120_000);
  expect(eu.get('ann', 'staff')).toBe(1);
});
