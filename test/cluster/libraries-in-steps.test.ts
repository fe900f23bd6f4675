// Correct steps that use a tracer with batches, or the frozen results of immer.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

test('a step that creates a promise twice runs again, with its original input', async () => {
  let runs = 0;
  const note = ({ seen }, input) => {
    seen.push(++input.count);
    if (++runs % 3 !== 0) void Promise.resolve();
  };
  const Traced = defineMachine({
    strict: true,
    state: () => ({ seen: [] }),
    commands: {
      pay(state, input, { after, enqueue }) {
        after(500, 'note', { count: 20 });
        enqueue('mail', { count: 10 });
        note(state, input);
      },
    },
    timers: { note },
    outbox: { mail: { done: (state, { input }) => note(state, input) } },
    queries: { seen: ({ seen }) => seen },
  });
  const { box, clock, member, run } = await releasing(Traced, { size: 1 });
  member('a').consume('box', 'mail', () => undefined);
  await run(box('a').pay({ count: 0 }));
  await clock.advance(1000);
  expect(await run(box('a').seen())).toEqual([1, 11, 21]);
});

const frozenSet = (add) =>
  Object.freeze(Object.defineProperty(new Set(['admin']), 'add', { value: add }));

function usersWith(mode, add: unknown = () => undefined) {
  const roles = () => frozenSet(add);
  return defineMachine({
    ...mode,
    ...(mode.previous && { migrate: ({ small }) => void small.set('ann', { roles: roles() }) }),
    state: () => ({ small: new Map(), large: new LargeMap() }),
    commands: { put: (state, table) => void state[table].set('ann', { roles: roles() }) },
    queries: { roles: (state, table) => [...state[table].get('ann').roles] },
  });
}

test('a transactional machine stores a Set that immer has frozen', async () => {
  const previous = usersWith({ strict: true });
  const { box, deploy, run } = await releasing(previous, { size: 1 });
  await deploy('a', usersWith({ previous }));
  expect(await run(box('a').roles('small'))).toEqual(['admin']);
  for (const table of ['small', 'large']) {
    await run(box('a').put(table));
    expect(await run(box('a').roles(table))).toEqual(['admin']);
  }
});

test('a frozen Set with a property that holds data is refused', async () => {
  const machine = usersWith({}, 1);
  const { box, failureOf } = await releasing(machine, { size: 1 });
  expect((await failureOf(box('a').put('large'))).message).toMatch(/has the property "add"/);
});

test('a call takes a Set that immer has frozen', async () => {
  const commands = { size: (_, { roles }) => roles.add('guest').size };
  const machine = defineMachine({ strict: true, state: () => ({}), commands });
  const { box, run } = await releasing(machine, { size: 1 });
  expect(await run(box('a').size({ roles: frozenSet(() => undefined) }))).toBe(2);
});
