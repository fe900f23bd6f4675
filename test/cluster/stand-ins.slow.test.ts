// Releases without `previous`, in whole clusters.
import { defineMachine } from 'coxswain';
import { expect, test, vi } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';
import { Careful, First, Hasty, Second } from '../support/cluster/seats.ts';

const WAITS = { outcome: 'not-applied', message: expect.stringContaining('as previous') };

/** a and b have the wrong release, and c has confirmed a booking at which they have differed. */
async function differed(options = {}) {
  const cluster = await releasing(First, options);
  await cluster.deploy('ab', Hasty);
  await cluster.clock.advance(1000);
  // The members compare at once after the first call, and then pause.
  await cluster.run(cluster.box('c').hold(1e9));
  expect(await cluster.run(cluster.box('w1').book(['1A', 'Ann']))).toBe(1);
  return cluster;
}

test('two members with a wrong release do not outvote the one with the old code', async () => {
  const { box, clock, deploy, failureOf, run, said } = await differed();
  await clock.advance(5000);
  expect(await run(box('a').owner('1A'))).toBe('Ann');
  expect(said(/differs.*written for the active version.*as previous/)).not.toEqual([]);

  await deploy('c', Hasty);
  expect(await failureOf(box('a').book(['1A', 'Ben']))).toMatchObject({ message: 'taken' });
  expect(await run(box('b').seatOf('Ann'))).toBe('1A');
});

test('the last old member has the others compare before it closes, and calls wait', async () => {
  const { box, failureOf, member, run, startWith, stop } = await differed();
  await stop('c');
  for (const id of ['a', 'b', 'w1']) {
    expect(await failureOf(box(id).book(['1A', 'Ben'], { timeoutMs: 2000 }))).toMatchObject(WAITS);
  }
  expect(await failureOf(box('a').owner('1A', { timeoutMs: 500 }))).toMatchObject(WAITS);
  await run(member('a').keys('other').set('goes', 'on'));

  const waiting = box('w1').book(['2A', 'Ben']);
  await startWith('c', Hasty);
  expect(await run(waiting)).toBe(2);
});

test('timers wait for the old member, so its state stays proven', async () => {
  const { box, clock, member, run, startWith, stop } = await differed();
  await run(box('c').hold(3000));
  await stop('c');
  await run(member('a').keys('other').set('ticks', 1, { ttlMs: 5000 }));
  await clock.advance(10_000);
  await startWith('c', Hasty);
  await clock.advance(3000);
  expect(await run(Promise.all([box('a').seatOf('Ann'), box('b').expired()]))).toEqual(['1A', 1]);
});

test('held timers fire while the old member leads, also in a later term', async () => {
  const { box, clock, deploy, run } = await differed();
  await run(box('c').hold(10_000));
  await clock.advance(1000);
  await deploy('c', First);
  await clock.advance(10_000);
  expect(await run(box('c').expired())).toBe(1);
});

test('after a crash of the old member, the machine waits until it has previous', async () => {
  const { box, clock, crash, deploy, failureOf, run, said, startWith } = await differed();
  await clock.advance(3000);
  // The members compare at once after the first call, and then pause.
  await run(box('c').hold(1e9));
  await run(box('c').book(['2A', 'Zoe']));
  await crash('c');
  await startWith('c', Hasty);
  await clock.advance(5000);
  expect(await failureOf(box('c').book(['2A', 'Ben']))).toMatchObject(WAITS);
  expect(said(/start it once with the earlier build/)).not.toEqual([]);

  await deploy('c', Second);
  await clock.advance(5000);
  expect(await run(box('a').seatOf('Zoe'))).toBe('2A');
});

test('a wrong release loses no booking if the last old member loses its disk', async () => {
  const cluster = await differed({ replaceAfterMs: 1000 });
  const { box, clock, crash, deploy, failureOf, member, run, said, start } = cluster;
  await clock.until(() => said(/has taken the state of c/).length > 0);
  await run(box('c').book(['2A', 'Zoe']));
  // The next check proves c's state after 500 ms, but the next repair has to wait for 1000 ms.
  await clock.advance(700);
  const { last } = member('c').node.status();
  await crash('c');
  await start('c', { machines: { box: Hasty }, emptyDisk: true });
  await clock.advance(5000);
  // The new c has replayed the booking wrongly, and has met its predecessor's report in the log.
  expect(member('c').node.status().applied).toBeGreaterThan(last);
  expect(await failureOf(box('c').book(['2A', 'Ben']))).toMatchObject(WAITS);

  await deploy('c', Second);
  await clock.advance(5000);
  expect(await run(box('a').owner('2A'))).toBe('Zoe');
});

test('a step back ends the waiting, so a correct release goes through afterwards', async () => {
  const { box, clock, deploy, run, stop } = await differed();
  await clock.advance(1000);
  await deploy('ab', First);
  await clock.advance(5000);
  await deploy('ab', Careful);
  await stop('c');
  expect(await run(box('a').book(['2A', 'Zoe'], { timeoutMs: 1000 }))).toBe(2);
});

test('results come from the old code while it runs, and from a stand-in otherwise', async () => {
  const { box, clock, deploy, lead, leaderId, run, said, stop } = await releasing(First);
  await deploy('ab', Careful);
  expect(said(/this build has no definition for it/)).toHaveLength(2);
  await lead('a');
  await clock.advance(500);
  expect(await leaderId()).toBe('c');
  const watch = box('a').expired.watch();
  expect(await run(watch.next())).toMatchObject({ value: 0 });
  await run(box('a').hold(10));
  expect(await run(watch.next())).toMatchObject({ value: 1 });
  await watch.return();
  expect(await run(box('b').expired())).toBe(1);

  await stop('c');
  expect(await run(box('a').book(['1A', 'Ann'], { timeoutMs: 500 }))).toBe(1);
  expect(await run(box('b').expired())).toBe('1 by the new code');
});

test('a stand-in that leads logs no call until it has handed over', async () => {
  const { box, clock, deploy, lead, member, run } = await releasing(First);
  await deploy('ab', Hasty);
  await clock.advance(1000);
  const { node } = member('a');
  const handover = vi.spyOn(node.owner, 'stepAside').mockRejectedValue(new Error('not now'));
  await lead('a');
  const call = box('a').book(['1A', 'Ann']);
  await clock.advance(200);
  expect(node.status().role).toBe('leader');
  handover.mockRestore();
  expect(await run(call)).toBe(1);
});

test('a single member migrates before it takes a call, and warns of nothing', async () => {
  const { box, run, said, start, stop } = await releasing(First, { size: 1 });
  await run(box('a').book(['1A', 'Ann']));
  await stop('a');
  await start('a', { machines: { box: Hasty } });
  expect(await run(box('a').book(['2A', 'Zoe']))).toBe(2);
  expect(said(/previous/)).toEqual([]);
});

test('a stand-in whose results differ, but not its state, is stopped too', async () => {
  const counter = (factor, more = {}) =>
    defineMachine({ state: () => ({ n: 0 }), commands: { add: (it) => ++it.n * factor }, ...more });
  const { box, clock, deploy, failureOf, run, stop } = await releasing(counter(1));
  await deploy('ab', counter(100, { version: 2 }));
  await clock.advance(1000);
  expect(await run(box('a').add())).toBe(1);
  await stop('c');
  expect(await failureOf(box('a').add(undefined, { timeoutMs: 1000 }))).toMatchObject(WAITS);
});

test('a single member fires no timer before the migration, also if a key expires', async () => {
  const Later = defineMachine({
    state: () => ({ seats: new Map(), expired: 0 }),
    version: 2,
    migrate: (box) => ({ ...box, expired: [] }),
    commands: { hold() {} },
    queries: { expired: ({ expired }) => expired },
    timers: { expire: ({ expired }) => expired.push('once') },
  });
  const { box, clock, member, run, startWith, stop } = await releasing(First, { size: 1 });
  await run(box('a').hold(1000));
  await run(member('a').keys('other').set('ticks', 1, { ttlMs: 1000 }));
  await stop('a');
  await clock.advance(5000);
  await startWith('a', Later);
  await clock.advance(5000);
  expect(await run(box('a').expired())).toEqual(['once']);
});
