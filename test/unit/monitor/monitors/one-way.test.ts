// The lag over a link that only pushes, and the backlog of a site.
import { followEngine, prometheusText, SyncMonitor } from 'coxswain/monitor';
import { PushStrategy } from 'coxswain/sync';
import { afterEach, expect, test } from 'vitest';
import { type EngineSite, SyncWorld } from '../../../support/sync/sync-world.ts';

const pushingTo = (site: string) => ({ site, addresses: [site], strategies: [new PushStrategy()] });
let world: SyncWorld;

afterEach(async () => void (await world.close()));

function follow({ engine }: EngineSite) {
  const monitor = new SyncMonitor({ clock: world.clock });
  followEngine(monitor, engine);
  const read = () => Object.fromEntries(monitor.read().map(([metric, value]) => [metric, value]));
  return { monitor, read };
}

async function write(site: EngineSite, count: number, namespace = 'shop'): Promise<void> {
  for (let at = 0; at < count; at++) await site.keys(namespace).set(`${site.name} ${at}`, at);
}

const QUIET = { sync_lag: 0, sync_lag_ms: 0, sync_stalled: 0, sync_unsent: 0 };

test('neither end of a link that only pushes shows lag, also after a restart', async () => {
  world = new SyncWorld();
  const office = await world.site('office', { peers: [{ site: 'shop' }] });
  const first = await world.site('shop', { peers: [pushingTo('office')] });
  await write(first, 5);
  await world.value(first.engine.waitForAll());
  await write(first, 3, 'local');
  await world.value(first.engine.close());
  const shop = await world.site('shop', { machine: first.machine, peers: [pushingTo('office')] });
  const ends = [follow(shop), follow(office)];
  for (const ms of [1000, 90_000]) {
    await world.clock.advance(ms);
    for (const { read } of ends) expect(read()).toMatchObject(QUIET);
  }
  expect(shop.engine.peers()).toMatchObject([{ state: 'current', isComplete: true }]);
});

test('a site that only pushes shows no lag after it has once copied the keys', async () => {
  world = new SyncWorld();
  const office = await world.site('office', { peers: [{ site: 'shop' }] });
  await write(office, 3);
  const shop = await world.site('shop', { peers: [pushingTo('office')] });
  const { id } = shop.engine.tasks.start('office');
  await world.value(shop.engine.tasks.done(id));
  expect((await shop.keys().get('office 2'))?.content).toBe(2);
  await write(shop, 5);
  await world.value(shop.engine.waitForAll());
  expect(follow(shop).read()).toMatchObject(QUIET);
});

test('an idle site that only pushes notices a lost peer, and refills a wiped one', async () => {
  world = new SyncWorld();
  const office = await world.site('office', { peers: [{ site: 'shop' }] });
  const shop = await world.site('shop', { peers: [pushingTo('office')] });
  await write(shop, 2);
  await world.value(shop.engine.waitForAll());
  await world.value(office.engine.close());
  await world.clock.advance(120_000);
  expect(shop.engine.peers()).toMatchObject([{ isLost: true }]);
  const wiped = await world.site('office', { peers: [{ site: 'shop' }] });
  await world.clock.advance(120_000);
  expect(shop.engine.peers()).toMatchObject([{ isLost: false, state: 'current' }]);
  expect(wiped.text()).toBe(shop.text());
});

test('of two sites that push to each other, each shows what it lacks', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: [pushingTo('us')] });
  const us = await world.site('us', { peers: [pushingTo('eu')] });
  await write(us, 1);
  await world.agree();
  us.engine.pause();
  await write(us, 20);
  await write(eu, 1);
  await world.value(eu.engine.waitForAll());
  expect(eu.engine.peers()[0]?.lag.revisions).toBeGreaterThanOrEqual(20);
});

test('the backlog counts only the changes that the peer lacks, also after a restart', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  await write(eu, 4);
  await world.agree();
  await write(us, 6);
  await world.agree();
  const { monitor, read } = follow(eu);
  expect(read()).toMatchObject({ sync_unsent: 0 });
  world.lines.cut('us');
  await write(eu, 7, 'local');
  await write(eu, 30);
  expect(read()).toMatchObject({ sync_unsent: 30 });
  await write(eu, 7);
  expect(prometheusText([monitor])).toContain('coxswain_sync_unsent_changes{peer="us"} 37\n');
  await world.value(eu.engine.close());
  const restarted = follow(await world.site('eu', { machine: eu.machine, peers: ['us'] }));
  expect(restarted.read()).toMatchObject({ sync_unsent: 37 });
  world.lines.heal();
  await world.clock.advance(120_000);
  expect(restarted.read()).toMatchObject({ sync_unsent: 0 });
});

test('changes that were compacted before they were sent stay in the backlog', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: ['us'], settings: { keepRevisions: 5 } });
  await write(eu, 20);
  expect(eu.engine.unsentChanges().get('us')).toBe(20);
});
