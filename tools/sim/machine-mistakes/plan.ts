// What a seed decides about a run in which the author of a machine makes a mistake.
import { Random } from '../../../src/testkit/simulator/index.ts';

export const MISTAKES = [
  'reads the clock',
  'reads a setting',
  'throws on one member',
  'overflows the stack',
  'edits a command',
  'adds a command',
  'adds a field',
  'migrate throws',
  'query changes the state',
  'stores an instance',
  'grows without end',
  'returns a random number',
] as const;

export type Mistake = (typeof MISTAKES)[number];

/** How a release reaches the members: one by one after a close or a crash, or all after a crash. */
export type Rollout = 'rolling' | 'rolling crashes' | 'crash of all';

export interface AuthorsPlan {
  readonly seed: number;
  readonly size: number;
  readonly mistake: Mistake;
  /** The members on which a mistake shows that depends on the member. */
  readonly odd: readonly string[];
  /** The rollouts of the faulty release, and of the corrected one. */
  readonly rollouts: readonly [Rollout, Rollout];
  /** The pause between the restarts of two members, and how long the faulty release stays. */
  readonly gapMs: number;
  readonly faultyMs: number;
  readonly callEveryMs: number;
  /** The items that pad the state. With many, it is encoded in several slices. */
  readonly padding: number;
  readonly snapshotEvery: number;
  readonly maxCommandBytes: number;
  readonly delayMs: number;
  /** How often a member crashes or is cut off while the faulty release runs, in a second. */
  readonly mishapRate: number;
}

const ROLLOUTS: readonly Rollout[] = ['rolling', 'rolling', 'rolling crashes', 'crash of all'];

export function drawAuthorsPlan(seed: number): AuthorsPlan {
  const draw = new Random(seed, 'plan of authors');
  const size = draw.pick([1, 2, 3, 3, 3, 3, 3, 5]);
  const ids = draw.shuffle([...'abcde'.slice(0, size)]);
  return {
    seed,
    size,
    mistake: MISTAKES[seed % MISTAKES.length] as Mistake,
    odd: ids.slice(0, draw.pick([1, 1, 1, 2, size])),
    rollouts: [draw.pick(ROLLOUTS), draw.pick(ROLLOUTS)],
    gapMs: draw.pick([200, 1000, 3000]),
    faultyMs: draw.pick([3000, 6000]),
    callEveryMs: draw.pick([40, 150, 900]),
    padding: draw.pick([0, 0, 0, 0, 0, 17_000]),
    snapshotEvery: draw.pick([40, 100_000]),
    maxCommandBytes: draw.pick([16_384, 1024 * 1024]),
    delayMs: draw.pick([0, 1, 10]),
    mishapRate: draw.pick([0, 0, 0.5]),
  };
}
