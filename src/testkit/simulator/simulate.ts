// What users call: a run of their state machine from a seed, the same run as a trace, and the
// smallest run that fails in the same way.
//
// A simulation is synchronous, and uses only `apply`, `digest` and `query` of a machine. So a seed
// takes milliseconds, and a search is a plain loop. Machines with promises, codecs and stores are
// tested by the simulation of whole nodes in tools/sim/disk.

import { drawPlan } from './plan/draw-plan.ts';
import { type Minimized, minimizePlan } from './plan/minimize.ts';
import { faultFamilies, type Plan, withMembers, withoutFamily } from './plan/plan.ts';
import { checkSimulateOptions, type SimulateOptions } from './plan/simulate-options.ts';
import { type RunReport, run } from './run.ts';
import { type RunLine, traceTo } from './trace.ts';
import type { Witness } from './witness.ts';

/**
 * Runs a simulated cluster with your state machine on every member: first with faults of the
 * network, disks, clocks and processes, and then healed. It uses the same Raft core as a node, in
 * simulated time.
 *
 * It checks every rule of Raft after every step, that all machines give the same answers, your
 * `invariant`, that the cluster recovers, and, with a `model`, that what clients saw is
 * linearizable.
 *
 * A run is synchronous and takes from some milliseconds to a second. Equal options give equal runs.
 * Machines whose `apply` or `digest` returns a promise cannot be simulated. While a machine runs,
 * it sees a `Date` and a `Math.random` that differ from member to member, so a machine that uses
 * them is found out.
 *
 * A violation is not thrown: it is in the report. The call throws ERR_INVALID_OPTION, and a
 * TypeError when the machine returns promises or values that are not plain, or when `workload.next`
 * or `codec` throws.
 *
 * @category Building blocks
 */
export function simulate<C, R, M>(options: SimulateOptions<C, R, M>): RunReport<C, R> {
  return simulateWith(options, undefined);
}

/** The same run as a list of what happened, in order: one line for each event. */
export function replay<C, R, M>(options: SimulateOptions<C, R, M>): readonly RunLine[] {
  const lines: RunLine[] = [];
  simulateWith(
    options,
    traceTo((line) => lines.push(line)),
  );
  return lines;
}

/**
 * Looks for the smallest run that fails in the same way: shorter, and with fewer members, families
 * of faults, faults, clients and calls. It takes some hundred runs. Repeat the result with
 * `simulate({ ...options, plan, only })`.
 *
 * Throws ERR_INVALID_OPTION when the run does not fail.
 */
export function minimize<C, R, M>(options: SimulateOptions<C, R, M>): Minimized<C, R> {
  const start = { plan: planOf(options), only: options.only ?? {} };
  return minimizePlan(start, ({ only, plan }) => run(plan, options, only));
}

/** For tools: like `simulate`, with a witness that watches the run. */
export function simulateWith<C, R, M>(
  options: SimulateOptions<C, R, M>,
  witness: Witness | undefined,
): RunReport<C, R> {
  return run(planOf(options), options, options.only ?? {}, witness);
}

function planOf<C, R, M>(options: SimulateOptions<C, R, M>): Plan {
  checkSimulateOptions(options);
  const { durationMs, faults = faultFamilies, members, plan: given, seed, workload } = options;
  let plan = given ?? drawPlan(seed);
  for (const family of faultFamilies) {
    if (!faults.includes(family)) plan = withoutFamily(plan, family);
  }
  if (given !== undefined) return plan;
  const clients = workload.clients ?? plan.workload.clients;
  return {
    ...withMembers(plan, members ?? plan.members),
    durationMs: durationMs ?? plan.durationMs,
    workload: { ...plan.workload, clients },
  };
}
