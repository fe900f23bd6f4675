// What one seed does: the story of each machine's releases, and the faults meanwhile.
import type { ClusterFault } from 'coxswain/testkit';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import { CLUSTER_FAULTS } from '../../../src/testkit/cluster/simulate-cluster.ts';
import type { BankName } from './banks.ts';

/**
 * - `right`: no release has a mistake.
 * - `stand-in`: a release without `previous` is wrong on the earlier state.
 * - `forgotten`: a release changes behaviour without a version.
 * - `setting`: one member lacks a setting.
 * - `refused`: a release must not come into force, and the next one corrects it.
 */
export type Mistake = 'right' | 'stand-in' | 'forgotten' | 'setting' | 'refused';

export const STORIES = {
  previous: ['right', 'first', 'previous'],
  deleted: ['right', 'first', 'previous', 'deleted'],
  branching: ['right', 'first', 'branching'],
  self: ['right', 'first', 'self'],
  adds: ['right', 'first', 'adds'],
  reworded: ['right', 'first', 'reworded'],
  wrongShape: ['stand-in', 'first', 'wrongShape'],
  wrongUnit: ['stand-in', 'first', 'wrongUnit'],
  forgotten: ['forgotten', 'first', 'forgotten'],
  setting: ['setting', 'lacksSetting', 'lacksSetting'],
  deletedEarly: ['refused', 'first', 'deleted', 'previous'],
  broken: ['refused', 'first', 'broken', 'previous'],
  brokenBranching: ['refused', 'first', 'brokenBranching', 'branching'],
} as const satisfies Record<string, readonly [Mistake, ...BankName[]]>;

export type Story = keyof typeof STORIES;

export interface ReleasesPlan {
  readonly seed: number;
  readonly size: number;
  /** By machine. */
  readonly stories: Readonly<Record<string, Story>>;
  /** True if every process is stopped as the guide says, and none is cut off. */
  readonly isOrderly: boolean;
  readonly faults: readonly ClusterFault[];
  readonly faultsPerRelease: number;
}

const NAMES = Object.keys(STORIES) as Story[];
const MISTAKES: readonly Story[] = ['wrongShape', 'wrongUnit', 'forgotten', 'setting'];
const ORDERLY: readonly ClusterFault[] = ['snapshot', 'election', 'rollback'];

export function drawPlan(seed: number, story?: Story): ReleasesPlan {
  const prng = createPrng(seed);
  const pick = <T>(items: readonly T[]) => items[Math.floor(nextFloat(prng) * items.length)] as T;
  const drawn = pick([...NAMES, ...MISTAKES, ...MISTAKES]);
  const bank = story ?? drawn;
  const isOrderly = nextFloat(prng) < 0.35 && bank !== 'setting';
  const other = pick(NAMES.filter((name) => name !== 'setting'));
  const size = pick(bank === 'setting' ? [3, 3, 3, 5] : [1, 2, 3, 3, 3, 3, 3, 3, 3, 5]);
  const stories = nextFloat(prng) < 0.4 ? { bank, other } : { bank };
  // Only a leader that closes has the members compare before another code answers.
  const isEdited = Object.values(stories).includes('forgotten');
  const orderly = ORDERLY.filter((fault) => fault !== 'election' || !isEdited);
  return {
    seed,
    size,
    stories,
    isOrderly,
    faults: isOrderly ? orderly : CLUSTER_FAULTS,
    faultsPerRelease: pick([2, 4, 8]),
  };
}

export function mistakeOf(story: Story): Mistake {
  return STORIES[story][0];
}

export function releasesOf(story: Story): readonly BankName[] {
  return STORIES[story].slice(1) as BankName[];
}
