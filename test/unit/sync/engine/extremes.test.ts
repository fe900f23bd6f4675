// Any write that one site accepts, another applies. `extremes.long.test.ts` has the real sizes.
import { ConflictDetector, resolvers } from 'coxswain/conflicts';
import { proposeWrites } from 'coxswain/kv';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { limited } from '../../../support/sync/limited.ts';
import {
  type EngineSite,
  HOLDS_EARLY_VERSIONS,
  type SiteOptions,
  SyncWorld,
} from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function pair(options: SiteOptions = {}) {
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: ['eu'], ...options });
  await world.agree();
  return { eu, us };
}

async function diverge(eu: EngineSite, us: EngineSite, keys: readonly string[], more = {}) {
  us.engine.pause();
  for (const { name, proposer } of [eu, us]) {
    const content = Buffer.from(JSON.stringify(name));
    const writes = keys.map((key) => ({ namespace: 'shop', key, content }));
    await proposeWrites(proposer, { writes, ...more });
  }
  us.engine.resume();
}

test('conflicts about the longest keys are recorded apart, and both sides are kept', async () => {
  const { eu, us } = await pair({ receiver: { resolver: resolvers.keepBoth() } });
  const keys = ['a', 'b'].map((last) => `x${'😀'.repeat(349)}xx${last}`);
  await diverge(eu, us, keys);
  await world.agree();
  const [receiver] = us.receivers;
  for (const key of keys) {
    expect(await receiver.conflicts.about(key)).toMatchObject([{ conflict: { key } }]);
  }
  const copies = [...us.machine.siteLog.behind('shop', '')].filter(({ key }) => /~eu$/.test(key));
  expect(copies).toHaveLength(2);
});

test('a transaction with more conflicts than the store holds arrives', async () => {
  const { eu, us } = await pair({ receiver: { maxConflicts: 3 } });
  await diverge(eu, us, [...'abcdefghij']);
  await world.agree();
  expect(us.status().deadLetters).toBe(0);
});

test('a version for which the detector throws waits alone, and is tried again', async () => {
  const forbids = vi.fn(({ key }) => key === 'b' && expect.unreachable('no rule for b'));
  const { eu, us } = await pair({ receiver: { detector: new ConflictDetector({ forbids }) } });
  await eu.keys().set('b', 1);
  await world.agree();
  us.engine.pause();
  for (const key of 'abc') await eu.keys().set(key, 2);
  us.engine.resume();
  await world.clock.until(() => us.get('c') === 2);
  const message = expect.stringMatching(/^shop\/b .*no rule for b/);
  expect(us.engine.deadLetters.list()).toMatchObject([{ message }]);
  expect([us.get('a'), us.get('b')]).toEqual([2, 1]);
  forbids.mockReturnValue(false);
  await world.agree();
});

test('long and deep dead letters wait', async () => {
  Object.assign(world, HOLDS_EARLY_VERSIONS);
  const { eu, us } = await pair({ proposer: limited({ bytes: 20_000 }) });
  const deep = Array.from({ length: 1000 }).reduce((inner) => [inner], 1);
  eu.skewMs = 120_000;
  await eu.keys().set('deep', deep);
  const content = Buffer.alloc(18_000, 0xff);
  await proposeWrites(eu.proposer, { writes: [{ namespace: 'shop', key: 'long', content }] });
  await world.clock.until(() => us.status().deadLetters === 2);
  const versions = us.engine.deadLetters.list().map((letter) => letter.version);
  expect(versions).toContainEqual(expect.objectContaining({ bytes: content.toString('base64') }));
  await world.agree();
  us.skewMs = 7_200_000;
  await world.clock.advance(61_000);
  const left = [...us.machine.siteLog.behind('.sync', '')].filter(({ deleted }) => !deleted);
  expect(left.map(({ key }) => key)).toEqual(['from eu', 'sent eu']);
});

test('a dead letter is not replaced by a version of another key that begins alike', async () => {
  Object.assign(world, HOLDS_EARLY_VERSIONS);
  const { eu, us } = await pair();
  eu.skewMs = 120_000;
  for (const last of 'ab') {
    await eu.keys().set('x'.repeat(300) + last, 1);
    await world.clock.advance(1000);
  }
  expect(us.status().deadLetters).toBe(2);
  await world.agree();
});

test('an exchange with a healthy peer reads none of the dead letters of another', async () => {
  Object.assign(world, HOLDS_EARLY_VERSIONS);
  const eu = await world.site('eu', { peers: ['us', 'fast'] });
  const us = await world.site('us', { peers: ['eu'] });
  const fast = await world.site('fast', { peers: ['eu'] });
  fast.skewMs = 3_600_000;
  for (let at = 0; at < 200; at++) await fast.keys().set(`${at}`, 1);
  await world.clock.until(() => eu.status('fast').deadLetters === 200);
  await world.clock.advance(2000);
  const { siteLog } = eu.machine;
  const behind = siteLog.behind.bind(siteLog);
  let visited = 0;
  vi.spyOn(siteLog, 'behind').mockImplementation(function* (namespace, key) {
    for (const version of behind(namespace, key)) {
      visited++;
      yield version;
    }
  });
  await us.keys().set('a', 1);
  await world.clock.advance(5000);
  expect(eu.get('a')).toBe(1);
  expect(visited).toBeLessThan(100);
});
