// What the second and later releases of a machine meet, and releases that follow a crash.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const till = { state: () => ({ sum: 0 }), queries: { sum: ({ sum }) => sum } };
const Euros = defineMachine({ ...till, commands: { pay: (it, euros) => (it.sum += euros) } });

test('a release that renames every command can be taken back while it waits', async () => {
  const Renamed = defineMachine({ ...till, previous: Euros, commands: { add: (it) => ++it.sum } });
  const { box, deploy, run, said } = await releasing(Euros);
  await run(box('a').pay(1));
  await deploy('a', Renamed);
  await deploy('a', Euros);
  expect(await run(box('a').pay(1))).toBe(2);
  expect(said(/has changed since the last start/)).toEqual([]);
});

test('in a later release, calls of a new command do not hold up the old commands', async () => {
  const pay = (it) => ++it.sum;
  const Second = defineMachine({ ...till, previous: 1, commands: { pay } });
  const Third = defineMachine({ ...till, previous: Second, commands: { pay, refund: pay } });
  const { box, deploy, failureOf, run } = await releasing(Second);
  await deploy('bc', Third);
  expect(await failureOf(box('b').refund())).toMatchObject({ code: 'ERR_VERSION_UNSUPPORTED' });
  const ended = [];
  const refund = box('b')
    .refund()
    .catch(() => ended.push('refund'));
  await run(
    Promise.all([
      refund,
      box('b')
        .pay()
        .then(() => ended.push('pay')),
    ]),
  );
  expect(ended).toEqual(['pay', 'refund']);
});

test('the first part of an incremental snapshot needs no deleted definition', async () => {
  function add(shop, count) {
    shop.rows ??= new LargeMap();
    for (let left = count; left > 0; left--) shop.rows.set(`${shop.rows.size}`, 'x'.repeat(200));
    return shop.rows.size;
  }
  const shop = { state: () => ({}), commands: { add } };
  const First = defineMachine(shop);
  const { box, clock, deploy, run, said } = await releasing(First, { snapshotParts: 16 });
  const Second = defineMachine({ ...shop, previous: First });
  await deploy('ab', Second);
  await run(box('a').add(300));
  await clock.advance(5000);
  await deploy('c', Second);
  await clock.advance(1000);
  await run(box('a').add(1));
  await deploy('abc', defineMachine({ ...shop, previous: 1 }));
  expect(await run(box('a').add(1))).toBe(302);
  expect(said(/suspended|has taken the state/)).toEqual([]);
});
