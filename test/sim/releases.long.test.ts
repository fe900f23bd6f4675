// The search of releases (`tools/sim/releases`), with the seeds that have found a fault.
import { expect, test } from 'vitest';
import { drawPlan } from '../../tools/sim/releases/plan.ts';
import { simulateReleases } from '../../tools/sim/releases/simulate-releases.ts';

test.each([
  [15, 'only timers differ between two codes'],
  [89, 'a leader closes during a repair'],
  [120, 'a verdict comes after the next check'],
  [263, 'a single member has a timer due at its start'],
  [373, 'a stand-in is queried before it has heard of the others'],
  [824, 'the only proven state is lost with its disk'],
  [965, 'a snapshot from edited code replaces the state of a leader that was cut off'],
  [991, 'three members differ, and the leader lacks a setting'],
  [1490, 'a partition during a repair does not put off the next one'],
  [1603, 'the only proven state is lost after the version has risen'],
  [1771, 'a copy of a state on which a command threw ties with the right state'],
])('seed %s: %s', async (seed) => {
  expect((await simulateReleases(drawPlan(seed))).broken).toBeUndefined();
});
