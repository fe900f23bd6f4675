import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

test("an error's data may contain whole tables of the state", async () => {
  const state = () => ({ free: ['1A'], prices: new Map([['1A', 5]]) });
  const refuse = ({ free, prices }) => {
    throw Object.assign(new Error('taken'), { data: { free, prices } });
  };
  const machine = defineMachine({
    strict: true,
    state,
    commands: { book: refuse },
    queries: { ask: refuse },
  });
  const { box, run } = await releasing(machine, { size: 1 });
  for (const name of ['book', 'ask']) {
    expect(
      await run(
        box('a')
          [name]()
          .catch(({ data }) => data),
      ),
    ).toEqual(state());
  }
});
