// The options `strict` and `transactional` choose nothing, and what every machine may do.

import { createMemoryCluster, defineMachine, replayMachine } from 'coxswain';
import { expect, test, vi } from 'vitest';

const define = (more) => defineMachine({ state: () => ({ n: 0 }), commands: {}, ...more });

test.each(['strict', 'transactional'])('%s may be true, and nothing else', (option) => {
  expect(define({ [option]: true }).version).toBe(1);
  const message = expect.stringMatching(`${option} is false.*Remove the option`);
  expect(() => define({ [option]: false })).toThrow(
    expect.objectContaining({ code: 'ERR_INVALID_OPTION', message }),
  );
});

test('a bare node refuses a defined machine, and names replayMachine', async () => {
  await expect(createMemoryCluster({ stateMachine: define({}).create })).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringContaining('replayMachine(YourMachine)'),
  });
});

test.each([
  [define({}).create, 'the result of defineMachine'],
  [define({ constraints: { n: () => true } }), 'without constraints'],
])('replayMachine refuses what it cannot run: %#', (machine, words) => {
  expect(() => replayMachine(machine)).toThrow(words);
});

test('a command may read the clock, but is warned about setTimeout', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const commands = {
    stamp: (state) => (state.n = Date.now() + Math.random()),
    later: (state) => void setTimeout(() => state.n++),
  };
  define({ commands });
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
  const Box = define({ commands, outbox: { mail: {} } });
  const machine = Box.create();
  const before = machine.digest();
  const entry = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: Math.random };
  expect(machine.apply(Box.call('recurse'), entry)).toContain('RangeError');
  expect(machine.digest()).toBe(before);
});
