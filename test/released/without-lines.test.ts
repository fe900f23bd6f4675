// Sites that start from the disks of make-without-lines.ts. Their data has no lines, as that of
// release 0.6, or records a peer that had none.
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { KvMachine } from 'coxswain/kv';
import { PullStrategy } from 'coxswain/sync';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { seededRandom } from '../support/seed.ts';
import { SyncWorld } from '../support/sync/sync-world.ts';

const path = new URL('without-lines-2510727.json.gz', import.meta.url);
const SCENES = JSON.parse(String(gunzipSync(readFileSync(path))));

let world: SyncWorld;
let random: () => number;
beforeEach(() => {
  world = new SyncWorld({ hasTerms: true });
  random = seededRandom();
});
afterEach(() => world.close());

const pass = () => world.clock.advance(60_000);

async function load(scene, name, options) {
  const { disks, wallMs } = SCENES[scene];
  await world.clock.advance(Math.max(0, wallMs - world.clock.wallMs()));
  const machine = await KvMachine.create({ site: `${name}@1` });
  await machine.restore(ReadableStream.from([Buffer.from(disks[name], 'base64')]));
  return world.unstarted(name, { machine, engine: { random }, ...options });
}

async function open(scene, name, options) {
  const site = await load(scene, name, options);
  await world.value(site.engine.start());
  return site;
}

async function restart({ engine, machine, name }, options) {
  await world.value(engine.close());
  return world.site(name, { machine, engine: { random }, ...options });
}

describe.each([1, 4, 14, 100])('a restored site that makes %i writes', (count) => {
  test.each([
    ['after its engine has started', false],
    ['before its engine starts, and then begins an epoch,', true],
  ])('%s loses none', async (_, writesFirst) => {
    const eu = await open('restored', 'eu', { peers: [{ site: 'us' }] });
    world.lines.cut('eu');
    const us = await load('restored', 'us', { peers: ['eu'] });
    if (!writesFirst) await world.value(us.engine.start());
    const keys = Array.from({ length: count }, (_, at) => `new ${at}`);
    for (const key of keys) await us.keys().set(key, 1);
    if (writesFirst) await world.value(us.engine.start().then(() => us.engine.beginEpoch()));
    // The longest history is pruned, so no history hash can reveal the restore.
    expect(us.machine.siteLog.floor > eu.status().taken).toBe(count === 100);
    world.lines.heal();
    await world.agree(eu, us);
    expect([keys.filter((key) => eu.get(key) !== 1), us.get('lost')]).toEqual([[], 10]);
  });
});

test.each([1, 14, 100])('a restore beside a refused peer keeps %i new writes', async (count) => {
  const us = await open('restored with lines', 'us', { peers: ['eu'] });
  const keys = Array.from({ length: count }, (_, at) => `new ${at}`);
  for (const key of keys) await us.keys().set(key, 1);
  const eu = await open('restored with lines', 'eu', { peers: [{ site: 'us' }] });
  await world.agree(eu, us);
  expect([keys.filter((key) => eu.get(key) !== 1), us.get('lost')]).toEqual([[], 10]);
});

test('a lost write from a relay is a dead letter until the site begins an epoch', async () => {
  const scene = 'restored beside a relay';
  const ap = await open(scene, 'ap', { peers: [{ site: 'eu' }, { site: 'us' }] });
  const us = await open(scene, 'us', { peers: ['ap'] });
  await pass();
  expect(us.engine.deadLetters.list()).toMatchObject([{ version: { key: 'lost' } }]);
  await us.engine.beginEpoch();
  await us.keys().set('new', 1);
  await pass().then(pass);
  expect([us.get('lost'), ap.get('new')]).toEqual([10, 1]);
});

test('an announced split reaches a peer that has read both histories without lines', async () => {
  const eu = await open('two histories', 'eu', { peers: [{ site: 'us' }] });
  const ap = await open('two histories', 'ap', { peers: [{ site: 'us' }] });
  expect([ap.get('new'), ap.get('lost')]).toEqual([20, undefined]);
  const us = await open('two histories', 'us', { peers: ['eu', 'ap'] });
  await world.agree(eu, ap, us);
  expect(us.machine.siteLog.lineage.splits).toContainEqual(
    expect.objectContaining({ isAnnounced: true }),
  );
  expect([ap.get('lost'), eu.get('new')]).toEqual([10, 20]);
});

test('the upgrade repairs a stale key, and the site stays complete', async () => {
  const till = await open('stale key', 'till', { peers: ['office'] });
  expect(till.get('recalled')).toBe(1);
  const seen = new Set();
  till.engine.on('status', ({ isComplete }) => seen.add(isComplete));
  await open('stale key', 'office', { namespaces: ['other', 'shop'], peers: [{ site: 'till' }] });
  await pass();
  expect([till.get('recalled'), [...seen]]).toEqual([undefined, [true]]);
});

test('a recovered site renames its writes for a mirror that had no lines', async () => {
  const proposer = (own) => ({ ...own, status: () => ({ cluster: 'second' }) });
  const us = await load('mirror', 'us', { peers: [{ site: 'mirror' }], proposer });
  const { site } = us.machine.siteLog;
  await world.value(us.engine.start());
  await us.keys().set('new', 1);
  const source = { site: 'us', addresses: ['us'], strategies: [new PullStrategy()] };
  const mirror = await open('mirror', 'mirror', { peers: [source] });
  await pass();
  expect(us.latest('k').stamp.dot.site).not.toBe(site);
  expect([mirror.get('k'), mirror.get('new')]).toEqual([2, 1]);
});

test('restarts write nothing once a peer that never writes has been upgraded', async () => {
  let us = await load('old peer', 'us', { peers: ['eu'] });
  const writesOfRestart = async () => {
    const { revision } = us.machine;
    us = await restart(us, { peers: ['eu'] });
    return us.machine.revision - revision;
  };
  expect(await writesOfRestart()).toBe(1);
  await open('old peer', 'eu', { peers: ['us'] });
  await pass();
  expect(await writesOfRestart()).toBe(0);
});

test('beginEpoch renames no earlier write once the last old peer is gone', async () => {
  const before = await open('old peer', 'us', { peers: ['eu'] });
  before.engine.removePeer('eu');
  await before.keys().set('k', 2);
  const { dot } = before.latest('k').stamp;
  const us = await restart(before, { peers: [{ site: 'ap' }] });
  expect(await us.engine.beginEpoch()).not.toBe(dot.site);
  expect(us.latest('k').stamp.dot).toEqual(dot);
});
