// Each kind of restore, with two and with three sites, and with histories of several lengths. A
// restore passes if every site ends with all writes of both histories.
import { expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const CASES = [['eu'], ['eu', 'ap']].flatMap((others) =>
  [1, 6].flatMap((lost) => [1, 4, 14].map((later) => ({ others, lost, later }))),
);

async function setUp({ others }, { hasTerms = true }) {
  const world = new SyncWorld({ hasTerms });
  const peers = [];
  for (const name of others) {
    const rest = others.filter((other) => other !== name);
    peers.push(await world.site(name, { peers: [{ site: 'us' }, ...rest] }));
  }
  let draws = 0;
  const options = { peers: others, engine: { random: () => (++draws % 97) / 97 } };
  const scene = {
    world,
    peers,
    written: [],
    pass: () => world.clock.advance(3000),
    open: (address, more) => world.unstarted(address, { ...options, ...more }),
    start: (site) => world.value(site.engine.start()).then(() => site),
    stop: (site) => world.value(site.engine.close()),
    async restart(site) {
      await scene.stop(site);
      return scene.start(await scene.open(site.name, { machine: site.machine }));
    },
    async write(site, count) {
      for (let left = count; left > 0; left--) {
        scene.written.push(`key ${scene.written.length}`);
        await site.keys().set(scene.written.at(-1), 1);
      }
    },
  };
  const us = await scene.start(await scene.open('us'));
  await scene.write(us, 2);
  await scene.pass();
  return { scene, us };
}

/** The site goes back to an image of its disk. */
const disk =
  (begin) =>
  async (scene, us, { later, lost }) => {
    const machine = await us.image();
    await scene.write(us, lost);
    await scene.pass();
    await scene.stop(us);
    scene.world.lines.cut('us');
    const restored = await scene.open('us', { machine });
    await begin({ ...scene, us: restored, write: () => scene.write(restored, later) });
    return restored;
  };

/**
 * The process is frozen while a copy of it goes on in the same term and run, and is then resumed.
 */
const memory =
  (resume, { hasRestarted = false } = {}) =>
  async (scene, us, { later, lost }) => {
    us.engine.pause();
    scene.world.lines.cut('us');
    const proposer = (own) => ({
      ...own,
      propose: (command) =>
        own.propose(command.lineage?.seed ? { ...command, lineage: {} } : command),
    });
    let other = await scene.open('other', { machine: await us.image(), proposer });
    other.term = us.term;
    await scene.write(await scene.start(other), lost);
    if (hasRestarted) {
      other = await scene.restart(other);
      await scene.write(other, 1);
    }
    await scene.pass();
    await scene.stop(other);
    return (await resume({ ...scene, us, write: () => scene.write(us, later) })) ?? us;
  };

const writesFirst = disk(({ start, us, write }) => write().then(() => start(us)));
const startsFirst = disk(({ start, us, write }) => start(us).then(write));

/** A step of the clock begins a term. */
async function setClock(us) {
  us.term++;
  await us.keys('local').set('any', 1);
}

const SAFE = [
  ['a disk image that is written before its engine starts', writesFirst, {}],
  ['a disk image without terms', startsFirst, { hasTerms: false }],
  ['a disk image without terms that is written first', writesFirst, { hasTerms: false }],
  [
    'a memory image whose clock is set first',
    memory(({ us, write }) => setClock(us).then(write)),
    {},
  ],
  [
    'a memory image that writes before its clock is set',
    memory(({ us, write }) => write().then(() => setClock(us))),
    {},
  ],
  [
    'a memory image whose lost history had restarted',
    memory(({ write }) => write(), { hasRestarted: true }),
    {},
  ],
  [
    'a memory image that writes, calls beginEpoch and restarts',
    memory(async ({ restart, us, write }) => {
      await write();
      await us.engine.beginEpoch();
      return restart(us);
    }),
    {},
  ],
];

async function casesWithLoss(restore, options) {
  const failed = [];
  for (const sizes of CASES) {
    const { scene, us } = await setUp(sizes, options);
    const restored = await restore(scene, us, sizes);
    scene.world.lines.heal();
    restored.engine.resume();
    await scene.world.clock.advance(30_000);
    const lacks = (site) => scene.written.some((key) => site.get(key) !== 1);
    if ([restored, ...scene.peers].some(lacks)) failed.push(sizes);
    await scene.world.close();
  }
  return failed;
}

test.each(SAFE)('no write is lost after %s', async (_, restore, options) => {
  expect(await casesWithLoss(restore, options)).toEqual([]);
});

// Such a site looks like a later disk image. The page on trust states that limit.
test('a memory image that writes and restarts is noticed only beyond a cursor', async () => {
  const restore = memory(({ restart, us, write }) => write().then(() => restart(us)));
  const failed = await casesWithLoss(restore, {});
  expect(failed.filter(({ later, lost }) => later > lost + 2)).toEqual([]);
  expect(failed).not.toEqual([]);
});
