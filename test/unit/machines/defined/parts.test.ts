// `partsOf`: a definition that reuses the functions of its predecessor.
import { defineMachine, partsOf } from 'coxswain';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { DEFINITION } from '../../../../src/machines/definition/check-definition.ts';

const First = defineMachine({
  state: () => ({ n: 0 }),
  commands: {
    add: { input: z.string().transform(Number), run: (state, n) => (state.n += n) },
    reset: { whenFull: true, run: (state) => (state.n = 0) },
    double: (state) => (state.n *= 2),
  },
  queries: { times: { input: z.number(), run: (state, factor) => state.n * factor } },
  timers: { later: (state) => state.n++ },
  outbox: { mail: { attempts: 3, done: (state) => state.n++ } },
});
const first = partsOf(First);
const Second = defineMachine({
  ...first,
  previous: First,
  commands: {
    ...first.commands,
    double: { since: 2, run: first.commands.double },
    halve: (state) => (state.n /= 2),
  },
});
const sinceOf = (machine) => [...machine[DEFINITION].commands.values()].map(({ since }) => since);

test('a definition of nothing but reused parts has the same functions and settings', () => {
  const Third = defineMachine({ ...partsOf(Second), previous: Second });
  const { previous: _, version: __, ...same } = Second[DEFINITION];
  expect(Third[DEFINITION]).toEqual({ ...same, previous: Second[DEFINITION], version: 3 });
  expect(Third.call('add', '5')).toEqual(First.call('add', '5'));
  expect(() => Third.call('times', 'two')).toThrow(/times/);
  expect(Third.create().whenFull).toEqual(['reset']);
  expect(Third.create().code.commands[2][2]).toBe(First.create().code.commands[2][2]);
});

test.each([
  [{ previous: Second }, [1, 1, 2, 2]],
  [{ previous: 2 }, [3, 3, 3, 3]],
  [{}, [1, 1, 1, 1]],
])('a reused command has the since that its new definition needs: %#', (release, expected) => {
  expect(sinceOf(defineMachine({ ...partsOf(Second), ...release }))).toEqual(expected);
});

test('a reused command can be called, without its schema', () => {
  expect(first.commands.add({ n: 1 }, 2)).toBe(3);
});

test('the defaults of a reused message follow its new settings', () => {
  const mail = { ...first.outbox.mail, retryDelayMs: 600_000 };
  const { outbox } = defineMachine({ ...first, outbox: { mail } })[DEFINITION];
  expect(outbox.get('mail')).toMatchObject({ attempts: 3, delays: { maxMs: 600_000 } });
});

test.each([undefined, { version: 1, create: First.create }])('partsOf refuses %o', (machine) => {
  expect(() => partsOf(machine)).toThrow(/^partsOf: machine is .*the result of defineMachine/);
});
