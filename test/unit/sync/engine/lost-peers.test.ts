// Engines and observers report a site that is lost, and report when it is back.
import { PullStrategy, SyncObserver, type SyncPeer } from 'coxswain/sync';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const MINUTE = 60_000;

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

/** Collects log lines and events, in order. */
function record() {
  const told: string[] = [];
  const log = (level) => (_fields, text) => /epoch/.test(text) || told.push(`${level}: ${text}`);
  const logger = { debug() {}, info: log('info'), warn: log('warn'), error: log('error') };
  const listen = (emitter) => {
    emitter.on('lost', ({ reason }) => told.push(`lost: ${reason}`));
    emitter.on('back', () => told.push('back'));
  };
  return { listen, logger, told };
}

async function open(name: string, peer: SyncPeer) {
  const { listen, logger, told } = record();
  const site = await world.site(name, { peers: [peer], engine: { logger } });
  listen(site.engine);
  return Object.assign(site, { told });
}

async function pair(atUs = {}) {
  const eu = await open('eu', { site: 'us' });
  const us = await open('us', { site: 'eu', addresses: ['eu'], ...atUs });
  await world.clock.advance(100);
  return { eu, us };
}

test('both sides report a lost connection once, and report when it is back', async () => {
  const { eu, us } = await pair();
  await world.clock.advance(5 * MINUTE);
  expect([eu.told, us.told]).toEqual([[], []]);
  world.lines.cut('eu');
  await world.clock.until(() => us.status().isLost, 30_000, 100);
  await world.clock.advance(5 * MINUTE);
  expect(eu.status()).toMatchObject({ isLost: true, state: 'syncing' });
  world.lines.heal();
  await world.agree();
  const back = ['info: a peer is back', 'back'];
  expect(us.told).toEqual(['warn: a peer is lost', 'lost: eu is out of reach', ...back]);
  expect(eu.told).toEqual([
    'warn: a peer is lost',
    'lost: us has sent no request for 60 s',
    ...back,
  ]);
});

test('a peer is not lost for a short failure, or while one of its addresses works', async () => {
  const { us } = await pair({ addresses: ['nowhere', 'eu'] });
  world.lines.cut('eu');
  await us.keys().set('a', 1);
  await world.clock.advance(1000);
  world.lines.heal();
  await world.clock.advance(MINUTE);
  expect(us.told).toEqual([]);
});

test('a peer that never calls is lost after its silenceMs', async () => {
  const eu = await open('eu', { site: 'us', silenceMs: 5000 });
  await world.clock.advance(5000);
  expect(eu.told).toContain('lost: us has sent no request for 5 s');
  const peer = { site: 'ap', addresses: ['ap'], silenceMs: 5000 };
  expect(() => eu.engine.addPeer(peer)).toThrow('silenceMs');
});

test('a peer that calls rarely is reported once, and again if it misses its calls', async () => {
  const { eu } = await pair({ strategies: [new PullStrategy({ pullIntervalMs: 5 * MINUTE })] });
  const losses = () => eu.told.filter((line) => line.startsWith('lost')).length;
  await world.clock.advance(21 * MINUTE);
  expect(losses()).toBe(1);
  world.lines.cut('us');
  await world.clock.advance(10 * MINUTE);
  expect(losses()).toBe(2);
});

test('a refusal is logged at once', async () => {
  await world.site('eu');
  const us = await open('us', { site: 'eu', addresses: ['eu'] });
  await world.clock.advance(100);
  expect(us.told).toEqual(['warn: replication with a peer failed; retrying in a minute']);
});

test('an observer reports a source that is lost, and reports when it is back', async () => {
  await world.site('eu');
  const { listen, logger, told } = record();
  const [{ clock }, carrier] = [world, world.lines.carrier('edge')];
  const source = { name: 'edge', source: 'eu', addresses: ['eu'], namespace: 'shop' };
  const observer = new SyncObserver({ ...source, carrier, clock, logger, random: () => 0.5 });
  listen(observer);
  await world.value(observer.start());
  world.lines.cut('eu');
  await clock.advance(3 * MINUTE);
  world.lines.heal();
  await clock.advance(MINUTE);
  await world.value(observer.close());
  expect(told).toEqual([
    'warn: the source of an observer is lost',
    'lost: eu is out of reach',
    'info: the source of an observer is back',
    'back',
  ]);
});

test('waitFor says that a peer is paused, or has never called', async () => {
  const { eu, us } = await pair();
  eu.engine.addPeer({ site: 'ap' });
  us.engine.pause();
  await us.keys().set('a', 1);
  const wait = ({ engine }, site) => world.value(engine.waitFor(site, {}, { timeoutMs: 100 }));
  await expect(wait(us, 'eu')).rejects.toThrow(': replication with eu is paused');
  await expect(wait(eu, 'ap')).rejects.toThrow(': ap has no address here, and has not connected');
});

test('a listener of an engine that throws does not silence the next one', async () => {
  const { us } = await pair();
  const states: string[] = [];
  us.engine.on('peer', () => JSON.parse(''));
  us.engine.on('peer', ({ state }) => states.push(state));
  us.engine.pause();
  expect([states, us.told]).toEqual([['paused'], ['error: a listener of SyncEngine threw']]);
});
