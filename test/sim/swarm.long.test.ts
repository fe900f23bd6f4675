// The world of `npm run sim -- swarm`: its runs replay, and its disk behaves like a real one.
import { expect, test } from 'vitest';
import { finishSettingAside, setStoreAside } from '../../src/cluster/member/set-aside.ts';
import { ManualClock } from '../../src/testkit/manual-clock.ts';
import { Random } from '../../src/testkit/simulator/plan/random.ts';
import { drawPlan, profileOf } from '../../tools/sim/swarm/plans/profiles.ts';
import { simulateSwarm } from '../../tools/sim/swarm/simulate-swarm.ts';
import { DATA, HostDisk } from '../../tools/sim/swarm/world/host-disk.ts';

test('a plan gives the same run again in the same process', { timeout: 120_000 }, async () => {
  const first = await simulateSwarm(drawPlan(0, 'archive'));
  const second = await simulateSwarm(drawPlan(0, 'archive'));
  expect(first.history.restores).not.toEqual([]);
  expect(second).toEqual(first);
});

// No mutant needs these seeds, most of which have gray failures.
test.each([9, 10, 21, 32, 37, 43, 54])(
  'the swarm keeps all promises with seed %i',
  async (seed) => {
    expect((await simulateSwarm(drawPlan(seed, profileOf(seed)))).violations).toEqual([]);
  },
);

test.each([
  ['short', 97700149, 'a backup is late after a clock fault'],
  ['long', 138001117, 'a repair waits for commits'],
  ['long', 138002436, 'a write that a majority needs is not erased'],
])('the profile %s with seed %i records that %s', async (profile, seed, excuse) => {
  const { history, violations } = await simulateSwarm(drawPlan(seed, profile));
  expect(violations).toEqual([]);
  expect(history.excuses).toContain(excuse);
});

test('a member that falls behind in its trial catches up before the pause', async () => {
  const { history, violations } = await simulateSwarm(drawPlan(98100118, 'releases'));
  expect(violations).toEqual([]);
  expect(history.blocks.filter(({ cause }) => cause === 'migration')).not.toEqual([]);
});

test.each([0, 1, 2])('the profile billing keeps all promises with seed %i', async (seed) => {
  const { history, violations } = await simulateSwarm(drawPlan(seed, 'billing'));
  expect(violations).toEqual([]);
  expect(history.billing.answers.length).toBeGreaterThan(history.billing.final.bills.length);
});

test('a power cut can undo a move, and the next start sets the whole store aside', async () => {
  const names = ['segments/1.seg', 'snapshots/1.snapshot', 'vote'];
  const image = new Map(names.map((name) => [`${DATA}/${name}`, Buffer.from(name)]));
  const clock = new ManualClock();
  let undone = 0;
  for (let seed = 0; seed < 24; seed++) {
    const disk = new HostDisk(image);
    let renames = 1 + (seed % 3);
    disk.afterRename = () => --renames === 0 && disk.unmount();
    void setStoreAside(DATA, 0, disk.mount(clock));
    await clock.settle();
    disk.cutPower(new Random(seed, 'power'));
    undone += disk.filesIn(`${DATA}/vote`).length;
    await finishSettingAside(DATA, 0, disk.mount(clock));
    expect(disk.filesIn(DATA)).toEqual(
      names.map((name) => `${DATA}/damaged-19700101T000000000Z/${name}`),
    );
  }
  expect(undone).toBeGreaterThan(0);
});
