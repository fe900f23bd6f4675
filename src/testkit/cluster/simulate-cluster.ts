// `simulateCluster`: takes the host's machines through releases and faults in a whole cluster.
import type { Cluster, OwnMachines } from '../../cluster/index.ts';
import {
  checkArgument,
  checkOptions,
  FUNCTION,
  isPlainObject,
  type Rules,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { loadChecksum } from '../../lib/checksum.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import {
  type ClusterFault,
  ClusterRun,
  type SimulatedCall,
  type SimulatedEvent,
  type WorkloadContext,
} from './cluster-run.ts';

/** The options of `simulateCluster`. `M` are the machines of the last release. */
export interface ClusterSimulationOptions<M extends OwnMachines> {
  /** The option `machines` of each release, from the oldest to the newest. */
  readonly releases: readonly [...(readonly OwnMachines[]), M];
  /** Makes one call. The machines are those of `context.release`, which may lack a newer call. */
  readonly workload: (machines: Cluster<M>['machines'], context: WorkloadContext) => unknown;
  /** Runs on each member. Throws or returns false if a caller was told what it cannot read. */
  readonly invariant?:
    | ((machines: Cluster<M>['machines'], calls: readonly SimulatedCall[]) => unknown)
    | undefined;
  /** Decides the whole run. Default 1. */
  readonly seed?: number | undefined;
  /** The number of members. Default 3. */
  readonly size?: number | undefined;
  /** Default 1. */
  readonly workers?: number | undefined;
  /** Default: all kinds. */
  readonly faults?: readonly ClusterFault[] | undefined;
}

/** What `simulateCluster` has found. */
export interface ClusterSimulation {
  /** The first thing that went wrong, as a sentence. Undefined if nothing did. */
  readonly violation: string | undefined;
  /** In the order in which they have ended. */
  readonly calls: readonly SimulatedCall[];
  readonly events: readonly SimulatedEvent[];
}

const CLUSTER_FAULTS: readonly ClusterFault[] = [
  'crash',
  'partition',
  'lost-disk',
  'snapshot',
  'election',
  'rollback',
];
const RUN_LIMIT_MS = 3_600_000;
const SETTLING_MS = 5000;
const RULES = {
  releases: {
    accepted: 'a list with the option machines of each release',
    accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(isPlainObject),
  },
  workload: FUNCTION,
  invariant: FUNCTION,
  seed: wholeNumber(0),
  size: wholeNumber(1, 9),
  workers: wholeNumber(0, 100),
  faults: {
    accepted: `a list of ${CLUSTER_FAULTS.join(', ')}`,
    accepts: (value) => Array.isArray(value) && value.every((one) => CLUSTER_FAULTS.includes(one)),
  },
} satisfies Rules;

/**
 * Runs your machines in a whole cluster on simulated time. While `workload` keeps calling, the
 * processes get each release in a random order, go back, crash, lose a disk and are cut off. At the
 * end, `invariant` compares what callers were told with what it can read. An error that a member
 * logs about a machine is a violation too. Rejects with ERR_INVALID_OPTION.
 *
 * ```ts
 * import { defineMachine } from 'coxswain';
 * import { simulateCluster } from 'coxswain/testkit';
 *
 * const Guests = defineMachine({
 *   state: () => new Set<number>(),
 *   commands: { add: (guests, id: number) => guests.add(id).size },
 *   queries: { has: (guests, id: number) => guests.has(id) },
 * });
 * const { violation } = await simulateCluster({
 *   releases: [{ guests: Guests }],
 *   workload: ({ guests }, { id }) => guests.add(id),
 *   async invariant({ guests }, calls) {
 *     for (const { id, outcome } of calls) {
 *       if (outcome === 'confirmed' && !(await guests.has(id))) throw new Error(`${id} is lost`);
 *     }
 *   },
 * });
 * console.log(violation); // undefined
 * ```
 *
 * @category Main API
 */
export async function simulateCluster<M extends OwnMachines>(
  options: ClusterSimulationOptions<M>,
): Promise<ClusterSimulation> {
  checkOptions('simulateCluster', options, RULES);
  const { faults = CLUSTER_FAULTS, releases, seed = 1, size = 3, workers = 1, workload } = options;
  checkArgument('simulateCluster: releases', releases, RULES.releases);
  checkArgument('simulateCluster: workload', workload, FUNCTION);
  await loadChecksum();
  const codeOf = (release: number) => releases[release] as OwnMachines;
  const plan = { seed, size, workers, faults, workload, codeOf, faultsPerRelease: 3 };
  const run = new ClusterRun({ ...plan, releases: releases.length });
  const judged = async () => {
    await run.play();
    const last = releases.length - 1;
    for (const id of run.processes) if (run.releaseOf.get(id) !== last) await run.deploy(id, last);
    await run.wait(SETTLING_MS);
    return (await brokenInvariant(run, options)) ?? troubleIn(run, last);
  };
  try {
    const violation = await run.clock.run(judged(), RUN_LIMIT_MS);
    return { violation, calls: run.calls, events: [...run.events] };
  } finally {
    await run.clock.run(run.world.close(), RUN_LIMIT_MS);
  }
}

async function brokenInvariant<M extends OwnMachines>(
  run: ClusterRun,
  { invariant }: ClusterSimulationOptions<M>,
): Promise<string | undefined> {
  for (const id of run.world.memberIds) {
    const cluster = run.clusterOf(id) as Cluster<M> | undefined;
    if (cluster === undefined) return `the member ${id} has stopped`;
    try {
      const holds = await invariant?.(cluster.machines, run.calls);
      if (holds === false) return `the invariant has returned false on ${id}`;
    } catch (error) {
      return `the invariant has failed on ${id}: ${messageOf(error)}`;
    }
  }
  return undefined;
}

function troubleIn({ calls, events, releaseOf }: ClusterRun, last: number): string | undefined {
  const logged = events.find(({ kind, machine }) => kind === 'error' && machine !== undefined);
  if (logged !== undefined) return `${logged.process} has logged: ${logged.message}`;
  const refused = events.findLast(
    ({ kind, process }) => kind === 'refused' && releaseOf.get(process) !== last,
  );
  if (refused !== undefined) return `${refused.process} cannot start: ${refused.message}`;
  if (calls.some(({ outcome }) => outcome === 'confirmed')) return undefined;
  return `no call was confirmed; the first error: ${messageOf(calls[0]?.value)}`;
}
