// The profile `gray`: a minority or all members get one gray failure, which outlasts the run.
import type { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import {
  FAULTS,
  type Feature,
  type Kind,
  type Plan,
  type PlannedEvent,
  type Target,
} from './plan.ts';

/** How long a run with sick members lasts. */
export const SICK_MS = 38_000;
const ENDLESS_MS = 600_000;
const DOWN_MS = 4000;

const SURVIVABLE_ON_ALL = ['low-disk', 'slow-disk', 'clock-step'] as const;
const FAILURES = ['hung-disk', ...SURVIVABLE_ON_ALL, 'stuck-machine', 'flip-running'] as const;
const CASES = (['leader', 'follower', 'all'] as const).flatMap((target) =>
  (target === 'all' ? SURVIVABLE_ON_ALL : FAILURES).map((kind) => ({ kind, target })),
);
const VARIANTS: Partial<Record<Kind, readonly unknown[]>> = {
  'slow-disk': FAULTS['slow-disk'],
  'clock-step': [-10_800_000, 120_000, 10_800_000],
  'flip-running': ['end-of-log'],
};
const FEATURES: readonly Feature[] = [
  'ttl',
  'locks',
  'jobs',
  'workers',
  'hand-written',
  'outbox',
  'latency',
];

/** Successive seeds take turns at the cases. */
export function drawGrayPlan(seed: number, random: Random): Plan {
  const { kind, target } = CASES[seed % CASES.length] as (typeof CASES)[number];
  const size = random.pick([3, 3, 3, 5]);
  const variant = random.pick(VARIANTS[kind] ?? ['']);
  const common = { waits: false, seed: random.integer(0, 9999) };
  const atMs = random.integer(1000, 2000);
  const sicken = (target: Target, atMs: number) =>
    ({ kind, variant, target, atMs, forMs: ENDLESS_MS, ...common }) as PlannedEvent;
  const crash = (target: Target, atMs: number): PlannedEvent => ({
    kind: 'crash',
    variant: 'kill',
    target,
    atMs,
    forMs: DOWN_MS,
    ...common,
  });
  const events = [sicken(target, atMs)];
  if (size === 5 && target !== 'all') events.push(sicken('follower', atMs + 1));
  // The sick members then take part in an election.
  if (kind === 'low-disk' && random.chance(0.5)) events.push(crash('leader', SICK_MS / 2));
  if (kind !== 'flip-running') return { seed, size, ending: 'sick', features: FEATURES, events };
  // Nobody notices the damage until the entry is read from the disk, for a follower that was down.
  events.unshift(crash('follower', 0));
  return { seed, size, ending: 'sick', features: [...FEATURES, 'small-window'], events };
}
