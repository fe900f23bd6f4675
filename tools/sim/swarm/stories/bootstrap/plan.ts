// What a seed decides about a run of members that are started from a list.
import { Random } from '../../../../../src/testkit/simulator/index.ts';
import { type StorageName, storageOf } from '../../../disk/nodes/index.ts';

export const HEARTBEAT_MS = 50;
export const ELECTION_MS = 200;
export const REPLACE_AFTER_MS: number = 12 * ELECTION_MS;

export interface ListedPlan {
  readonly seed: number;
  readonly storage: StorageName;
  /** The length of the first list, and of each longer one. */
  readonly sizes: readonly number[];
  readonly durationMs: number;
  /** True if faults strike before the cluster has begun. Then it may never begin. */
  readonly isEarly: boolean;
  /** True if a majority of the stores may be lost. Then the cluster may never recover. */
  readonly isReckless: boolean;
  /** True if in the end all stores go missing for a while, so that a twin cluster begins. */
  readonly hasTwin: boolean;
  readonly snapshotEvery: number;
  readonly drop: number;
  readonly delayMs: number;
  /** How long a process stays down and a link stays cut, on average. */
  readonly downMs: number;
  /** The share of decisions at which a mishap is aimed. */
  readonly aimed: number;
  /** How often each fault strikes in a second. */
  readonly rates: Readonly<Record<'kill' | 'cut' | 'lose' | 'duplicate' | 'reroute', number>>;
}

const SIZES = [
  [1, 2],
  [1, 3],
  [1, 5],
  [1, 3, 5],
  [2, 3],
  [2, 5],
  [3],
  [3],
  [3, 4],
  [3, 5],
  [3, 7],
  [4],
  [5],
];

export function drawListedPlan(seed: number): ListedPlan {
  const draw = new Random(seed, 'plan of listed members');
  /** Zero in some runs. */
  const maybe = (most: number) => (draw.chance(0.25) ? 0 : most * draw.unit());
  return {
    seed,
    storage: storageOf(seed),
    sizes: draw.pick(SIZES),
    durationMs: 1000 * draw.pick([15, 30]),
    isEarly: draw.chance(0.3),
    isReckless: draw.chance(0.15),
    snapshotEvery: draw.pick([10, 30, 10_000]),
    drop: draw.pick([0, 0, 0.02, 0.1]),
    delayMs: draw.pick([0, 1, 10]),
    downMs: REPLACE_AFTER_MS * draw.pick([0.1, 0.5, 1.5]),
    aimed: draw.pick([0, 0.3, 0.7]),
    rates: {
      kill: maybe(0.5),
      cut: maybe(0.4),
      lose: maybe(0.5),
      duplicate: maybe(1),
      reroute: maybe(2),
    },
    hasTwin: draw.chance(0.5),
  };
}
