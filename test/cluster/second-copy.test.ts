// Runs only in the project `two-copies`, where `coxswain` is another copy than `coxswain/testkit`.
import { defineMachine, LargeMap } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const SHOP = {
  state: () => ({ orders: new LargeMap([['first', 1]]) }),
  commands: { order: (_state, item, { enqueue }) => enqueue('charge', item) },
  outbox: { charge: {} },
};

test('the project has two copies of the library', async () => {
  const { CoxswainError: ofMachines } = await import('coxswain');
  const { CoxswainError: ofMembers } = await import('../../src/errors.ts');
  expect(ofMachines).not.toBe(ofMembers);
});

test('a member scans a LargeMap from another copy', async () => {
  const { member, run } = await releasing(defineMachine(SHOP), { size: 1 });
  const scan = member('a').scan('box', 'orders');
  expect((await run(scan[Symbol.asyncIterator]().next())).value).toEqual(['first', 1]);
});

test('releaseSuite finds a bug in the release of a machine from another copy', async () => {
  const First = defineMachine(SHOP);
  const outbox = { charge: { failed: (state) => state.missing.field } };
  const Second = defineMachine({ ...SHOP, previous: First, outbox });
  const cases = releaseSuite(First, Second, { commands: [First.call('order', 'tea')] });
  await expect(cases.at(-1).run()).rejects.toThrow('outbox.charge.failed throws TypeError');
});
