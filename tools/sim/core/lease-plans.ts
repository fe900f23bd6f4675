// The runs of `--leases`, in which most calls are reads by read leases.
//
// A real lease is a tenth of an election timeout, so hardly any election, restart or change of
// members falls into one. Safety depends neither on that length nor on the penalty for late
// holders, so most runs stretch leases over several timeouts, and have no penalty.
import { READ_LEASE_LIMITS } from '../../../src/raft/index.ts';
import { drawPlan, type Plan, Random, registers } from '../../../src/testkit/simulator/index.ts';

const STRETCHED = { perTimeout: 0.25, penalty: 0 };
const MAX_SAVE_MS = 500;
const NO_LIMIT = 1 << 24;
/** A holder could hardly use a shorter lease. */
const LEAST_LEASE_MS = 30;

/** The registers, with more reads. */
export const readRegisters: typeof registers = {
  ...registers,
  workload: {
    ...registers.workload,
    next(draw, client, turn) {
      const command = registers.workload.next(draw, client, turn);
      return draw.chance(0.6) ? { type: 'get', key: command.key } : command;
    },
  },
};

export function drawLeasePlan(seed: number): Plan {
  const plan = drawPlan(seed);
  const draw = new Random(seed, 'leases');
  if (new Random(seed, 'congestion').chance(0.08)) return congestedPlan(aimedPlan(plan, draw));
  return (draw.chance(0.3) && calmedPlan(plan, draw)) || aimedPlan(plan, draw);
}

/** The usual plan with all its kinds of faults, but few enough of them to leave room for leases. */
function calmedPlan(plan: Plan, draw: Random): Plan | undefined {
  const { aimed, changes, clock, disk, network, options, process, workload } = plan;
  const { electionMinMs, maxClockDrift } = options;
  const isReal = electionMinMs >= LEAST_LEASE_MS * READ_LEASE_LIMITS.perTimeout && draw.chance(0.5);
  const readLeases = isReal ? READ_LEASE_LIMITS : STRETCHED;
  const readLeaseMs = Math.floor(electionMinMs / readLeases.perTimeout);
  if (readLeaseMs < LEAST_LEASE_MS || plan.members + changes.spares === 1) return undefined;
  const mostMs = Math.min(readLeaseMs, electionMinMs) / draw.pick([3, 20, 20, 20]);
  const share = Math.min(1, 60 / electionMinMs);
  return {
    ...plan,
    durationMs: electionMinMs * (isReal ? 6 : 25),
    options: { ...options, readLeases },
    network: {
      ...scaled(network, share, ['clogRate', 'partitionRate', 'oneWayRate', 'flapRate']),
      loss: 0.3 * network.loss,
      delayMeanMs: Math.min(network.delayMeanMs, mostMs),
    },
    disk: {
      ...scaled(disk, 0.2, ['slow', 'failure']),
      writeMeanMs: Math.min(disk.writeMeanMs, mostMs),
    },
    process: scaled(process, share, ['crashRate', 'powerCutRate']),
    aimed: scaled(aimed, 0.15, ['crashAfterAppend', 'crashBeforeSend']),
    changes: scaled(changes, 0.1, ['wipeRate']),
    clock: {
      ...scaled(clock, share, ['stallRate']),
      wrong: 0,
      maxSkewMs: 0,
      rateSpread: Math.min(clock.rateSpread, maxClockDrift / 2),
    },
    workload: {
      ...workload,
      clients: 3,
      thinkMeanMs: isReal ? readLeaseMs / 6 : electionMinMs / 4,
      applyMeanMs: Math.min(workload.applyMeanMs, mostMs),
      reads: 1,
      readLeaseMs,
    },
  };
}

/** A cluster that mostly works, in which holders are cut off, and leaders and members change. */
function aimedPlan(plan: Plan, draw: Random): Plan {
  const maybe = (value: number) => draw.pick([0, value]);
  const options = aimedOptions(plan, draw);
  const isChanging = draw.chance(0.4);
  const earlierBuilds = draw.pick([[], [], [1], [0, 2]]);
  return {
    ...plan,
    members: draw.pick(isChanging ? [2, 3] : [3, 3, 5]),
    durationMs: 8000,
    options,
    // The usual plan has drawn this time for its own election timeout, which may be far longer.
    snapshots: { ...plan.snapshots, saveMeanMs: Math.min(plan.snapshots.saveMeanMs, MAX_SAVE_MS) },
    stalls: scaled(plan.stalls, 0),
    network: {
      ...scaled(plan.network, 0),
      bytesPerMs: undefined,
      delayMeanMs: draw.pick([1, 5, 15]),
      loss: maybe(0.1),
      repeat: maybe(0.1),
      replay: maybe(0.02),
      partitionRate: 1.5,
      partitionMeanMs: 500,
      oneWayRate: maybe(2),
      clogRate: maybe(1),
      clogMeanMs: 200,
    },
    disk: { ...scaled(plan.disk, 0), writeMeanMs: draw.pick([0.1, 4]) },
    process: { ...scaled(plan.process, 0), crashRate: maybe(1.5), downMeanMs: 10 },
    aimed: scaled(plan.aimed, 0),
    clock: {
      ...scaled(plan.clock, 0),
      rateSpread: options.maxClockDrift / 2,
      suspendRate: maybe(1),
      suspendMeanMs: 500,
      stallRate: maybe(1),
      stallMeanMs: 100,
    },
    changes: {
      ...scaled(plan.changes, 0),
      transferRate: maybe(2),
      ...(isChanging && { spares: 4, changeRate: 15, several: 0.8 }),
    },
    signals: { afterCrash: 1, lateMeanMs: 1, falseRate: 0, demandRate: 5, earlierBuilds },
    workload: {
      ...scaled(plan.workload, 0),
      clients: 3,
      thinkMeanMs: 50,
      patienceMs: 300,
      reads: 1,
      readLeaseMs: options.electionMinMs / STRETCHED.perTimeout,
      queryMeanMs: maybe(5),
    },
  };
}

/** The first leader stays until its followers doubt it, while it holds and grants leases. */
function congestedPlan(plan: Plan): Plan {
  const { changes, clock, network, process, workload } = plan;
  return {
    ...plan,
    members: Math.max(3, plan.members),
    options: { ...plan.options, congestionMs: 500 },
    network: {
      ...scaled(network, 0.1, ['partitionRate', 'oneWayRate', 'clogRate']),
      bytesPerMs: 1,
      congestsLeader: true,
    },
    changes: scaled(changes, 0.02, ['transferRate', 'changeRate']),
    clock: scaled(clock, 0.1, ['suspendRate', 'stallRate']),
    process: scaled(process, 0.1, ['crashRate']),
    workload: { ...workload, maxPaddingBytes: 1000 },
  };
}

function aimedOptions({ options }: Plan, draw: Random): Plan['options'] {
  return {
    ...options,
    heartbeatMs: 50,
    electionMinMs: 150,
    electionMaxMs: 250,
    maxClockDrift: draw.pick([0, 0.2]),
    maxClockOffsetMs: 60_000,
    maxAppendBytes: draw.pick([100, NO_LIMIT]),
    maxInflightAppends: 8,
    maxInflightBytes: NO_LIMIT,
    maxUncommittedBytes: NO_LIMIT,
    maxApplyLagBytes: NO_LIMIT,
    readLeases: STRETCHED,
  };
}

/** Multiplies these numbers of a part of a plan, or all its numbers. */
function scaled<T extends object>(part: T, factor: number, names?: readonly (keyof T)[]): T {
  const entries = Object.entries(part).map(([name, value]) => {
    const isChosen = typeof value === 'number' && (names?.includes(name as keyof T) ?? true);
    return [name, isChosen ? value * factor : value];
  });
  return Object.fromEntries(entries);
}
