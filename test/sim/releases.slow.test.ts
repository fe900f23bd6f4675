// The search of releases (`tools/sim-releases`), with the seeds that have found a fault.
import { expect, test } from 'vitest';
import { drawPlan } from '../../tools/sim-releases/plan.ts';
import { simulateReleases } from '../../tools/sim-releases/simulate-releases.ts';

test.each([
  [15, 'only timers differ between two codes'],
  [89, 'a leader closes during a repair'],
  [120, 'a verdict comes after the next check'],
  [263, 'a single member has a timer due at its start'],
  [267, 'a stand-in with a new disk meets the reports of its predecessor'],
  [373, 'a stand-in is queried before it has heard of the others'],
])('seed %s: %s', async (seed) => {
  expect((await simulateReleases(drawPlan(seed))).broken).toBeUndefined();
});
