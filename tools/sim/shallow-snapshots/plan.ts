// What a seed decides about a run of members whose machines keep their state in a database.
import { Random } from '../../../src/testkit/simulator/index.ts';
import { type StorageName, storageOf } from '../disk/nodes/index.ts';

export const HEARTBEAT_MS = 50;
export const ELECTION_MS = 250;

export interface ShallowPlan {
  readonly seed: number;
  readonly storage: StorageName;
  readonly members: number;
  readonly durationMs: number;
  readonly snapshot: {
    readonly everyEntries: number;
    readonly expansionFactor: number;
    readonly keepEntries: number;
    readonly chunkBytes: number;
  };
  /** The average pause of a caller, and the share of commands that are sent in sessions. */
  readonly thinkMs: number;
  readonly sessions: number;
  /** How long a call of a database takes, and how long a process stays down, on average. */
  readonly databaseMs: number;
  readonly downMs: number;
  readonly drop: number;
  /** The share of starts whose machine has no `syncApplied`, as on the way back to 0.2. */
  readonly unsynced: number;
  /** The shares of calls of a disk or a database at which the process ends. */
  readonly diskEnds: number;
  readonly databaseEnds: number;
  /** The share of writes to snapshots that find no room. */
  readonly full: number;
  /** How often each event occurs in a second. */
  readonly rates: Readonly<Record<'end' | 'blackout' | 'cut' | 'lose' | 'backup', number>>;
}

export function drawShallowPlan(seed: number): ShallowPlan {
  const draw = new Random(seed, 'plan of shallow snapshots');
  /** Zero in some runs. */
  const maybe = (most: number) => (draw.chance(0.25) ? 0 : most * draw.unit());
  return {
    seed,
    storage: storageOf(seed),
    members: draw.pick([1, 2, 3, 3, 3, 5]),
    durationMs: 1000 * draw.pick([10, 20]),
    snapshot: {
      everyEntries: draw.pick([3, 10, 40]),
      expansionFactor: 0,
      keepEntries: draw.pick([0, 0, 10]),
      chunkBytes: draw.pick([500, 10_000]),
    },
    thinkMs: draw.pick([30, 100, 1000]),
    sessions: draw.pick([0, 0.5, 1]),
    databaseMs: draw.pick([0, 2, 40]),
    downMs: ELECTION_MS * draw.pick([0.1, 1, 6]),
    drop: draw.pick([0, 0, 0.1]),
    unsynced: draw.pick([0, 0, 0.3]),
    diskEnds: maybe(0.004),
    databaseEnds: maybe(0.05),
    full: maybe(0.1),
    rates: {
      end: maybe(1),
      blackout: maybe(0.3),
      cut: maybe(0.5),
      lose: maybe(1),
      backup: maybe(1),
    },
  };
}
