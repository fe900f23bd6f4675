// Whole nodes on simulated disks: nothing confirmed is lost, and a disk that lies is found.
import { expect, test } from 'vitest';
import { drawNodesPlan, simulateNodes, tryEndPoints } from '../../tools/sim/disk/nodes/index.ts';
import { howMany } from '../support/how-many.ts';

const SEEDS = howMany(3, 15);
const CANARY_SEEDS = 5;

test(`${SEEDS} seeds of whole nodes lose nothing that was acknowledged, and recover`, async () => {
  const counts = new Map<string, number>();
  let settled = 0;
  let fewest = Number.POSITIVE_INFINITY;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const report = await simulateNodes({ plan: drawNodesPlan(seed) });
    expect(report.broken, `npm run sim -- disk --seed ${seed}`).toBeUndefined();
    settled += report.settled;
    fewest = Math.min(fewest, report.settled, report.events);
    for (const [what, count] of report.counts) counts.set(what, (counts.get(what) ?? 0) + count);
  }
  expect(settled).toBeGreaterThan(SEEDS * 15);
  expect(fewest, 'each seed writes keys, and watches them').toBeGreaterThan(0);
  for (const what of ['damaged', 'fails', 'replaced', 'added']) {
    expect(counts.get(what), what).toBeGreaterThan(0);
  }
}, 120_000);

test('a disk that confirms before it has stored is found in a few seeds', async () => {
  const found: number[] = [];
  for (let seed = 1; seed <= CANARY_SEEDS && found.length === 0; seed++) {
    const { broken } = await simulateNodes({ plan: drawNodesPlan(seed, true) });
    if (broken !== undefined) found.push(seed);
  }
  expect(found.length).toBeGreaterThan(0);
}, 60_000);

test('the same seed gives the same run', async () => {
  const [one, other] = [drawNodesPlan(8), drawNodesPlan(8)];
  const first = await simulateNodes({ plan: one });
  expect(first.settled).toBeGreaterThan(20);
  expect(await simulateNodes({ plan: other })).toEqual(first);
});

const STORAGES: readonly (readonly [name: string, seed: number])[] = [
  ['FileStorage', 2],
  ['LevelStorage', 1],
];

// Each takes a quarter of a minute, so they run with the long tests only.
test.each(STORAGES.slice(0, howMany(0, 2)))(
  'whatever call a process ends at, %s keeps what was confirmed',
  async (_name, seed) => {
    const { fault, tried } = await tryEndPoints(seed);
    expect(fault).toBeUndefined();
    expect(tried).toBeGreaterThan(200);
  },
);
