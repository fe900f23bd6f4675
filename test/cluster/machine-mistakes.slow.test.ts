// The mistakes of a machine's author, on one member of `openCluster`.

import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { damageable } from '../support/cluster/damageable.ts';
import {
  freeAddress,
  onManualClock,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';

const shopOf = (commands, more = {}) =>
  defineMachine({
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
  await cluster.node.waitFor({ applied });
  cpSync(data, copy, { recursive: true, filter: (path) => !path.endsWith('.snapshot') });
  await cluster.close();
  return copy;
}

test('after a crash, an edited command changes no earlier result', async () => {
  const after = await start(await crashedAfterOrders(One), { shop: Ten });
  expect(await after.shop.points()).toBe(3);
  expect(await after.shop.order()).toBe(13);
});

test('a snapshot follows the commands of a hand-written machine, without a close', async () => {
  const byHand = () => ({ apply: () => 1, snapshot: () => Buffer.of(), restore() {} });
  const { cluster, shop } = await start(tempFolder(), { shop: byHand });
  await shop.propose('order');
  const { applied } = cluster.node.status();
  await expect.poll(() => cluster.node.status().snapshot?.index >= applied, PATIENTLY).toBe(true);
});

test.each([
  ['misspells the machine', { shpo: One }, /lacks the stored machine 'shop'/],
  [
    'has none of its commands',
    { shop: shopOf({ note: () => 1 }, { state: () => ({ notes: [] }) }) },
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

test('an unsavable value is named, and fails backups until it is gone', async () => {
  class Seat {}
  const commands = { free: (all, id) => all.delete(id) };
  const { machine: seats, state } = damageable(defineMachine({ state: () => new Map(), commands }));
  const { clock, cluster, lines, settled } = await onManualClock(undefined, {
    machines: { seats },
  });
  const backUp = () =>
    settled(cluster.node.backup(new Writable({ write: (_, __, done) => done() })));
  await settled(cluster.machines.seats.free('a1'));
  state().set('a1', new Seat());
  await expect(backUp()).rejects.toThrow('is an instance of Seat');
  expect(lines).toContainEqual(expect.stringContaining('state.get("a1") is an instance of Seat'));
  expect(cluster.node.metrics().health.reasons).toContain('machine-unsaved');
  state().delete('a1');
  await settled(cluster.machines.seats.free('a1'));
  await clock.advance(3000);
  expect((await backUp()).index).toBeGreaterThan(0);
});

test('calls on a member keep order and messages, beyond a window and an expiry', async () => {
  const log = defineMachine({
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
