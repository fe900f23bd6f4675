// Members that are started from a list: growth, lost stores and duplicate ids, in simulation.
import { expect, test } from 'vitest';
import { drawListedPlan } from '../../tools/sim/swarm/stories/bootstrap/plan.ts';
import { simulateListed } from '../../tools/sim/swarm/stories/bootstrap/run.ts';
import { howMany } from '../support/how-many.ts';

const SEEDS = howMany(3, 12);

test(`${SEEDS} seeds of listed members remain one cluster, and lose no write`, async () => {
  const seen = new Set<string>();
  let checked = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const report = await simulateListed(drawListedPlan(seed));
    expect(
      report.broken,
      `npm run sim -- swarm --profile bootstrap --seed ${seed}`,
    ).toBeUndefined();
    checked += report.counts.checked;
    for (const what of Object.keys(report.counts)) seen.add(what);
  }
  expect(checked).toBeGreaterThan(SEEDS * 10);
  expect([...seen]).toEqual(expect.arrayContaining(['added', 'replaced', 'duplicate']));
}, 120_000);

test('the same seed gives the same run of listed members', async () => {
  const plan = { ...drawListedPlan(2), durationMs: 6000 };
  const traceOf = async () => (await simulateListed(plan)).trace;
  expect(await traceOf()).toEqual(await traceOf());
});
