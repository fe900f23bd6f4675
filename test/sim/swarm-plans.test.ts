// How `npm run sim -- swarm` draws, shrinks and reads its plans.
import { expect, test } from 'vitest';
import {
  BY_PROFILE_ONLY,
  FEATURES,
  FIRST_FRESH_SEED,
  type Plan,
  VARIANTS,
} from '../../tools/sim/swarm/plans/plan.ts';
import { describePlan, parsePlan } from '../../tools/sim/swarm/plans/plan-text.ts';
import { drawPlan } from '../../tools/sim/swarm/plans/profiles.ts';
import { shrink } from '../../tools/sim/swarm/plans/shrink.ts';

const large: Plan = {
  seed: 0,
  size: 5,
  ending: 'calm',
  features: FEATURES,
  events: Object.entries(VARIANTS).map(([kind, [variant]]) => ({
    kind,
    variant,
    target: 'all',
    atMs: 2000,
    forMs: 20_000,
    waits: true,
    seed: 0,
  })),
};
const eventOf = (plan: Plan, kind: string) => plan.events.find((event) => event.kind === kind);

test('plans have every feature and every kind of event, but none in every plan', () => {
  const plans = Array.from({ length: 40 }, (_, at) => drawPlan(FIRST_FRESH_SEED + at, 'long'));
  expect(eventOf(drawPlan(0, 'replacements'), 'replace-member')).toBeDefined();
  expect(eventOf(drawPlan(0, 'links'), 'narrow-links')).toBeDefined();
  expect(drawPlan(0, 'regions').features).toContain('preferred-leaders');
  const names = [...FEATURES, ...Object.keys(VARIANTS)];
  for (const name of names.filter((each) => !BY_PROFILE_ONLY.includes(each))) {
    const { length } = plans.filter((plan) => plan.features.includes(name) || eventOf(plan, name));
    expect(length, name).toBeGreaterThan(0);
    expect(length, name).toBeLessThan(plans.length);
  }
});

test('shrinking keeps only what the failure needs, in few runs', async () => {
  const runs: string[] = [];
  const small = await shrink(large, async (plan) => {
    runs.push(JSON.stringify(plan));
    const hasEvents = eventOf(plan, 'crash')?.waits && eventOf(plan, 'hung-disk')?.forMs > 5000;
    return hasEvents && plan.features.includes('outbox');
  });
  expect(describePlan(small).split('\n')).toEqual([
    'a cluster of 3 with outbox',
    '  at an unusual log line after 2 s: crash kill (follower) for 1 s',
    '  at 2 s: hung-disk (follower) for 20 s',
  ]);
  expect(new Set(runs).size).toBe(runs.length);
  expect(runs.length).toBeLessThan(large.events.length + large.features.length);
});

test('shrinking removes an event that only a removed feature has needed', async () => {
  const fails = async (plan: Plan) => !plan.features.includes('ttl') || !!eventOf(plan, 'idle');
  expect(await shrink(large, fails)).toMatchObject({ events: [], features: [] });
});

test('shrinking that runs out of time returns the smallest failing plan so far', async () => {
  let runs = 0;
  const small = await shrink(
    large,
    async () => ++runs === 1,
    () => runs === 2,
  );
  expect(small).toEqual({ ...large, size: 3 });
  expect(runs).toBe(2);
});

test.each(['outbox', 'crash', 'kill', 'all', 'calm', 'forMs', 'waits', 'events'])(
  'a plan in which "%s" is mistyped is refused',
  (word) => {
    const json = JSON.stringify(large);
    expect(parsePlan(json)).toEqual(large);
    expect(() => parsePlan(json.replace(`"${word}"`, '"typo"'))).toThrow('--plan');
  },
);

test.each([
  null,
  { ...large, features: undefined },
  { ...large, events: [null] },
  { ...large, events: [{ ...large.events[0], waits: 'no' }] },
])('the malformed plan %# is refused', (plan) => {
  expect(() => parsePlan(JSON.stringify(plan))).toThrow('--plan');
});
