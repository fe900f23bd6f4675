// Repairs between members whose code or settings differ under one version.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { compareStates } from '../../src/cluster/rules/index.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { First, Shouting } from '../support/cluster/seats.ts';

test('the state that has given the results holds against a majority with other code', async () => {
  const { box, clock, deploy, lead, run } = await releasing(First);
  await deploy('ab', Shouting);
  await lead('c');
  await run(box('c').book(['1A', 'Ann']));
  await clock.advance(3000);
  expect(await run(box('a').owner('1A'))).toBe('Ann');

  await run(box('c').book(['2A', 'Ben']));
  await run(box('c').book(['3A', 'Eve']));
  await deploy('c', Shouting);
  await run(box('a').book(['4A', 'Zoe']));
  await clock.advance(3000);
  const owners = ['2A', '3A', '4A'].map((seat) => box('b').owner(seat));
  expect(await run(Promise.all(owners))).toEqual(['Ben', 'Eve', 'ZOE']);
});

test('if two codes have answered, the machine is suspended, also after a restart', async () => {
  const cluster = await releasing(First);
  const { box, clock, deploy, failureOf, heal, isolate, lead, member, run, said } = cluster;
  await deploy('ab', Shouting);
  await lead('c');
  await clock.advance(1000);
  // The members compare at once after the first call, and then pause.
  await run(box('c').hold(1e9));
  await run(box('c').book(['1A', 'Ann']));
  isolate('c');
  await run(box('a').book(['2A', 'Ben']));
  heal();
  await clock.advance(5000);
  const suspended = { code: 'ERR_STATE_MACHINE', message: expect.stringContaining('resolve box') };
  expect(await failureOf(box('w1').book(['3A', 'Eve']))).toMatchObject(suspended);
  expect(said(/state of 'box' is in .*lost.box.first/)).toHaveLength(3);
  expect(said(/has taken the state/)).toEqual([]);
  await run(member('c').keys('other').set('goes', 'on'));

  await deploy('c', First);
  await clock.advance(3000);
  expect(await failureOf(box('c').owner('1A'))).toMatchObject(suspended);
});

test('a leader keeps the state that a snapshot from other code replaces', async () => {
  const node = { snapshot: { keepEntries: 1, keepBytes: 1 } };
  const cluster = await releasing(First, { node });
  const { box, clock, deploy, heal, isolate, lead, member, run, said } = cluster;
  await deploy('ab', Shouting);
  await lead('c');
  await clock.advance(1000);
  await run(box('c').hold(1e9));
  await run(box('c').book(['1A', 'Ann']));
  isolate('c');
  for (let count = 0; count < 20; count++) await run(member('a').keys('other').set('n', count));
  for (const id of 'ab') await run(member(id).node.takeSnapshot());
  heal();
  await clock.advance(5000);
  expect(await run(box('c').owner('1A'))).toBe('ANN');
  expect(said(/a snapshot has replaced .* is in c.lost.box.first/)).toHaveLength(1);
});

test('other text in a command that reads a clock is repaired, and never suspended', async () => {
  let ticks = 0;
  const state = () => [];
  const One = defineMachine({ state, commands: { add: (list) => list.push(++ticks) } });
  const Other = defineMachine({ state, commands: { add: (it) => it.push(++ticks) } });
  const { box, clock, deploy, heal, isolate, lead, run, said } = await releasing(One);
  await deploy('ab', Other);
  await lead('c');
  await run(box('c').add());
  await run(box('c').add());
  isolate('c');
  await run(box('a').add());
  heal();
  await clock.advance(10_000);
  expect(await run(box('c').add())).toBe(4);
  expect(said(/suspended/)).toEqual([]);
});

test.each([
  ['b', 'a'],
  ['a', 'b'],
])(
  'with %s and then %s as the leader, a copy of the wrong state is no vote',
  async (one, other) => {
    const bankWith = (rates) =>
      defineMachine({
        state: () => ({ cents: 0 }),
        commands: {
          pay: (bank, [cents, currency]) => (bank.cents += cents * rates[currency].rate),
        },
        queries: { balance: (bank) => bank.cents },
      });
    const Right = bankWith({ EUR: { rate: 1 }, GBP: { rate: 2 } });
    const node = { snapshot: { keepEntries: 1, keepBytes: 1 } };
    const cluster = await releasing(Right, { node });
    const { box, clock, deploy, failureOf, lead, member, run, said, startWith, stop } = cluster;
    await deploy('a', bankWith({ EUR: { rate: 1 } }));
    await lead(one);
    await clock.advance(1000);
    await stop('c');
    await failureOf(box('b').pay([500, 'GBP']));
    await clock.advance(2000);
    await lead(other);
    await run(box('b').pay([100, 'EUR']));
    await lead('a');
    for (let count = 0; count < 20; count++) await run(member('a').keys('other').set('n', count));
    await run(member('a').node.takeSnapshot());
    await startWith('c', Right);
    await clock.advance(8000);

    expect(said(/computed it by itself/)).not.toEqual([]);
    expect(await run(Promise.all([...'abc'].map((id) => box(id).balance())))).toEqual([
      1100, 1100, 1100,
    ]);
  },
);

test.each([
  ['xyy', 'disputed'],
  ['xyz', 'leader'],
])('with the states %s from three texts, the verdict is %s', (digests, basis) => {
  const reports = [...'abc'].map((id, at) => {
    const answers = at < 2 ? [[at + 1, id, 9]] : [];
    const provenance = { unprovenAt: 0, differedIn: 0, codes: [[id, 9]], answers };
    return [id, { digest: digests[at], provenance }];
  });
  const round = { voters: [...'abc'], leader: 'b', reports: new Map(reports) };
  expect(compareStates(round).basis).toBe(basis);
});
