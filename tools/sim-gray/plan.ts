// What a seed decides: the size of the cluster, the gray failure, and which members have it.
import { createPrng, nextFloat } from '../../src/lib/prng.ts';

export const FAILURES = [
  'hung-disk',
  'low-disk',
  'slow-disk',
  'stuck-machine',
  'clock-step',
  'rotting-disk',
] as const;
export const VICTIMS = ['leader', 'follower', 'all'] as const;

export type GrayFailure = (typeof FAILURES)[number];
export type Victims = (typeof VICTIMS)[number];

export interface GrayPlan {
  readonly seed: number;
  readonly size: number;
  readonly failure: GrayFailure;
  /** With five members, `leader` and `follower` also strike one more follower. */
  readonly victims: Victims;
  /** How long a write to a slow disk takes, or by how much a clock is set, in ms. */
  readonly amountMs: number;
  /** True: the leader crashes half way through, and the sick members take part in the election. */
  readonly crashesLeader: boolean;
}

/** No cluster survives these on all of its members. */
const FATAL_ON_ALL: readonly GrayFailure[] = ['hung-disk', 'stuck-machine', 'rotting-disk'];
const WRITE_MS = [200, 400, 900];
const STEPS_MS = [-10_800_000, 120_000, 10_800_000];

export const CASES: readonly Pick<GrayPlan, 'failure' | 'victims'>[] = VICTIMS.flatMap((victims) =>
  FAILURES.filter((failure) => victims !== 'all' || !FATAL_ON_ALL.includes(failure)).map(
    (failure) => ({ failure, victims }),
  ),
);

/** Successive seeds take turns at `cases`. */
export function drawPlan(seed: number, cases: typeof CASES): GrayPlan {
  const prng = createPrng(seed, 0x6772);
  const pick = <T>(items: readonly T[]) => items[Math.floor(nextFloat(prng) * items.length)] as T;
  const { failure, victims } = cases[seed % cases.length] as (typeof CASES)[number];
  const size = pick([3, 3, 3, 5]);
  const amountMs = pick(failure === 'clock-step' ? STEPS_MS : WRITE_MS);
  const crashesLeader = failure === 'low-disk' && pick([false, true]);
  return { seed, size, failure, victims, amountMs, crashesLeader };
}
