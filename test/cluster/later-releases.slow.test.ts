// What the second and later releases of a machine meet, and releases that follow a crash.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const till = { state: () => ({ sum: 0 }), queries: { sum: ({ sum }) => sum } };
const Euros = defineMachine({ ...till, commands: { pay: (it, euros) => (it.sum += euros) } });

test.each([1, 2])(
  'a wrong release that replays the log %i times loses to the others',
  async (starts) => {
    const Cents = defineMachine({
      ...till,
      version: 2,
      previous: 'self',
      commands: { pay: (it, euros) => (it.sum += 100 * euros) },
    });
    const cluster = await releasing(Euros);
    const { box, clock, crash, lead, run, start } = cluster;
    await lead('a');
    for (let count = 0; count < 12; count++) {
      await run(box('a').pay(1));
      await clock.advance(100);
    }
    for (let left = starts; left > 0; left--) {
      await crash('a');
      await clock.advance(5000);
      const { node } = await start('a', { machines: { box: Cents } });
      // By then it has recorded its own code, and no comparison has followed.
      await run(node.waitFor({ applied: 13 }));
    }
    await clock.advance(15_000);
    expect(await run(box('b').sum())).toBe(12);
  },
);

test('a result that a new leader confirms to a retry is not discarded by a repair', async () => {
  let whenApplied = () => undefined;
  const Strict = defineMachine({
    ...till,
    commands: {
      pay(it, euros) {
        whenApplied();
        if (euros > 100) throw new Error('over the limit');
        it.sum += euros;
        return it.sum;
      },
    },
  });
  const { box, clock, deploy, failureOf, heal, isolate, lead, run, said } = await releasing(Strict);
  await deploy('bc', Euros);
  await lead('a');
  await run(box('w1').pay(1));
  await clock.advance(3000);
  whenApplied = () => isolate('a');
  expect(await run(box('w1').pay(150, { timeoutMs: 30_000 }))).toBe(151);
  heal();
  await clock.advance(10_000);
  expect((await failureOf(box('w1').sum()))?.message).toContain('coxswain resolve box');
  expect(said(/has taken the state/)).toEqual([]);
});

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

test('members that are all suspended are not said to differ', async () => {
  const hold = (_, __, { after }) => after(1000, 'release');
  const Timed = defineMachine({ ...till, commands: { hold }, timers: { release() {} } });
  const { box, clock, deploy, run, said } = await releasing(Timed, { size: 1 });
  await run(box('a').hold());
  await deploy('a', defineMachine({ ...till, commands: { hold } }));
  await clock.advance(10_000);
  expect(said(/is suspended since/)).toHaveLength(1);
  expect(said(/differs at/)).toEqual([]);
});
