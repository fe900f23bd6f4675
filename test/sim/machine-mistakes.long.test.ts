// The mistakes of a machine's author, on whole members in simulation.
import { expect, test } from 'vitest';
import {
  drawAuthorsPlan,
  MISTAKES,
  simulateAuthors,
} from '../../tools/sim/machine-mistakes/index.ts';
import { howMany } from '../support/how-many.ts';

const QUIET = {
  ...drawAuthorsPlan(1),
  size: 3,
  odd: ['a'],
  rollouts: ['rolling', 'rolling'],
  gapMs: 1000,
  faultyMs: 3000,
  callEveryMs: 100,
  padding: 0,
  delayMs: 1,
  mishapRate: 0,
};

async function logOf(plan): Promise<string> {
  const report = await simulateAuthors({ ...QUIET, ...plan });
  expect(report.broken).toBeUndefined();
  expect(report.counts.checked).toBeGreaterThan(20);
  return report.trace.join('\n');
}

test.each([
  ['throws on one member', /a error: .*'shop' has diverged.* on a .*the command 'order' at/],
  ['reads the clock', /error: .*no majority is equal/, { seed: 3 }],
  ['overflows the stack', /a error: .*suspended.*a warn: .*has taken the state of/s],
  ['adds a command', /an order fails with ERR_VERSION_UNSUPPORTED/],
  ['migrate throws', /warn: version 2 of the machine 'shop' waits for [abc]/, { gapMs: 3000 }],
  ['query changes the state', /error: .*has changed without a command/, { callEveryMs: 900 }],
])('when a release %s, the log says so, and the members recover', async (mistake, said, more) => {
  expect(said.test(await logOf({ mistake, ...more })), String(said)).toBe(true);
});

test('no member is suspended by a command that a running member lacks', async () => {
  expect(await logOf({ mistake: 'adds a command' })).not.toMatch(/suspended/);
});

test('a result that is merely random gives one warning on each member, and no repair', async () => {
  const log = await logOf({
    mistake: 'returns a random number',
    seed: 3,
    rollouts: ['crash of all', 'rolling'],
    gapMs: 0,
  });
  expect(log).toMatch(/a warn: the command 'order' .* had another outcome/);
  expect(log).not.toMatch(/ error: |has taken the state/);
});

test('a leader whose machine fails hands over, and no call of that machine fails', async () => {
  for (const odd of ['a', 'b', 'c']) {
    const plan = {
      mistake: 'overflows the stack',
      odd: [odd],
      rollouts: ['crash of all', 'crash of all'],
    };
    // A call that gets no result fails only at its timeout, after ten seconds.
    expect(await logOf({ ...plan, faultyMs: 13_000 })).not.toMatch(/an order fails/);
  }
});

test('a member that a majority has outvoted answers no query until it is repaired', async () => {
  const log = await logOf({
    mistake: 'reads a setting',
    rollouts: ['crash of all', 'crash of all'],
    callEveryMs: 15,
    delayMs: 20,
  });
  expect(log).toMatch(/a query fails with ERR_DIVERGED \(a\)/);
  expect(log).not.toMatch(/a query fails with ERR_DIVERGED \([bc]\)/);
});

test('no call on a surviving member fails when members crash one after another', async () => {
  const rollouts = ['rolling crashes', 'rolling crashes'];
  const plan = { mistake: 'adds a field', rollouts, callEveryMs: 40, delayMs: 10 };
  expect(await logOf(plan)).not.toMatch(/an order fails/);
});

const SEEDS = howMany(MISTAKES.length, 2 * MISTAKES.length);

test(`in ${SEEDS} seeds, no mistake stays silent or reaches the keys`, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { broken } = await simulateAuthors(drawAuthorsPlan(seed));
    expect(broken, `npm run sim -- machine-mistakes --seed ${seed}`).toBeUndefined();
  }
}, 300_000);

test('the same seed gives the same run of authors', async () => {
  const plan = { mistake: 'reads the clock', size: 2, gapMs: 0 };
  expect(await logOf(plan)).toBe(await logOf(plan));
});
