// Draws the plan of a run of whole nodes on simulated disks from its seed. As in the simulator of
// the core, each kind of fault is absent in many runs.
import type { KvSettings } from '../../../../src/kv/index.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';
import { type StorageName, storageOf } from './stored-on.ts';

/** Times are in ms, rates are per second of the cluster, and shares are from 0 to 1. */
export interface NodesPlan {
  readonly seed: number;
  readonly storage: StorageName;
  readonly members: number;
  readonly durationMs: number;
  readonly heartbeatMs: number;
  readonly electionMinMs: number;
  readonly snapshot: {
    readonly everyEntries: number;
    readonly expansionFactor: number;
    readonly keepEntries: number;
    readonly keepBytes: number;
    readonly maxParts: number;
    readonly chunkBytes: number;
  };
  /** The bytes of entries that are kept in memory. Older ones are read from the disk. */
  readonly memoryWindowBytes: number;
  readonly clients: {
    readonly count: number;
    readonly thinkMs: number;
    readonly patienceMs: number;
    readonly reads: number;
    readonly sessions: number;
  };
  readonly network: {
    readonly drop: number;
    readonly duplicate: number;
    readonly delayMs: number;
    readonly cutRate: number;
  };
  readonly process: {
    readonly killRate: number;
    /** The rates of power cuts for one member, and for all at once. */
    readonly powerRate: number;
    readonly blackoutRate: number;
    /** The share of restarts that leave the member time to close. */
    readonly orderly: number;
    readonly downMs: number;
  };
  readonly disk: {
    /** How long a sync takes on average. */
    readonly syncMs: number;
    /** The share of slow calls, and how long they take. */
    readonly slow: number;
    readonly slowMs: number;
    /** The shares of calls at which the process ends, or the power is cut. */
    readonly kill: number;
    readonly power: number;
    /** The shares of writes and syncs that fail, or find no room. */
    readonly failure: number;
    readonly full: number;
    /** The rate of damages to stored data, of a minority at a time. */
    readonly damageRate: number;
    readonly confirmsEarly: boolean;
  };
  /** Settings of the state machine. */
  readonly keys: Pick<KvSettings, 'keepRevisions' | 'keepVersions'>;
  /** How many processes take locks. */
  readonly lockers: number;
}

const ABSENT = 0.4;

export function drawNodesPlan(seed: number, confirmsEarly = false): NodesPlan {
  const draw = new Random(seed, 'plan of nodes');
  /** Zero in many runs; otherwise anything between hardly ever and often. */
  const maybe = (most: number) => (draw.chance(ABSENT) ? 0 : most * draw.unit() ** 2);
  const heartbeatMs = draw.pick([50, 100]);
  const electionMinMs = heartbeatMs * draw.integer(4, 10);
  const members = draw.pick([1, 2, 3, 3, 3, 4, 5]);
  return {
    seed,
    storage: storageOf(seed),
    members,
    heartbeatMs,
    electionMinMs,
    durationMs: 1000 * draw.pick([10, 20, 40]),
    snapshot: {
      everyEntries: draw.pick([3, 10, 30, 100]),
      expansionFactor: 0,
      keepEntries: draw.pick([0, 3, 10]),
      keepBytes: new Random(seed, 'logs for catching up').pick([0, 0, 1 << 20]),
      maxParts: new Random(seed, 'parts of snapshots').pick([1, 3, 16]),
      chunkBytes: draw.pick([100, 1000, 10_000]),
    },
    memoryWindowBytes: draw.pick([1, 1000, 1 << 20]),
    clients: {
      count: draw.pick([1, 3, 5]),
      thinkMs: draw.pick([20, 100, 300]),
      patienceMs: electionMinMs * draw.pick([1, 4]),
      reads: draw.pick([0, 0.3, 0.6]),
      sessions: draw.pick([0, 0.3, 1]),
    },
    network: {
      drop: maybe(0.2),
      duplicate: maybe(0.2),
      delayMs: draw.pick([0, 1, 10]),
      cutRate: maybe(0.5),
    },
    process: {
      killRate: maybe(0.5),
      powerRate: maybe(0.5),
      blackoutRate: maybe(0.2),
      orderly: draw.pick([0, 0.3]),
      downMs: electionMinMs * draw.pick([0.1, 1, 4]),
    },
    disk: {
      syncMs: draw.pick([0, 1, 5]),
      slow: maybe(0.02),
      slowMs: electionMinMs * draw.pick([0.3, 2]),
      kill: maybe(0.01),
      power: maybe(0.01),
      failure: maybe(0.005),
      full: maybe(0.005),
      damageRate: maybe(1),
      confirmsEarly,
    },
    keys: {
      // Leases that end together write fewer revisions.
      keepRevisions: draw.pick([10, 50, 100_000]),
      keepVersions: draw.pick([1, 3, 10]),
    },
    lockers: draw.pick([0, 0, 3, 6]),
  };
}
