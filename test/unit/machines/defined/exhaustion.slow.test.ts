// Which errors suspend a machine, because other members may not have met them.
import { defineMachine, replayMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { isExhaustion } from '../../../../src/machines/envelopes/machine-error.ts';

function thrownBy(run) {
  try {
    run();
  } catch (error) {
    return error;
  }
  throw new Error('nothing was thrown');
}
const recurse = () => recurse() + 1;

test('a stack overflow and a failed allocation count as exhaustion, also as a cause', () => {
  const overflow = thrownBy(recurse);
  expect(isExhaustion(overflow)).toBe(true);
  expect(isExhaustion(new Error('wrapped', { cause: overflow }))).toBe(true);
  expect(isExhaustion(thrownBy(() => new ArrayBuffer(2 ** 52)))).toBe(true);
  expect(isExhaustion(new SyntaxError('Invalid regular expression: /(a)/: Stack overflow'))).toBe(
    true,
  );
});

test.each([
  'Stack Overflow',
  'Stack overflow',
  'Maximum call stack size exceeded',
  'Array buffer allocation failed',
  'could not allocate memory',
])('an error that quotes the input "%s" is an ordinary error', (text) => {
  const errors = [
    new RangeError(`unknown source: ${text}`),
    new RangeError(`${text} is no source`),
    thrownBy(() => JSON.parse(text)),
    thrownBy(() => BigInt(text)),
    thrownBy(() => new RegExp(`(/: ${text}`)),
    thrownBy(() => new Intl.DateTimeFormat('en', { timeZone: text })),
  ];
  expect(errors.filter((error) => isExhaustion(error))).toEqual([]);
});

test.each([
  [{ text: 'Maximum call stack size exceeded' }],
  [{ text: 'Array buffer allocation failed', at: new Date(0) }],
  [{ text: 'no', code: 'ERR_MEMORY_ALLOCATION_FAILED' }],
])('a command that throws the exact text of its input %j fails like any other', (input) => {
  const refuse = (_, { code, text }) => {
    throw Object.assign(new RangeError(text), { code });
  };
  const Form = defineMachine({ state: () => ({}), commands: { refuse } });
  const reply = replayMachine(Form).apply(Form.call('refuse', input), {
    index: 1,
    machineVersion: 1,
  });
  expect(reply).toEqual([1, 'RangeError', input.text, input.code]);
});

test('a timer that throws the exact text of its input does not stop its machine', () => {
  const Form = defineMachine({
    state: () => ({}),
    commands: { submit: (_, text, { after }) => after(0, 'review', text) },
    timers: {
      review(_, text) {
        throw new RangeError(text);
      },
    },
  });
  const machine = replayMachine(Form);
  const errors = [];
  machine.memberStarted({ logger: { error: ({ err }) => errors.push(err.message) } });
  const text = 'Maximum call stack size exceeded';
  machine.apply(Form.call('submit', text), { index: 1, timeMs: 0, machineVersion: 1 });
  machine.tick({ index: 2, timeMs: 1, machineVersion: 1 });
  expect([errors, machine.pendingTimers]).toEqual([[text], 0]);
});
