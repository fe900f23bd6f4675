// The limits on what one peer may cost a site: dead letters, tombstones and bandwidth.
import { CoxswainError } from 'coxswain';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HOLDS_EARLY_VERSIONS, SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

const namesOf = (count: number) => Array.from({ length: count }, (_, at) => `key ${at}`);

describe.each(['pulls', 'is pushed to'])('a site that %s', (way) => {
  async function start({ engine = {}, peer = {}, proposer = (own) => own }) {
    const toward = (site, isAsking) => (isAsking ? { site, addresses: [site], ...peer } : { site });
    const eu = await world.site('eu', { peers: [toward('us', way !== 'pulls')] });
    const us = await world.site('us', { peers: [toward('eu', way === 'pulls')], engine, proposer });
    await eu.keys().set('first', 1);
    await world.clock.until(() => us.get('first') === 1);
    return { eu, us, asking: way === 'pulls' ? us : eu };
  }

  test('stops at maxDeadLetters, says why, and applies everything once there is room', async () => {
    Object.assign(world, HOLDS_EARLY_VERSIONS);
    const { asking, eu, us } = await start({ engine: { maxDeadLetters: 2 } });
    eu.skewMs = 900_000;
    for (const key of ['a', 'b']) await eu.keys().set(key, 1);
    await world.clock.until(() => us.status().deadLetters === 2);
    await eu.keys().set('c', 1);
    await world.clock.until(() => asking.status().state === 'resting', 300_000);
    expect(asking.status().reason).toContain('maxDeadLetters is 2');
    expect(us.status().deadLetters).toBe(2);
    await world.clock.until(() => us.text() === eu.text(), 1_200_000, 1000);
    expect([us.get('c'), us.status().deadLetters]).toEqual([1, 0]);
  });

  test('still applies good versions and replaces dead letters at maxDeadLetters', async () => {
    Object.assign(world, HOLDS_EARLY_VERSIONS);
    const { eu, us } = await start({ engine: { maxDeadLetters: 1 } });
    eu.skewMs = 900_000;
    await eu.keys().set('a', 1);
    await world.clock.until(() => us.status().deadLetters === 1);
    await eu.keys().set('a', 2);
    eu.skewMs = 0;
    await eu.keys().set('b', 1);
    await world.clock.until(() => us.get('b') === 1);
    expect(us.engine.deadLetters.list()).toMatchObject([{ version: { value: 2 } }]);
  });

  test('applies many due dead letters in a few commands', async () => {
    Object.assign(world, HOLDS_EARLY_VERSIONS);
    let writes = 0;
    const proposer = (own) => ({
      ...own,
      propose: (command) => {
        if (command.type === 'write') writes++;
        return own.propose(command);
      },
    });
    const { eu, us } = await start({ proposer });
    eu.skewMs = 70_000;
    for (const key of namesOf(300)) await eu.keys().set(key, 1);
    await world.clock.until(() => us.status().deadLetters === 300);
    writes = 0;
    await world.clock.until(() => us.text() === eu.text(), 60_000, 1000);
    expect(writes).toBeLessThan(5);
  });

  test('gets no more than maxBytesPerSec, and everything in the end', async () => {
    const { eu, us } = await start({ peer: { maxBytesPerSec: 10_000 } });
    // A pause must not be saved up for a burst.
    await world.clock.advance(60_000);
    const keys = namesOf(200);
    for (const key of keys) await eu.keys().set(key, 'x'.repeat(1000));
    await world.clock.advance(10_000);
    const arrived = keys.filter((key) => us.get(key) !== undefined).length;
    expect(arrived).toBeGreaterThan(60);
    expect(arrived).toBeLessThanOrEqual(110);
    await world.clock.until(() => us.text() === eu.text(), 30_000, 1000);
  });
});

test('maxBytesPerSec is refused for a peer that this site never calls', async () => {
  const eu = await world.site('eu');
  const peer = { site: 'us', maxBytesPerSec: 10_000 };
  expect(() => eu.engine.addPeer(peer)).toThrow(/maxBytesPerSec.*addresses/);
});

test('over maxTombstones the oldest deletions go, and their keys do not come back', async () => {
  const warnings = [];
  const quiet = () => undefined;
  const logger = { debug: quiet, info: quiet, error: quiet, warn: (about) => warnings.push(about) };
  const engine = { maxTombstones: 5, logger };
  const eu = await world.site('eu', { peers: ['us'], settings: { keepRevisions: 1 }, engine });
  const us = await world.site('us', { peers: ['eu'] });
  const keys = namesOf(20);
  for (const key of keys) await eu.keys().set(key, 1);
  await world.agree();
  world.lines.cut('us');
  await world.clock.advance(60_000);
  for (const key of keys) await eu.keys().delete(key);
  await eu.keys().set('last', 1);
  await world.clock.advance(180_000);
  expect(keys.filter((key) => eu.latest(key) !== undefined)).toEqual(keys.slice(-5));
  expect(warnings).toMatchObject([
    { keepRevisions: 1 },
    { peer: 'us' },
    { peers: ['us'], kept: 5 },
  ]);
  world.lines.heal();
  await world.agree();
  expect(keys.filter((key) => us.get(key) !== undefined)).toEqual([]);
});

test('a site at maxDeadLetters never calls itself current, also if both sites call', async () => {
  Object.assign(world, HOLDS_EARLY_VERSIONS);
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'], engine: { maxDeadLetters: 1 } });
  eu.skewMs = 900_000;
  await eu.keys().set('a', 1);
  await world.clock.until(() => us.status().deadLetters === 1);
  let removals = 0;
  us.receivers[0].makeRoom = async () => ++removals < 0;
  await eu.keys().set('b', 1);
  for (let second = 0; second < 60; second++) {
    await world.clock.advance(1000);
    expect(us.status().state).not.toBe('current');
  }
  expect(removals, 'attempts to remove resolved conflicts').toBe(0);
});

test('a site without a leader does not retry its due dead letters one by one', async () => {
  Object.assign(world, HOLDS_EARLY_VERSIONS);
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  eu.skewMs = 70_000;
  for (const key of namesOf(50)) await eu.keys().set(key, 1);
  await world.clock.until(() => us.status().deadLetters === 50);
  let proposals = 0;
  us.proposer.propose = async () => {
    proposals++;
    throw new CoxswainError('ERR_NO_LEADER', 'an election', { retryable: true });
  };
  await world.clock.until(() => proposals > 0, 60_000, 100);
  expect(proposals).toBe(1);
});

test('dry runs keep to the maxBytesPerSec of their peer', async () => {
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const peer = { site: 'eu', addresses: ['eu'], strategies: [], maxBytesPerSec: 1000 };
  const us = await world.site('us', { peers: [peer] });
  await eu.keys().set('a', 'x'.repeat(20_000));
  await world.value(us.engine.dryRun('eu'));
  const { length } = world.lines.asked;
  const second = us.engine.dryRun('eu');
  await world.clock.advance(15_000);
  expect(world.lines.asked).toHaveLength(length);
  await world.value(second);
});
