// When an alert fires, when it ends, and when somebody is told.
import { type AlertRule, calmAlert, nextAlert } from 'coxswain/monitor';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { howMany } from '../../../support/how-many.ts';

type Reading = number | 'gone' | undefined;
type Step = readonly [atMs: number, reading: Reading];

const rule: AlertRule = {
  name: 'lag',
  metric: 'lag',
  when: '>',
  threshold: 100,
  clear: 10,
  holdMs: 30,
  keepMs: 20,
  cooldownMs: 1000,
  severity: 'warning',
  advice: 'Look.',
};

/** What is told, with its time. */
function tell(rule: AlertRule, steps: readonly Step[]): readonly string[] {
  let state = calmAlert(rule);
  return steps.flatMap(([atMs, reading]) => {
    const next = nextAlert(state, reading, atMs);
    state = next.state;
    return next.tell === undefined ? [] : [`${atMs} ${next.tell}`];
  });
}

const every = (ms: number, readings: readonly Reading[]) => {
  return readings.map((reading, at): Step => [at * ms, reading]);
};

describe('an alert', () => {
  test('notifies once when it fires, and once when it resolves', () => {
    const steps = every(10, [200, 200, 200, 200, 200, 200, 5, 5, 5, 5, 5]);
    expect(tell(rule, steps)).toEqual(['30 alert', '80 resolved']);
  });

  test('does not fire for a peak that is shorter than it has to last', () => {
    expect(tell(rule, every(10, [200, 200, 200, 50, 200, 200, 200]))).toEqual([]);
  });

  test('stays active between its two thresholds, and begins again after a short dip', () => {
    const dips = every(10, [200, 200, 200, 200, 50, 50, 50, 5, 5, 50, 5, 5, 50, 50]);
    expect(tell(rule, dips)).toEqual(['30 alert']);
  });

  test('that is about a rate of success fires when it is low', () => {
    const low = { ...rule, when: '<', threshold: 0.95, clear: 0.99, holdMs: 0, keepMs: 0 } as const;
    expect(tell(low, every(10, [1, 0.5, 0.97, 0.99]))).toEqual(['10 alert', '30 resolved']);
  });

  test('is not resolved by the silence of what it is about', () => {
    const silent = every(10, [200, 200, 200, 200, undefined, Number.NaN, undefined, undefined]);
    expect(tell(rule, silent)).toEqual(['30 alert']);
    expect(tell(rule, [...silent, [80, 'gone']])).toEqual(['30 alert', '80 resolved']);
  });

  test('can be about the silence itself', () => {
    const silent = every(10, [0, undefined, undefined, undefined, undefined]);
    expect(tell({ ...rule, missing: 'fire' }, silent)).toEqual(['40 alert']);
  });

  test('that fires again in the cooldown notifies when that ends, if it still fires', () => {
    const quick = { ...rule, holdMs: 0, keepMs: 0, cooldownMs: 50 };
    const still = every(10, [200, 5, 200, 200, 200, 200, 5]);
    expect(tell(quick, still)).toEqual(['0 alert', '10 resolved', '50 alert', '60 resolved']);
    const over = every(10, [200, 5, 200, 200, 5, 5, 5, 5]);
    expect(tell(quick, over)).toEqual(['0 alert', '10 resolved']);
  });
});

/**
 * The same by looking at the whole past each time. A verdict is 1 beyond the threshold, -1 beyond
 * `clear`, and 0 in between.
 */
function tellSlowly(rule: AlertRule, steps: readonly Step[]): readonly string[] {
  const { clear = rule.threshold, cooldownMs = 0, holdMs = 0, keepMs = 0, missing } = rule;
  const told: { atMs: number; what: 'alert' | 'resolved' }[] = [];
  let past: { atMs: number; verdict: number }[] = [];
  let isActive = false;
  for (const [atMs, reading] of steps) {
    if (reading === 'gone') past = [];
    else if (reading === undefined) {
      if (missing === 'fire') past.push({ atMs, verdict: 1 });
    } else {
      past.push({ atMs, verdict: reading > rule.threshold ? 1 : reading > clear ? 0 : -1 });
    }
    const lasts = (verdict: number, ms: number) => {
      const run = past.slice(past.findLastIndex((each) => each.verdict !== verdict) + 1);
      const isNew = reading !== undefined || missing === 'fire';
      return isNew && run[0] !== undefined && atMs - run[0].atMs >= ms;
    };
    const begins = !isActive && lasts(1, holdMs);
    const ends = isActive && (reading === 'gone' || lasts(-1, keepMs));
    if (begins || ends) isActive = begins;
    const last = told.at(-1);
    const lastAlert = told.findLast(({ what }) => what === 'alert');
    if (!isActive && last?.what === 'alert') told.push({ atMs, what: 'resolved' });
    const isCool = lastAlert === undefined || atMs - lastAlert.atMs >= cooldownMs;
    const fires = isActive && past.at(-1)?.verdict !== -1;
    if (fires && last?.what !== 'alert' && isCool) told.push({ atMs, what: 'alert' });
  }
  return told.map(({ atMs, what }) => `${atMs} ${what}`);
}

test('an alert notifies exactly when its whole history requires it', async () => {
  const ms = fc.constantFrom(0, 1, 5, 20, 60);
  const rules = fc.record({
    clear: fc.constantFrom(10, 50, 100),
    missing: fc.constantFrom('keep', 'fire'),
    holdMs: ms,
    keepMs: ms,
    cooldownMs: ms,
  });
  const reading = fc.constantFrom<Reading>(
    0,
    10,
    11,
    50,
    51,
    100,
    101,
    200,
    200,
    undefined,
    'gone',
  );
  const gaps = fc.array(fc.tuple(fc.integer({ min: 1, max: 12 }), reading), { maxLength: 60 });
  let alerts = 0;
  await fc.assert(
    fc.property(rules, gaps, (more, gaps) => {
      let atMs = 0;
      const steps = gaps.map(([gapMs, reading]): Step => {
        atMs += gapMs;
        return [atMs, reading];
      });
      const tried = { ...rule, ...more } as AlertRule;
      const told = tell(tried, steps);
      alerts += told.length;
      expect(told).toEqual(tellSlowly(tried, steps));
    }),
    { numRuns: howMany(2000, 50_000) },
  );
  expect(alerts).toBeGreaterThan(300);
});
