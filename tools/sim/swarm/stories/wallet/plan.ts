// What one seed does: the versions of the wallet, the settings of its cluster, and the faults.
import { createPrng, nextFloat } from '../../../../../src/lib/prng.ts';

/** The number of versions in each story. */
export const STORIES = {
  new: 1,
  migrate: 2,
  'migrate-twice': 3,
  // It tests the judge, and must fail: a step returns halfway, where it should throw.
  careless: 1,
} as const satisfies Record<string, number>;

export type Story = keyof typeof STORIES;

/** With `chunks`, a state takes several entries. With `slices`, it is also encoded in slices. */
export type Padding = 'none' | 'chunks' | 'slices';

export interface WalletPlan {
  readonly seed: number;
  readonly story: Story;
  readonly versions: number;
  /** The versions that have a `migrate`. */
  readonly migrations: readonly number[];
  readonly size: number;
  /** True if only releases, snapshots and leadership transfers happen, so no call may fail. */
  readonly isCalm: boolean;
  readonly delayMs: readonly [min: number, max: number];
  /** The share of frames that are lost, and of those that are repeated. */
  readonly loss: number;
  /** How long a turn of the event loop takes, so that frames arrive between slices of work. */
  readonly turnMs: number;
  readonly sessionIdleMs: number;
  readonly maxCommandBytes: number;
  readonly maxUncommittedBytes: number | undefined;
  readonly snapshotParts: number;
  /** If false, a member that lags gets a snapshot. */
  readonly keepsLog: boolean;
  readonly padding: Padding;
  /** True if a command fills a `LargeMap` whose indexes are then built in slices. */
  readonly hasArchive: boolean;
  /** True if every release has constraints, which the edited releases often break. */
  readonly hasRules: boolean;
  /** True for odd seeds, whose edited releases sometimes make a write that would be lost. */
  readonly losesWrites: boolean;
  /** True if the cluster also runs `wishlist.ts`, whose editions add fields and indexes. */
  readonly hasAdditions: boolean;
}

const SEARCHED: readonly Story[] = ['new', 'new', 'migrate', 'migrate', 'migrate', 'migrate-twice'];
const SMALL_COMMAND_BYTES = 8192;

export function drawPlan(seed: number, wanted?: Story): WalletPlan {
  const prng = createPrng(seed, 0x77);
  const happens = (share: number) => nextFloat(prng) < share;
  const pick = <T>(items: readonly T[]) => items[Math.floor(nextFloat(prng) * items.length)] as T;
  const drawn = pick(SEARCHED);
  const story = wanted ?? drawn;
  const versions = STORIES[story];
  const isCalm = happens(0.15);
  const padding = happens(0.05) ? 'slices' : pick<Padding>(['none', 'chunks']);
  const skipsMigrate = happens(0.5) && versions === 3;
  return {
    seed,
    story,
    versions,
    migrations: [2, 3].slice(Number(skipsMigrate), versions - 1),
    size: pick([1, 3, 3, 3, 3, 3, 3, 3, 3, 5]),
    isCalm,
    delayMs: pick([
      [1, 4],
      [1, 20],
      [5, 30],
    ]),
    loss: happens(0.4) && !isCalm ? 0.03 : 0,
    turnMs: happens(0.3) || padding === 'slices' ? 1 : 0,
    sessionIdleMs: happens(0.25) && !isCalm ? 300 : 60_000,
    maxCommandBytes: padding === 'none' ? 2 ** 20 : SMALL_COMMAND_BYTES,
    maxUncommittedBytes: happens(0.25) ? 2048 : undefined,
    snapshotParts: pick([1, 4]),
    keepsLog: happens(0.5),
    padding,
    hasArchive: happens(0.08) && padding === 'none',
    hasRules: happens(0.6),
    losesWrites: seed % 2 === 1,
    hasAdditions: seed % 3 === 0 && SEARCHED.includes(story),
  };
}
