// What a release must keep of the version before it: its rules and its messages.

import { defineMachine, partsOf } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';

const parts = { state: () => ({ rows: new Map() }), commands: {} };

const rules = { constraints: { rows: () => true }, invariants: { balanced: () => true } };

test('a version that loses its rules is refused', () => {
  const previous = defineMachine({ ...parts, ...rules });
  const text = 'version 2 lacks constraints.rows, invariants.balanced';
  expect(() => defineMachine({ ...parts, previous })).toThrow(text);
});

test('a version may inherit its rules, and drop the constraint of a removed field', () => {
  const previous = defineMachine({ ...parts, ...rules });
  const smaller = { commands: {}, state: () => ({}), invariants: rules.invariants };
  for (const next of [partsOf(previous), smaller]) {
    expect(defineMachine({ ...next, previous }).version).toBe(2);
  }
});

test.each([
  ["new messages 'payout' is 0, but 1", { payouts: 0 }],
  ["new messages 'payout' is 2, but 1", { payouts: 2 }],
  ['payout.done', { step: 2 }],
])('releaseSuite fails a release for: %s', async (text, edit) => {
  const walletOf = ({ payouts = 1, step = 1, ...options }) =>
    defineMachine({
      ...options,
      state: () => ({ paid: 0 }),
      commands: {
        withdraw(_state, _input, { enqueue }) {
          for (let n = 0; n < payouts; n++) enqueue('payout');
        },
      },
      outbox: { payout: { done: (state) => (state.paid += step) } },
      queries: { paid: ({ paid }) => paid },
    });
  const previous = walletOf({});
  const calls = { commands: [previous.call('withdraw')], queries: [previous.call('paid')] };
  const samples = { ...calls, results: { payout: () => 0 } };
  const run = async (options, changed = []) => {
    const later = walletOf({ previous, ...options });
    for (const each of releaseSuite(previous, later, { ...samples, changed })) await each.run();
  };
  await run({});
  await run(edit, ['payout']);
  await expect(run(edit)).rejects.toThrow(text);
});
