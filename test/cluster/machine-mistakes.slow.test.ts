// The mistakes of a machine's author, on one member of `openCluster`.
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { openCluster } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { defineInMode, IS_LEGACY, legacyTest } from '../support/machine-mode.ts';
import {
  freeAddress,
  onManualClock,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';
import { expectAlert, metricsPage } from '../support/scrapes.ts';

const shopOf = (commands, more = {}) =>
  defineInMode({
    state: () => ({ points: 0 }),
    commands,
    queries: { points: (state) => state.points },
    ...more,
  });
const One = shopOf({ order: (state) => (state.points += 1) });
const Ten = shopOf({ order: (state) => (state.points += 10) });

async function start(data: string, machines, more = {}) {
  const { lines, logger } = recordingLogger();
  const members = `a=${await freeAddress()}`;
  const cluster = await open({ data, members, logger, machines, ...more });
  const logged = (text) =>
    expect.poll(() => lines, PATIENTLY).toContainEqual(expect.stringMatching(text));
  return { cluster, lines, logged, shop: cluster.machines.shop };
}

/** Returns a copy of the folder as a crash after three orders, and their check, would leave it. */
async function crashedAfterOrders(Shop) {
  const [data, copy] = [tempFolder(), tempFolder()];
  const { cluster, shop } = await start(data, { shop: Shop });
  for (let count = 0; count < 3; count++) await shop.order();
  const { applied } = cluster.node.status();
  await cluster.node.waitFor({ applied: applied + 2 });
  cpSync(data, copy, { recursive: true, filter: (path) => !path.endsWith('.snapshot') });
  await cluster.close();
  return copy;
}

legacyTest('after a close, an edited command changes no earlier result, and is named', async () => {
  const data = tempFolder();
  const before = await start(data, { shop: One });
  for (let count = 0; count < 3; count++) await before.shop.order();
  await before.cluster.close();
  const after = await start(data, { shop: Ten });
  expect(await after.shop.points()).toBe(3);
  expect(after.lines).toEqual([expect.stringMatching(/'shop' has changed.*'order' differs/)]);
  await after.cluster.close();
  expect((await start(data, { shop: Ten })).lines).toEqual([]);
});

legacyTest('a snapshot follows commands within seconds, without a close', async () => {
  const { cluster, shop } = await start(tempFolder(), { shop: One });
  await shop.order();
  const { applied } = cluster.node.status();
  await expect.poll(() => cluster.node.status().snapshot?.index >= applied, PATIENTLY).toBe(true);
});

legacyTest(
  'a replay to another state is reported, and old code gets the old state back',
  async () => {
    const withRate = (rate) => shopOf({ order: (state) => (state.points += rate) });
    const data = await crashedAfterOrders(withRate(1));
    const after = await start(data, { shop: withRate(10) });
    await after.logged(/replay .* 'shop' has given another state .*the command 'order' at entry/);
    await after.logged(/copy of this member's data directory/);
    await after.cluster.close();
    const old = await start(join(data, 'before-replay', 'first'), { shop: withRate(1) });
    expect(await old.shop.points()).toBe(3);
  },
);

test.each([
  ['lacks the machine', {}, /'shop', but the option machines lacks it/],
  [
    'has none of its commands',
    { shop: shopOf({ note: () => 1 }, IS_LEGACY ? {} : { state: () => ({ notes: [] }) }) },
    /has the commands order/,
  ],
])('a start is refused before anything is written if the code %s', async (_, machines, message) => {
  const data = tempFolder();
  const first = await start(data, { shop: One });
  await first.shop.order();
  await first.cluster.close();
  const contents = () =>
    readdirSync(data, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ name, parentPath }) => readFileSync(join(parentPath, name)).toString('base64'));
  const before = contents();
  const members = `a=${await freeAddress()}`;
  await expect(openCluster({ data, members, machines })).rejects.toThrow(message);
  expect(contents()).toEqual(before);
});

legacyTest(
  'a migrate that throws suspends its machine alone, until the code is corrected',
  async () => {
    const data = tempFolder();
    const migrating = (migrate) =>
      shopOf({ order: (state) => ++state.points }, { version: 2, migrate });
    const broken = migrating((state) => void state.no.such);
    const http = await freeAddress();
    const first = await start(data, { shop: broken, other: One }, { http });
    await first.logged(/'shop' is suspended since entry \d+: Cannot read/);
    const refusal = { code: 'ERR_STATE_MACHINE', outcome: 'not-applied' };
    await expect(first.shop.order()).rejects.toMatchObject(refusal);
    await expect(first.shop.points()).rejects.toMatchObject(refusal);
    const worker = await open({ urls: [`http://${http}`], machines: { shop: broken } });
    await expect(worker.machines.shop.points()).rejects.toThrow("'shop' is suspended");
    await expect(worker.machines.shop.order()).rejects.toThrow("'shop' is suspended");
    await worker.close();
    expect(await first.cluster.machines.other.order()).toBe(1);
    await first.cluster.keys('app').set('a', 1);
    expect(first.cluster.node.metrics().health.reasons).toEqual(['machine-suspended']);
    await expectAlert('machine-faulty', metricsPage(first.cluster));
    await first.cluster.close();
    const corrected = migrating((state) => ({ ...state, points: 100 }));
    expect(await (await start(data, { shop: corrected, other: One })).shop.order()).toBe(101);
  },
);

legacyTest('an unsavable value is named at once, and fails backups until it is gone', async () => {
  class Seat {}
  const seats = defineInMode({
    state: () => new Map(),
    commands: {
      hold: (all, id) => all.set(id, new Seat()).size,
      free: (all, id) => all.delete(id),
    },
  });
  const { cluster, lines, settled } = await onManualClock(undefined, { machines: { seats } });
  const backUp = () =>
    settled(cluster.node.backup(new Writable({ write: (_, __, done) => done() })));
  expect(await settled(cluster.machines.seats.hold('a1'))).toBe(1);
  expect(lines).toEqual([expect.stringContaining('state.get("a1") is an instance of Seat')]);
  expect(cluster.node.metrics().health.reasons).toEqual(['machine-unsaved']);
  await expect(backUp()).rejects.toThrow('is an instance of Seat');
  await settled(cluster.machines.seats.free('a1'));
  expect((await backUp()).index).toBeGreaterThan(0);
});

legacyTest('a query that changes the state is reported, and others log no entry', async () => {
  const list = defineInMode({
    state: () => [2, 1],
    commands: { add: (all, item) => all.push(item) },
    queries: { first: (all) => all[0], lowest: (all) => all.sort()[0] },
  });
  const { clock, cluster, lines, settled } = await onManualClock(undefined, { machines: { list } });
  await settled(cluster.machines.list.first());
  await clock.advance(5000);
  const { last } = cluster.node.status();
  await settled(cluster.machines.list.first());
  await clock.advance(60_000);
  expect([cluster.node.status().last, lines]).toEqual([last, []]);
  await settled(cluster.machines.list.lowest());
  await clock.advance(1000);
  expect(lines).toEqual([expect.stringContaining("'list' has changed without a command")]);
});

test('calls on a member keep order and messages, beyond a window and an expiry', async () => {
  const log = defineInMode({
    state: () => [],
    commands: { add: (all, item) => all.push(item), slip: (all) => all.no.such },
  });
  const { cluster, settled } = await onManualClock(undefined, { machines: { log } });
  const { add, slip } = cluster.machines.log;
  await expect(settled(slip())).rejects.toThrow("reading 'such'");
  for (let id = 1; cluster.node.status().sessions > 0; id++) {
    await settled(cluster.node.relay.close(id, {}));
  }
  const places = await settled(Promise.all(Array.from({ length: 2500 }, (_, at) => add(at))));
  expect(places).toEqual(places.map((_, at) => at + 1));
});

legacyTest('a command that the leader lacks is refused amid calls that it admits', async () => {
  const { cluster, shop } = await start(tempFolder(), { shop: One });
  await shop.order();
  const send = (name) =>
    cluster.node.propose({ type: 'machine', machine: 'shop', call: [name, 1, undefined] }).then(
      () => 'applied',
      (error) => error.code,
    );
  const outcomes = await Promise.all(['order', 'order', 'ordex', 'ordex', 'order'].map(send));
  const refused = 'ERR_VERSION_UNSUPPORTED';
  expect(outcomes).toEqual(['applied', 'applied', refused, refused, 'applied']);
  expect(await shop.points()).toBe(4);
});
