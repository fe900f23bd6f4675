// Checks with more differences than a sketch can decode, and checks under concurrent changes.
import { ConsistencyChecker, PullStrategy } from 'coxswain/sync';
import { expect, it } from 'vitest';
import { Sketches } from '../../../../src/sync/site/sketches.ts';
import { keysNamed, lossyPair } from '../../../support/sync/lossy-pair.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const keysOf = (differences) => differences.map(({ key }) => key).sort();

it('a check names maxInconsistencies keys if more differ than a sketch can decode', async () => {
  const { check, lose } = await lossyPair({ checker: { repair: 'resolve' } });
  await lose(keysNamed('lost', 3500));
  const { isTruncated, missing, repaired } = await check();
  expect([isTruncated, missing.length, repaired]).toEqual([true, 1000, 0]);
});

it('a check finds differences among thousands of keys that the peer never applies', async () => {
  const { check, lose, us, write } = await lossyPair({
    eu: { peers: [{ site: 'us' }] },
    us: { peers: [{ site: 'eu', addresses: ['eu'], strategies: [new PullStrategy()] }] },
  });
  await write(keysNamed('shared', 1500));
  await write(keysNamed('own', 3500), { site: us });
  await lose(['a', 'shared/10000', 'shared/11499', 'z']);
  await lose(['shared/10700'], { deletes: true });
  const { extra, isTruncated, mismatch, missing } = await check();
  expect(isTruncated).toBe(false);
  expect([missing, mismatch, extra].map(keysOf)).toEqual([
    ['a', 'z'],
    ['shared/10000', 'shared/11499'],
    ['shared/10700'],
  ]);
});

it('a check does not read all keys because thousands of changes are on their way', async () => {
  const { check, eu, us, world, write } = await lossyPair();
  for (const { engine } of [eu, us]) engine.pause();
  await world.clock.advance(5000);
  await write(keysNamed('late', 3500));
  await expect(check()).rejects.toMatchObject({ code: 'ERR_CONDITION', retryable: true });
});

it('a check fetches missing and extra keys in the same round trip', async () => {
  const { check, lose, write } = await lossyPair();
  await write(['extra']);
  await lose(['extra'], { deletes: true });
  await lose(['missing']);
  const found = { extra: [{ key: 'extra' }], missing: [{ key: 'missing' }] };
  expect(await check()).toMatchObject({ ...found, roundTrips: 2 });
});

it('the initial scan of a sketch continues when a peer repeats the same plan', async () => {
  const { eu, world, write } = await lossyPair();
  await write(keysNamed('key', 2500));
  const sketches = new Sketches(
    eu.machine.siteLog,
    world.clock,
    () => 0.5,
    async () => undefined,
  );
  const snapshot = () => sketches.snapshot(['shop'], 0, new AbortController().signal);
  expect(await snapshot()).toBeUndefined();
  sketches.agreeOn({ ...sketches.plan });
  expect(await snapshot()).toBeDefined();
});

it('a check finds an extra key although the own sketch begins again meanwhile', async () => {
  const pair = await lossyPair({ us: { settings: { keepRevisions: 10 } } });
  const { check, lose, us, world, write } = pair;
  await write([...keysNamed('key', 9000), 'z']);
  await lose(['z'], { deletes: true });
  world.lines.onResponse = async ({ bytes }) => {
    if (bytes[0] !== 2) return bytes;
    world.lines.heal();
    // The log drops the first of these transactions before the sketch has seen them.
    const content = Buffer.from('1');
    const writes = keysNamed('own', 100).map((key) => ({ namespace: 'other', key, content }));
    for (let left = 11; left > 0; left--) await us.proposer.propose({ type: 'write', writes });
    await new Promise((resolve) => world.clock.after(100, resolve));
    return bytes;
  };
  expect(keysOf((await check()).extra)).toEqual(['z']);
});

it('sites with different namespaces distinguish a purged tombstone from a lost key', async () => {
  const { check, eu, lose, write } = await lossyPair({
    checker: { repair: 'resolve' },
    eu: { namespaces: ['shop', 'more'], settings: { keepRevisions: 5 } },
  });
  await write(['gone']);
  await lose(['gone'], { deletes: true });
  await lose(['lost']);
  for (const key of keysNamed('other', 10)) await write([key]);
  await eu.purgeTombstones();
  expect(eu.latest('gone')).toBeUndefined();
  expect(await check()).toMatchObject({
    extra: [{ key: 'gone', wasDeleted: 'unknown' }],
    missing: [{ key: 'lost', wasDeleted: 'no' }],
    repaired: 1,
  });
});

it('a slow response does not allow the rest of a check to exceed maxBytesPerSec', async () => {
  const { check, lose, world } = await lossyPair({ checker: { maxBytesPerSec: 1000 } });
  await lose(['lost']);
  const { clock, lines } = world;
  lines.onResponse = async ({ bytes }) => {
    if (bytes[0] !== 2) return bytes;
    lines.heal();
    await new Promise((resolve) => clock.after(20_000, resolve));
    return bytes;
  };
  const startMs = clock.now();
  const { bytes } = await check();
  expect(clock.now() - startMs).toBeGreaterThanOrEqual(20_000 + bytes);
});

it.each([
  ['waits for an answer', 1],
  ['keeps its rate', 100],
])('a check that is closed while it %s rejects with ERR_CLOSED', async (_title, ms) => {
  const { checker, world } = await lossyPair({ checker: { maxBytesPerSec: 1 } });
  const result = checker.check('eu').catch((error) => error);
  await world.clock.advance(ms);
  await checker.close();
  expect(await result).toMatchObject({ code: 'ERR_CLOSED' });
});

it('a check rejects with ERR_CLOSED if its engine is closed', async () => {
  const { checker, us, world } = await lossyPair();
  const result = checker.check('eu').catch((error) => error);
  await world.clock.advance(1);
  await world.value(us.engine.close());
  expect(await result).toMatchObject({ code: 'ERR_CLOSED' });
});

it.each(['eu', 'us'])(
  'a check at %s reports no batch that a follower has forwarded and not yet applied',
  async (name) => {
    const world = new SyncWorld();
    const leader = await world.unstarted('us');
    let isLagging = false;
    const forwarding = (own) => ({
      read: own.read,
      propose: async (command) => {
        if (!isLagging) await own.propose(command);
        return leader.proposer.propose(command);
      },
    });
    const eu = await world.site('eu', { peers: ['us'] });
    const us = await world.site('us', { peers: ['eu'], proposer: forwarding });
    await eu.keys().set('a', 1);
    await world.agree(eu, us);
    isLagging = true;
    await eu.keys().set('b', 1);
    await world.clock.advance(5000);
    expect([leader.get('b'), us.get('b')]).toEqual([1, undefined]);
    const [{ engine }, other] = name === 'eu' ? [eu, 'us'] : [us, 'eu'];
    const report = await world.value(new ConsistencyChecker({ engine }).check(other));
    expect(report).toMatchObject({ equal: true, extra: [], missing: [] });
    await world.close();
  },
);
