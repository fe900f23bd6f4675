// Which definitions may have the option `transactional`, and which must have it.

import { defineMachine } from 'coxswain';
import { expect, test, vi } from 'vitest';

const define = (more) => defineMachine({ state: () => ({ n: 0 }), commands: {}, ...more });
const Logged = define({});
const Transactional = define({ transactional: true });

test.each([
  [{ transactional: true }, 1],
  [{ transactional: true, previous: Logged }, 2],
  [{ transactional: true, previous: Transactional }, 2],
  [{ transactional: true, previous: 4 }, 5],
  [{ transactional: false, previous: Logged }, 2],
])('the definition is accepted: %#', (more, version) => {
  expect(define(more).version).toBe(version);
});

test.each([
  [{ transactional: 'yes' }, 'transactional is "yes"'],
  [{ previous: Transactional }, /transactional is undefined.*there is no way back/],
  [{ previous: Transactional, transactional: false }, /transactional is false.*no way back/],
  [{ transactional: true, version: 2, previous: 'self' }, /'self'.*the definition of version 1/],
  [{ transactional: true, version: 3 }, /previous is undefined.*or the number 2/],
])('the definition is refused: %#', (more, message) => {
  expect(() => define(more)).toThrow(expect.objectContaining({ code: 'ERR_INVALID_OPTION' }));
  expect(() => define(more)).toThrow(message);
});

test('a transactional command may read the clock, but is warned about setTimeout', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const commands = {
    stamp: (state) => (state.n = Date.now() + Math.random()),
    later: (state) => void setTimeout(() => state.n++),
  };
  define({ transactional: true, commands });
  const messages = warn.mock.calls.map(([message]) => message);
  warn.mockRestore();
  expect(messages).toEqual([expect.stringMatching(/^defineMachine: the command 'later' calls/)]);
});

test('a stack overflow within context.enqueue changes nothing', () => {
  // Each level has a little more stack than the one below, so enqueue overflows at many places.
  const descend = (context, ids) => {
    try {
      descend(context, ids);
    } finally {
      if (ids.length < 10) ids.push(context.enqueue('mail'));
    }
  };
  const commands = { recurse: (_state, _input, context) => descend(context, []) };
  const Box = define({ transactional: true, commands, outbox: { mail: {} } });
  const machine = Box.create();
  const before = machine.digest();
  const entry = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: Math.random };
  expect(machine.apply(Box.call('recurse'), entry)).toContain('RangeError');
  expect(machine.digest()).toBe(before);
});
