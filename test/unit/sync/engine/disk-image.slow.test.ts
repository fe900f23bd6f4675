// Sites that start, possibly from a disk image, and prune their history before they meet a peer.
import { PullStrategy } from 'coxswain/sync';
import { describe, expect, onTestFinished, test } from 'vitest';
import { SyncWorld, TERM_MODES } from '../../../support/sync/sync-world.ts';

const KEEP = 40;

/** `us` has replicated the keys `kept`, `edited` and `deleted` to `others`. */
async function setUpIn(mode, others = ['eu'], { isMirrored = false, isHub = isMirrored } = {}) {
  const world = new SyncWorld(mode);
  onTestFinished(async () => void (await world.close()));
  const peers = [];
  for (const name of others) {
    const all = ['us', ...others].filter((other) => other !== name);
    const source = { site: 'us', addresses: ['us'], strategies: [new PullStrategy()] };
    peers.push(await world.site(name, { peers: isMirrored ? [source] : all }));
  }
  const own = others.map((site) => ({
    site,
    ...(!isHub && { addresses: [site] }),
  }));
  const epochs = [];
  const warnings = [];
  const logger = { debug() {}, info() {}, warn: (_, text) => warnings.push(text), error() {} };
  let starts = 0;
  const scene = {
    world,
    peers,
    epochs,
    warnings,
    us: await world.site('us', { peers: own, settings: { keepRevisions: KEEP } }),
    pass: () => world.clock.advance(3 * 60_000),
    async restart(machine = scene.us.machine, beforeStart = async () => undefined) {
      await world.value(scene.us.engine.close());
      const chance = ++starts / 100;
      const engine = { logger, random: () => chance };
      scene.us = await world.unstarted('us', { machine, peers: own, engine });
      scene.us.engine.on('epoch', ({ reason }) => epochs.push(reason));
      await beforeStart();
      await world.value(scene.us.engine.start());
    },
    async write(count) {
      for (let at = 0; at < count; at++) await scene.us.keys().set('position', at);
    },
    async edit() {
      await scene.us.keys().set('after', 2);
      await scene.us.keys().set('edited', 2);
      await scene.us.keys().delete('deleted');
    },
    /** Writes the key `before`, and goes back to an image from before that, without a network. */
    async restore(beforeStart = undefined) {
      const image = await scene.us.image();
      await scene.us.keys().set('before', 1);
      await scene.pass();
      world.lines.cut('us');
      await scene.restart(image, beforeStart);
    },
    async expectEverywhere(more) {
      world.lines.heal();
      for (const { engine } of [scene.us, ...peers]) engine.resume();
      await scene.pass();
      for (const site of isMirrored ? peers : [scene.us, ...peers]) {
        const keys = ['kept', 'edited', 'deleted', 'before', 'after'];
        const values = Object.fromEntries(keys.map((key) => [key, site.get(key)]));
        expect(values, site.name).toEqual({ kept: 1, edited: 2, after: 2, ...more });
        expect([...site.machine.siteLog.behind('shop.conflicts', '')]).toEqual([]);
      }
    },
  };
  for (const key of ['kept', 'edited', 'deleted']) await scene.us.keys().set(key, 1);
  await scene.pass();
  return scene;
}

const PRUNINGS = Object.entries({
  'many writes': (scene) => scene.write(2 * KEEP),
  'a compaction': async (scene) => {
    await scene.write(10);
    await scene.us.proposer.propose({ type: 'compact', revision: scene.us.machine.revision });
  },
  'a few writes in each of many runs': async (scene) => {
    for (let run = 0; run < 8; run++) await scene.write(KEEP / 4).then(() => scene.restart());
  },
});

describe.each(TERM_MODES)('$mode', (mode) => {
  const setUp = (...options) => setUpIn(mode, ...options);

  test.each(PRUNINGS)('a restore loses no write if %s pruned the history', async (_, prune) => {
    const scene = await setUp();
    await scene.restore();
    await scene.edit();
    await prune(scene);
    await scene.expectEverywhere({ before: 1 });
    expect(scene.epochs).toEqual(['restored']);
    expect(scene.warnings.join()).not.toContain('restored without a new epoch');
  });

  test('a mirror keeps the writes that its restored source has lost', async () => {
    const scene = await setUp(['eu'], { isMirrored: true });
    await scene.restore();
    await scene.edit();
    await scene.write(2 * KEEP);
    await scene.expectEverywhere({ before: 1 });
  });

  test('writes from before the engine has started do not hide a restore', async () => {
    const scene = await setUp();
    await scene.restore(async () => {
      for (let at = 0; at < 10; at++) await scene.us.keys('local').set('count', at);
    });
    await scene.edit();
    await scene.write(2 * KEEP);
    await scene.expectEverywhere({ before: 1 });
  });

  test('a restored site loses nothing if it first meets a peer that knows of no loss', async () => {
    const scene = await setUp(['eu', 'ap']);
    scene.world.lines.cut('ap');
    await scene.pass();
    await scene.restore();
    await scene.edit();
    await scene.write(2 * KEEP);
    scene.world.lines.heal();
    scene.world.lines.cut('eu');
    scene.us.engine.resume();
    await scene.pass();
    expect(['before', 'after'].map((key) => scene.peers[1].get(key))).toEqual([undefined, 2]);
    await scene.expectEverywhere({ before: 1 });
  });

  test.each([
    { others: ['eu'], epochs: [] },
    { others: ['eu', 'ap'], epochs: mode.hasTerms ? [] : ['restored'] },
  ])('$others apply the purged deletions of a site that was only offline', async (expected) => {
    const scene = await setUp(expected.others);
    scene.world.lines.cut('us');
    await scene.restart();
    await scene.edit();
    await scene.write(2 * KEEP);
    await scene.pass();
    await scene.us.purgeTombstones();
    expect(scene.us.latest('deleted')).toBeUndefined();
    await scene.expectEverywhere({});
    expect(scene.epochs).toEqual(expected.epochs);
  });

  test('a site whose mirror has read on since its restart begins no epoch later', async () => {
    const scene = await setUp(['eu'], { isMirrored: true });
    await scene.restart();
    await scene.edit();
    await scene.pass();
    scene.world.lines.cut('us');
    await scene.pass();
    await scene.write(2 * KEEP);
    await scene.restart();
    await scene.expectEverywhere({});
    expect(scene.epochs).toEqual([]);
  });

  test("a long poll from before another member's start waits for a recorded contact", async () => {
    const scene = await setUp(['eu'], { isMirrored: true });
    const { us, world } = scene;
    await world.site('second', { machine: us.machine, peers: [{ site: 'eu' }] });
    world.lines.cut('us');
    await scene.edit();
    await scene.pass();
    await scene.write(2 * KEEP);
    const { site } = us.machine.siteLog;
    await scene.expectEverywhere({});
    expect(us.machine.siteLog.site).toBe(site);
  });

  test('a restore loses no write if it is noticed only after another exchange', async () => {
    const scene = await setUp(['eu', 'ap']);
    const { peers, world } = scene;
    const isolate = (name) => {
      world.lines.heal();
      world.lines.cut(name);
      for (const site of [scene.us, ...peers])
        site.engine[site.name === name ? 'pause' : 'resume']();
    };
    isolate('ap');
    await scene.pass();
    const image = await scene.us.image();
    await scene.us.keys().set('before', 1);
    await scene.pass();
    peers[0].engine.pause();
    world.lines.cut('eu');
    await scene.restart(image);
    await scene.edit();
    for (const name of ['eu', 'nobody']) {
      isolate(name);
      await scene.pass();
    }
    expect(scene.warnings.join()).toContain(
      mode.hasTerms ? 'has two histories' : 'restored without a new epoch',
    );
    await scene.expectEverywhere({ before: 1 });

    peers[0].engine.addPeer({ site: 'mirror' });
    const source = { site: 'eu', addresses: ['eu'], strategies: [new PullStrategy()] };
    const mirror = await world.site('mirror', { peers: [source] });
    await scene.pass();
    expect([mirror.get('before'), mirror.engine.peers()[0].state]).toEqual([1, 'current']);
  });

  test.each(['unannounced', 'announced', 'compacted', 'short runs', 'hub'])(
    'a restore undoes no later deletion at a peer that never writes: %s',
    async (how) => {
      const scene = await setUp(['eu'], { isHub: how === 'hub' });
      // The confirmation of this write delays the next confirmation.
      await scene.write(1);
      await scene.world.clock.advance(30_000);
      await scene.us.keys().set('closed', 1);
      await scene.world.clock.advance(1000);
      const compact = { type: 'compact', revision: scene.us.machine.revision };
      if (how === 'compacted') await scene.us.proposer.propose(compact);
      for (let run = 0; run < 4; run++) {
        if (how === 'short runs') await scene.restart();
        await scene.world.clock.advance(40_000);
      }
      const image = await scene.us.image();
      await scene.us.keys().delete('closed');
      // The peer thins out its cursors, so that none of them dates the image.
      for (let batch = 0; batch < 100; batch++) {
        await scene.us.keys().set('count', batch);
        await scene.world.clock.advance(1000);
      }
      await scene.pass();
      scene.world.lines.cut('us');
      await scene.restart(image);
      if (how !== 'unannounced') await scene.us.engine.beginEpoch();
      await scene.edit();
      await scene.expectEverywhere({});
      expect([scene.us, ...scene.peers].filter((site) => site.get('closed'))).toEqual([]);
    },
  );

  test('a restore keeps replicated writes from before the engine has started', async () => {
    const scene = await setUp();
    await scene.restore(() => scene.edit());
    await scene.expectEverywhere({ before: 1 });
  });

  test.each(
    Object.entries({
      'a late beginEpoch': (scene) => scene.us.engine.beginEpoch(),
      'a late beginEpoch after a restart': async (scene) => {
        await scene.restart();
        await scene.pass();
        await scene.us.engine.beginEpoch();
      },
      'a write before the engine has started': async () => undefined,
      'a restart and a pruned history': async (scene) => {
        scene.world.lines.cut('us');
        await scene.restart();
        await scene.write(2 * KEEP);
      },
    }),
  )('%s does not hide a restore from the peer that has the lost writes', async (how, hide) => {
    const scene = await setUp(['eu', 'ap']);
    const passWithout = (name) => {
      scene.world.lines.heal();
      scene.world.lines.cut(name);
      return scene.pass();
    };
    await passWithout('ap');
    const isEarly = how.includes('before the engine');
    await scene.restore(isEarly ? scene.edit : undefined);
    if (!isEarly) await scene.edit();
    await passWithout('eu');
    expect(['before', 'after'].map((key) => scene.peers[1].get(key))).toEqual([undefined, 2]);
    await hide(scene);
    await passWithout('eu');
    await passWithout('ap');
    await scene.expectEverywhere({ before: 1 });
  });

  test('sites that keep only one revision stop storing confirmations', async () => {
    const world = new SyncWorld(mode);
    onTestFinished(async () => void (await world.close()));
    const settings = { keepRevisions: 1 };
    const us = await world.site('us', { peers: ['eu'], settings });
    const eu = await world.site('eu', { peers: ['us'], settings });
    for (const site of [us, eu]) await site.keys().set(site.name, 1);
    await world.clock.advance(10 * 60_000);
    const { revision } = us.machine;
    await world.clock.advance(5 * 60_000);
    expect([us.get('eu'), us.machine.revision]).toEqual([1, revision]);
  });

  test('a restore loses no write if the only known peer reveals it later', async () => {
    const scene = await setUp(['ap']);
    const { peers, world } = scene;
    peers[0].engine.addPeer({ site: 'eu' });
    peers.push(await world.site('eu', { peers: ['ap'] }));
    await scene.pass();
    world.lines.cut('ap');
    await scene.pass();
    const image = await scene.us.image();
    peers[1].engine.addPeer({ site: 'us' });
    scene.us.engine.addPeer({ site: 'eu', addresses: ['eu'] });
    await scene.us.keys().set('before', 1);
    await scene.write(20);
    await scene.pass();
    world.lines.cut('us');
    await scene.restart(image);
    await scene.edit();
    for (const absent of ['eu', 'us', 'eu']) {
      world.lines.heal();
      world.lines.cut(absent);
      await scene.pass();
    }
    expect([scene.epochs, peers[0].get('position')]).toEqual([['restored'], 19]);
    await scene.expectEverywhere({ before: 1 });
  });
});

test('without terms, the confirmations in the image date a fork, and not later ones', async () => {
  const scene = await setUpIn({ hasTerms: false }, ['eu', 'ap'], { isHub: true });
  const { lines } = scene.world;
  lines.cut('ap');
  await scene.pass();
  const { revision } = await scene.us.keys().set('closed', 1);
  await scene.pass();
  await scene.restart(await scene.us.image());
  await scene.edit();
  await scene.pass();
  const epoch = await scene.us.engine.beginEpoch();
  expect(Number(epoch.split('~')[2])).toBeGreaterThanOrEqual(revision);
});
