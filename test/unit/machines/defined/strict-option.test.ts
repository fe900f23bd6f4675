// The option `strict`: how later versions inherit it, and what it demands of a release.

import { defineMachine, partsOf } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DEFINITION } from '../../../../src/machines/defined/definition/check-definition.ts';

const parts = { state: () => ({ rows: new Map() }), commands: {} };
const Strict = defineMachine({ ...parts, strict: true });

test.each([
  ['the option', { strict: true, constraints: { rows: () => true } }, true],
  ['a strict previous', { previous: Strict }, true],
  ['the parts of a strict machine', { ...partsOf(Strict), previous: 1 }, true],
  ['transactional alone', { transactional: true }, false],
  ['an opt-out', { previous: Strict, strict: false, transactional: true }, false],
])('%s decides whether a transactional machine is strict', (_, options, strict) => {
  const definition = defineMachine({ ...parts, ...options })[DEFINITION];
  expect(definition).toMatchObject({ strict, transactional: true });
});

test('a strict machine cannot log commands', () => {
  expect(() => defineMachine({ ...parts, strict: true, transactional: false })).toThrow(
    'a strict machine is transactional',
  );
});

const rules = { constraints: { rows: () => true }, invariants: { balanced: () => true } };

test('a version that loses its rules gets a warning, or is refused if it is strict', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const previous = defineMachine({ ...parts, ...rules, transactional: true });
  const text = 'version 2 lacks constraints.rows, invariants.balanced';
  expect(() => defineMachine({ ...parts, previous, strict: true })).toThrow(text);
  defineMachine({ ...parts, previous, transactional: true });
  expect(warn.mock.calls.map(([message]) => message)).toEqual([expect.stringContaining(text)]);
});

test('a strict version may inherit its rules, and drop the constraint of a removed field', () => {
  const previous = defineMachine({ ...parts, ...rules, strict: true });
  const smaller = { commands: {}, state: () => ({}), invariants: rules.invariants };
  for (const next of [partsOf(previous), smaller]) {
    expect(defineMachine({ ...next, previous }).version).toBe(2);
  }
});

test.each([
  ["new messages 'payout' is 0, but 1", { payouts: 0 }],
  ["new messages 'payout' is 2, but 1", { payouts: 2 }],
  ['payout.done', { step: 2 }],
])('releaseSuite fails only a strict release for: %s', async (text, edit) => {
  const walletOf = ({ payouts = 1, step = 1, ...options }) =>
    defineMachine({
      ...options,
      transactional: true,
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
  const onWarning = vi.fn();
  const calls = { commands: [previous.call('withdraw')], queries: [previous.call('paid')] };
  const samples = { ...calls, results: { payout: () => 0 }, onWarning };
  const run = async (options, changed = []) => {
    const later = walletOf({ previous, ...options });
    for (const each of releaseSuite(previous, later, { ...samples, changed })) await each.run();
  };
  await run({ strict: true });
  await run({ strict: true, ...edit }, ['payout']);
  await expect(run({ strict: true, ...edit })).rejects.toThrow(text);
  await run(edit);
  expect(onWarning.mock.calls).toEqual([[expect.stringContaining(text)]]);
});
