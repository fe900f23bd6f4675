// A call that pauses between two attempts has ended when `close` resolves.
import { defineMachine } from 'coxswain';
import { describe, expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const parts = { strict: true, state: () => ({ count: 0 }), commands: { add() {} } };
const Old = defineMachine(parts);
const Next = defineMachine({ ...parts, previous: Old, commands: { add: { since: 2, run() {} } } });
const WithField = defineMachine({
  ...parts,
  state: () => ({ count: 0, salt: Math.random() }),
  queries: { salt: ({ salt }) => salt },
});
const input = {
  '~standard': { version: 1, vendor: 'test', validate: () => new Promise(() => {}) },
};
const Checked = defineMachine({ ...parts, commands: { add: { input, run() {} } } });

describe.each(['b', 'w1'])('when %s closes', (id) => {
  test.each([
    ['its machine', { box: Old, other: Old }, ({ other }) => other.add()],
    ['its version', { box: Next }, ({ box }) => box.add()],
    ['its schema', { box: Checked }, ({ box }) => box.add(1)],
    ["a key's schema", { box: Old }, (_, own) => own.keys('k', { schema: input }).set('k', 1)],
    ...(id === 'b' ? [['a new field', { box: WithField }, ({ box }) => box.salt()]] : []),
  ])('a call that waits for %s fails first', async (_, machines, call) => {
    const { clock, lead, run, start, stop } = await releasing(Old, { workers: 1 });
    await lead('a');
    await stop(id);
    const caller = await start(id, { machines });
    await run(caller.ready());
    let failure: unknown;
    call(caller.machines, caller).catch((error) => (failure = error));
    await clock.advance(705);
    expect(failure).toBeUndefined();
    expect(await run(caller.close().then(() => failure))).toMatchObject({
      code: 'ERR_CLOSED',
      outcome: 'not-applied',
    });
  });
});
