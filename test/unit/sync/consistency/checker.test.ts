import { CoxswainError } from 'coxswain';
import { ConsistencyChecker, PullStrategy, SyncEngine } from 'coxswain/sync';
import { afterEach, describe, expect, it } from 'vitest';
import { Forgetful } from '../../../support/sync/forgetful.ts';
import { HOLDS_EARLY_VERSIONS, SyncWorld } from '../../../support/sync/sync-world.ts';

let world = new SyncWorld();
let checkers = [];
afterEach(async () => {
  for (const checker of checkers) await checker.close();
  checkers = [];
  expect(await world.close(), 'timers that are left after everything was closed').toBe(0);
});

/** Two sites, of which `us` can lose what it receives. */
async function start({ checker = {}, peers = ['us'], ...options } = {}) {
  world = new SyncWorld();
  const lossy = new Forgetful();
  const eu = await world.site('eu', { peers, ...options });
  const us = await world.site('us', { peers: ['eu'], engine: { receivers: [lossy] }, ...options });
  lossy.inner = us.receivers[0];
  const [here, there] = [eu, us].map(({ engine }) => {
    const each = new ConsistencyChecker({ engine, clock: world.clock, ...checker });
    checkers.push(each);
    return each;
  });
  const check = (site, options) => {
    return world.value(site === eu ? here.check('us', options) : there.check('eu', options));
  };
  return { eu, us, lost: lossy.keys, check, checker: here };
}

const settle = () => world.clock.advance(5000);
const keysOf = (differences) => differences.map(({ key }) => key).sort();

function shortOf({ extra, mismatch, missing }) {
  return { extra: keysOf(extra), mismatch: keysOf(mismatch), missing: keysOf(missing) };
}

const NOTHING = { extra: [], mismatch: [], missing: [] };

describe('a check', () => {
  it('of two equal sites finds nothing, in one round trip once they have met', async () => {
    const { check, eu, us } = await start();
    for (let at = 0; at < 50; at++) await (at % 2 ? eu : us).keys().set(`key ${at}`, at);
    await world.agree();
    await us.keys().delete('key 7');
    await world.agree();
    await check(eu);
    for (const site of [eu, us]) {
      const report = await check(site);
      expect(report).toMatchObject({ equal: true, isTruncated: false, roundTrips: 1, repaired: 0 });
      expect(shortOf(report)).toEqual(NOTHING);
    }
  });

  it('that may find many keys makes the peer adopt its larger sketch', async () => {
    const { check, eu, lost, us } = await start();
    lost.add('lost');
    await eu.keys().set('lost', 1);
    await settle();
    await check(eu);
    const options = { engine: us.engine, clock: world.clock, maxInconsistencies: 2000 };
    await using larger = new ConsistencyChecker(options);
    expect(keysOf((await world.value(larger.check('eu'))).missing)).toEqual(['lost']);
    expect(SyncEngine.checkedLink(eu.engine, 'test', 'us').sketches.plan.size).toBe(8192);
  });

  it('finds keys that were lost on the way, on either side, with both versions', async () => {
    const { check, eu, lost, us } = await start();
    await eu.keys().set('changed', 'old');
    await eu.keys().set('deleted', 1);
    await world.agree();
    for (const key of ['changed', 'deleted', 'new']) lost.add(key);
    await eu.keys().set('changed', 'new');
    await eu.keys().delete('deleted');
    await eu.keys().set('new', 1);
    await eu.keys().set('other', 1);
    await settle();
    expect(us.get('other')).toBe(1);
    const report = await check(us);
    expect(report.equal).toBe(false);
    expect(shortOf(report)).toEqual({
      extra: ['deleted'],
      mismatch: ['changed'],
      missing: ['new'],
    });
    expect(report.extra[0]).toMatchObject({ wasDeleted: 'yes', there: { deleted: true } });
    expect(report.missing[0]).toMatchObject({ wasDeleted: 'unknown', here: undefined });
    const [changed] = report.mismatch;
    expect(changed.here.stamp).toEqual(us.latest('changed').stamp);
    expect(changed.there.stamp).toEqual(eu.latest('changed').stamp);
    const mirrored = { extra: ['new'], mismatch: ['changed'], missing: ['deleted'] };
    expect(shortOf(await check(eu))).toEqual(mirrored);
  });

  it('does not report what is on its way', async () => {
    const { check, eu, us } = await start();
    await eu.keys().set('changed', 1);
    await eu.keys().set('deleted', 1);
    await world.agree();
    for (const { engine } of [eu, us]) engine.pause();
    await eu.keys().set('changed', 2);
    await us.keys().set('changed', 3);
    await us.keys().delete('deleted');
    await eu.keys().set('new', 1);
    for (const site of [eu, us]) {
      expect(shortOf(await check(site))).toEqual(NOTHING);
    }
    for (const { engine } of [eu, us]) engine.resume();
    await world.agree();
    expect((await check(eu)).equal).toBe(true);
  });

  it('works between sites that replicate in one direction only', async () => {
    world = new SyncWorld();
    const eu = await world.site('eu', { peers: [{ site: 'us' }] });
    const strategies = [new PullStrategy()];
    const us = await world.site('us', { peers: [{ site: 'eu', addresses: ['eu'], strategies }] });
    await eu.keys().set('a', 1);
    await us.keys().set('own', 1);
    await world.clock.until(() => us.get('a') === 1);
    const checker = new ConsistencyChecker({ engine: us.engine, clock: world.clock });
    checkers.push(checker);
    expect(shortOf(await world.value(checker.check('eu')))).toEqual(NOTHING);
  });

  it('says that a key is missing because it waits as a dead letter', async () => {
    const { check, eu, us } = await start(HOLDS_EARLY_VERSIONS);
    await world.agree();
    eu.skewMs = 600_000;
    await eu.keys().set('early', 1);
    await settle();
    expect(us.get('early')).toBeUndefined();
    const { missing } = await check(us);
    expect(missing).toMatchObject([{ key: 'early', wasDeleted: 'no' }]);
  });

  it.each([
    ['the same plan', 0.5, { missing: [{ key: 'lost' }] }],
    ['another plan', 0.25, { code: 'ERR_CONDITION', retryable: true }],
  ])(
    'never calls sites equal because a member with %s takes over',
    async (_title, random, result) => {
      const { check, eu, lost, us } = await start();
      await world.agree();
      lost.add('lost');
      await eu.keys().set('lost', 1);
      await settle();
      await check(us);
      us.engine.pause();
      await settle();
      world.lines.onResponse = async ({ bytes, from }) => {
        if (from !== 'us') return bytes;
        world.lines.heal();
        // The next one has the same keys, and has never compared them.
        await eu.engine.close();
        const { machine } = eu;
        const engine = { random: () => random };
        await (await world.unstarted('eu', { machine, peers: ['us'], engine })).engine.start();
        return bytes;
      };
      const report = await check(us).catch((error) => error);
      expect(report).toMatchObject(result);
      expect(shortOf(await check(us)).missing).toEqual(['lost']);
    },
  );

  it('stops when too many keys differ, and repairs nothing then', async () => {
    const checker = { maxInconsistencies: 5, repair: 'resolve' };
    const { check, eu, lost, us } = await start({ checker });
    const keys = Array.from({ length: 20 }, (_, at) => `key ${at}`);
    for (const key of keys) await eu.keys().set(key, 1);
    await world.agree();
    for (const key of keys) lost.add(key);
    for (const key of keys) await eu.keys().set(key, 2);
    await settle();
    const { revision } = us.machine;
    const report = await check(us);
    expect(report).toMatchObject({ equal: false, isTruncated: true, repaired: 0 });
    expect(report.mismatch).toHaveLength(5);
    expect(us.machine.revision).toBe(revision);
  });
});

describe('regular checks', () => {
  it('continue after a failure, and after a listener that throws', async () => {
    const { checker, eu } = await start({ checker: { checkIntervalMs: 10_000 } });
    const told = [];
    checker.on('report', ({ equal, site }) => {
      told.push([site, equal]);
      throw new Error('a mistake of the host');
    });
    checker.on('failed', (site, { code }) => told.push([site, code]));
    await eu.keys().set('a', 1);
    await world.agree();
    await world.clock.until(() => told.length === 2);
    world.lines.cut('us');
    await world.clock.until(() => told.some(([, result]) => result === 'ERR_TRANSPORT'));
    world.lines.heal();
    const before = told.length;
    await world.clock.until(() => told.length > before && told.at(-1)[1] === true);
    expect(told.slice(0, 2)).toEqual([
      ['us', true],
      ['us', true],
    ]);
  });

  it('send no more than maxBytesPerSec', async () => {
    const { check, us } = await start({ checker: { maxBytesPerSec: 100 } });
    await world.agree();
    const startMs = world.clock.now();
    const { bytes } = await check(us);
    expect(world.clock.now() - startMs).toBeGreaterThanOrEqual(bytes * 10);
  });
});

describe('a repair', () => {
  async function startWithFaults(checker) {
    const site = await start({ checker });
    const { eu, lost } = site;
    for (const key of ['changed', 'deleted']) await eu.keys().set(key, 1);
    await world.agree();
    for (const key of ['changed', 'deleted', 'lost']) lost.add(key);
    await eu.keys().set('changed', 2);
    await eu.keys().delete('deleted');
    await eu.keys().set('lost', 1);
    // With this write, `us` stores that it knows everything before it.
    await eu.keys().set('other', 1);
    await settle();
    lost.clear();
    return site;
  }

  it('applies newer versions and deletions, but no key that may be deleted here', async () => {
    const { check, us } = await startWithFaults({ repair: 'resolve' });
    expect((await check(us)).repaired).toBe(2);
    expect([us.get('changed'), us.latest('deleted').deleted]).toEqual([2, true]);
    expect(us.get('lost')).toBeUndefined();
    expect(shortOf(await check(us))).toEqual({ ...NOTHING, missing: ['lost'] });
  });

  it('applies a key that this site never had', async () => {
    const { check, eu, lost, us } = await start({ checker: { repair: 'resolve' } });
    await world.agree();
    lost.add('lost');
    await eu.keys().set('lost', 1);
    await settle();
    lost.clear();
    expect(us.get('lost')).toBeUndefined();
    expect(await check(us)).toMatchObject({ missing: [{ wasDeleted: 'no' }], repaired: 1 });
    expect(us.get('lost')).toBe(1);
    expect((await check(us)).equal).toBe(true);
  });

  it.each([
    ['by default', {}, {}],
    ['in a dry run', { repair: 'resolve' }, { dryRun: true }],
  ])('does not happen %s', async (_title, checker, options) => {
    const { check, us } = await startWithFaults(checker);
    const { revision } = us.machine;
    expect(await check(us, options)).toMatchObject({ equal: false, repaired: 0 });
    expect(us.machine.revision).toBe(revision);
  });

  it('never replaces a newer version with an older one', async () => {
    const { check, eu } = await startWithFaults({ repair: 'resolve' });
    expect((await check(eu)).repaired).toBe(0);
    expect([eu.get('changed'), eu.get('lost')]).toEqual([2, 1]);
  });

  it('leaves a key alone that was written while the check went on', async () => {
    const { check, us } = await startWithFaults({ repair: 'resolve' });
    const { lines } = world;
    // The last request fetches the whole version. The key is written just before it.
    lines.onRequest = async ({ bytes, from }) => {
      if (from === 'us' && bytes[0] === 2 && us.get('changed') === 1) {
        await us.keys().set('changed', 'by somebody');
      }
      return bytes;
    };
    await check(us);
    expect(us.get('changed')).toBe('by somebody');
  });
});

describe('bad input of a ConsistencyChecker', () => {
  it('is refused by name', async () => {
    const { check, checker, eu } = await start();
    const { engine } = eu;
    for (const [options, name] of [
      [{}, 'engine'],
      [{ engine: {} }, 'engine'],
      [{ engine, maxInconsistencies: 0 }, 'maxInconsistencies'],
      [{ engine, repair: 'yes' }, 'repair'],
      [{ engine, interval: 5 }, 'interval'],
    ]) {
      expect(() => new ConsistencyChecker(options)).toThrow(name);
    }
    await expect(checker.check('asia')).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
    await expect(check(eu, { dryrun: true })).rejects.toThrow('dryrun');
  });

  it('a peer without an address cannot be checked', async () => {
    const { check, eu, us } = await start({ peers: [{ site: 'us' }] });
    await world.agree();
    await expect(check(eu)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
    expect((await check(us)).equal).toBe(true);
  });

  it('a peer of an earlier release is named, with what to do', async () => {
    const { check, eu } = await start();
    await world.agree();
    world.lines.onRequest = ({ bytes }) => {
      // The error from releases that do not support these requests.
      if (bytes[0] !== 2) return bytes;
      const message = 'the other site sends format 2; this release reads 1';
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
    };
    await expect(check(eu)).rejects.toMatchObject({
      code: 'ERR_VERSION_UNSUPPORTED',
      message: 'us runs a release that cannot compare keys: upgrade that site',
    });
  });

  it('a check before the first copy has ended can be tried again later', async () => {
    const { check, eu, us } = await start();
    for (const { engine } of [eu, us]) engine.pause();
    await eu.keys().set('a', 1);
    const error = { code: 'ERR_CONDITION', retryable: true };
    await expect(check(eu)).rejects.toMatchObject(error);
  });

  it('a closed checker refuses to check', async () => {
    const { checker } = await start();
    await checker.close();
    await expect(checker.check('us')).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  });
});
