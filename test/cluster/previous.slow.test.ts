// Releases with `previous`, in whole clusters.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';
import { Deleted, First, Second, secondWith } from '../support/cluster/seats.ts';

test('members run the earlier definition until the last one is upgraded', async () => {
  const { box, clock, deploy, failureOf, lead, run, said } = await releasing(First);
  await run(box('a').book(['1A', 'Zoe']));
  await run(box('a').hold(20_000));
  await deploy('ab', Second);
  await lead('a');
  expect(await run(box('a').book(['2A', 'Ann']))).toBe(2);
  expect(await failureOf(box('a').seatOf('Ann'))).toMatchObject({
    code: 'ERR_VERSION_UNSUPPORTED',
    message: expect.stringContaining('It waits for c'),
  });

  await deploy('c', Second);
  expect(await run(box('w1').book(['3A', 'Ben']))).toBe(3);
  await clock.advance(20_000);
  const seats = ['Zoe', 'Ann', 'Ben'].map((name) => box('c').seatOf(name));
  expect(await run(Promise.all([...seats, box('c').expired()]))).toEqual(['1A', '2A', '3A', 1]);
  expect(said(/differ|diverged|another build|has changed|no definition/)).toEqual([]);
});

test('a new cluster begins with the newest state, and does not migrate', async () => {
  const migrate = () => expect.unreachable();
  const { box, run } = await releasing(secondWith({ migrate }));
  await run(box('a').book(['1A', 'Zoe']));
  expect(await run(box('b').seatOf('Zoe'))).toBe('1A');
});

test.each([[Deleted, 'Put it back as previous']])(
  'a folder whose migration is gone is refused, and opens with previous',
  async (Box, words) => {
    const { box, run, startWith, stop } = await releasing(First, { size: 1 });
    await run(box('a').book(['1A', 'Zoe']));
    await stop('a');
    await expect(startWith('a', Box)).rejects.toMatchObject({
      code: 'ERR_VERSION_UNSUPPORTED',
      message: expect.stringMatching(
        new RegExp(`'box' in this data directory has version 1.*${words}`),
      ),
    });
    await startWith('a', Second);
    expect(await run(box('a').seatOf('Zoe'))).toBe('1A');
  },
);

test('an empty member needs no definition of a version that only the log still has', async () => {
  const options = { replaceAfterMs: 1000 };
  const { box, clock, crash, deploy, run, said, start } = await releasing(First, options);
  await run(box('a').book(['1A', 'Zoe']));
  await deploy('abc', Second);
  await run(box('a').seatOf('Zoe'));
  await crash('c');
  await start('c', { machines: { box: Deleted }, emptyDisk: true });
  await clock.advance(10_000);
  expect(said(/suspended/)).toEqual([]);
  expect(await run(box('c').seatOf('Zoe'))).toBe('1A');
});

test('after the release, callers of a changed or a removed command are refused', async () => {
  const Old = defineMachine({
    state: () => ({ sum: 0 }),
    commands: { add: (it, n) => (it.sum += n), reset: (it) => (it.sum = 0) },
  });
  const New = defineMachine({
    previous: Old,
    state: () => ({ sum: 0 }),
    commands: { add: { since: 2, run: (it, { n }) => (it.sum += n) } },
  });
  const { box, deploy, failureOf, run } = await releasing(Old);
  await deploy('ab', New);
  await run(box('w1').reset());
  expect(await run(box('w1').add(2))).toBe(2);
  expect(await failureOf(box('a').add({ n: 9 }))).toMatchObject({ outcome: 'not-applied' });

  await deploy('c', New);
  expect(await run(box('c').add({ n: 3 }))).toBe(5);
  const refusal = (message) => ({
    code: 'ERR_VERSION_UNSUPPORTED',
    outcome: 'not-applied',
    message,
  });
  expect(await failureOf(box('w1').add(2))).toMatchObject(
    refusal(expect.stringMatching(/changed/)),
  );
  expect(await failureOf(box('w1').reset())).toMatchObject(
    refusal(expect.stringMatching(/^reset: the leader's definition/)),
  );
  expect(await run(box('a').add({ n: 0 }))).toBe(5);
});

test.each([
  ['throws', (box) => box.seats.clear() || box.nothing.at(0), "reading 'at'"],
  ['leaves a field out', (box) => ({ ...box }), 'has byName, but migrate leaves it out'],
])('if migrate %s, calls go on, and the way back is open', async (_, migrate, words) => {
  const { box, clock, deploy, run, said } = await releasing(First);
  await run(box('a').book(['1A', 'Zoe']));
  await deploy('abc', secondWith({ migrate }));
  await clock.advance(2000);
  expect(said(new RegExp(`version 1 of the machine 'box' stays active.*${words}`))).toHaveLength(1);
  expect(await run(box('b').book(['2A', 'Ann']))).toBe(2);

  await deploy('abc', First);
  expect(await run(box('c').owner('1A'))).toBe('Zoe');
});

test('a failed migration is tried again once a command has mended the data', async () => {
  const migrate = (box) => {
    if (box.seats.size < 2) throw new Error('too few seats');
    return { ...box, byName: new Map([['migrated', 'yes']]) };
  };
  const { box, clock, deploy, run } = await releasing(First, { size: 1 });
  await run(box('a').book(['1A', 'Zoe']));
  await deploy('a', secondWith({ migrate }));
  await clock.advance(1000);
  await run(box('a').book(['2A', 'Ann']));
  await clock.advance(6000);
  expect(await run(box('a').seatOf('migrated'))).toBe('yes');
});
