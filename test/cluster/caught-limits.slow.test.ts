// A command that catches errors cannot hide that it has exceeded the limit of its entry.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const TEXT = 'x'.repeat(20_000);
const store = (rows, key) => rows.set(key, TEXT);
const send = (rows, key, { enqueue }) => rows.set(key, enqueue('mail', TEXT));
const decline = () => 'declined';
const wrap = (cause) => {
  throw new Error('the payroll has failed', { cause });
};

function payroll(write, onError) {
  const pay = (rows, count, context) => {
    try {
      for (let at = 0; at < count; at++) write(rows, `${count} ${at}`, context);
      return 'paid';
    } catch (error) {
      return onError(error);
    }
  };
  const parts = { commands: { pay }, queries: { size: (rows) => rows.size }, outbox: { mail: {} } };
  const machine = defineMachine({ transactional: true, state: () => new LargeMap(), ...parts });
  return releasing(machine, { size: 1 });
}

test.each([
  ['swallows the errors of set', store, decline],
  ['wraps the errors of set', store, wrap],
  ['wraps the errors of enqueue', send, wrap],
])('a command that %s loses no room to the calls in its entry', async (_, write, onError) => {
  const { box, run } = await payroll(write, onError);
  await run(box('a').pay(0));
  const results = await run(Promise.all([1, 22, 35].map((count) => box('a').pay(count))));
  expect(results).toEqual(['paid', 'paid', 'paid']);
  expect(await run(box('a').size())).toBe(58);
});

test('a command that is too large changes nothing, even if it catches the error', async () => {
  const { box, run } = await payroll(store, decline);
  await expect(run(box('a').pay(70))).rejects.toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE' });
  expect(await run(box('a').size())).toBe(0);
});
