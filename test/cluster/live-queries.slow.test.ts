import {
  combineMachines,
  createMemoryCluster,
  defineMachine,
  partOf,
  replayMachine,
} from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import * as v from 'valibot';
import { expect, onTestFinished, test } from 'vitest';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';
import { seatsMachine, valuesOf } from '../support/defined/seats.ts';
import { onManualClock } from '../support/open-cluster/members.ts';

async function onMember() {
  const { runs, Seats } = seatsMachine();
  const world = await onManualClock(0, { machines: { seats: Seats, others: Seats } });
  const next = async (watch) => (await world.settled(watch.next())).value;
  return { ...world, next, runs, seats: world.cluster.machines.seats };
}

async function onNodes(stateMachine, options = {}) {
  const clock = new ManualClock();
  const settled = async (promise) => {
    let isDone = false;
    const done = () => (isDone = true);
    promise.then(done, done);
    await clock.until(() => isDone);
    return promise;
  };
  const cluster = await settled(createMemoryCluster({ clock, stateMachine, ...options }));
  onTestFinished(() => settled(cluster.close()));
  const leader = await settled(cluster.leader());
  const follower = cluster.node(cluster.ids.find((id) => id !== leader.id));
  return { clock, cluster, follower, leader, settled };
}

test('a watch yields its result at once, and again only when that differs', async () => {
  const { clock, seats, settled } = await onMember();
  const { values } = valuesOf(seats.count.watch());
  for (const seat of ['1A', '1A', '1B']) {
    await settled(seats.hold(seat));
    await clock.advance(100);
  }
  expect(values.filter((count) => count > 0)).toEqual([1, 2]);
});

test('a timer that changes the state reaches a watch', async () => {
  const { clock, next, seats, settled } = await onMember();
  await settled(seats.holdFor({ seat: '1A', ms: 5000 }));
  const watch = seats.count.watch();
  const startMs = clock.now();
  expect([await next(watch), await next(watch)]).toEqual([1, 0]);
  expect(Math.round((clock.now() - startMs) / 1000)).toBe(5);
});

test('a slow reader gets the latest result, and causes no evaluations meanwhile', async () => {
  const { clock, next, runs, seats, settled } = await onMember();
  const watch = seats.count.watch();
  expect(await next(watch)).toBe(0);
  for (const seat of 'abc') await settled(seats.hold(seat));
  await clock.advance(100);
  expect([runs.count, await next(watch)]).toEqual([1, 3]);
});

test('equal watches share an evaluation, and each gets its own copy', async () => {
  const { next, runs, seats, settled } = await onMember();
  await settled(seats.hold('1A'));
  const watches = Array.from({ length: 500 }, () => seats.all.watch());
  const [first, second] = await settled(Promise.all(watches.map((watch) => watch.next())));
  first.value.clear();
  expect([second.value, await next(seats.all.watch())]).toEqual([new Set(['1A']), new Set(['1A'])]);
  const changes = Promise.all(watches.map((watch) => watch.next()));
  await settled(Promise.all([changes, ...[...'abcdefgh'].map((seat) => seats.hold(seat))]));
  expect(runs.all).toBeLessThanOrEqual(3);
});

test('a stream of commands causes few evaluations, and the last one is seen', async () => {
  const { clock, runs, seats, settled } = await onMember();
  const { values } = valuesOf(seats.count.watch());
  for (let seat = 0; seat < 100; seat++) await settled(seats.hold(String(seat)));
  await clock.until(() => values.at(-1) === 100);
  expect(runs.count).toBeLessThan(30);
});

test('idle time, keys and other machines cause no evaluation', async () => {
  const { clock, cluster, runs, seats, settled } = await onMember();
  const { values } = valuesOf(seats.count.watch());
  await clock.until(() => values.length === 1);
  await settled(cluster.keys('flags').set('beta', true));
  await settled(cluster.machines.others.holdFor({ seat: '1A', ms: 100 }));
  await clock.advance(10_000);
  expect(runs.count).toBe(1);
});

test('a signal, return and close each end a watch whose next is pending', async () => {
  const { cluster, next, seats, settled } = await onMember();
  const stop = new AbortController();
  const watches = [stop, {}, {}].map(({ signal }) => seats.count.watch(undefined, { signal }));
  for (const watch of watches) await next(watch);
  const [aborted, returned, closed] = watches.map((watch) => watch.next());
  const done = { done: true, value: undefined };
  stop.abort();
  await watches[1].return();
  expect([await aborted, await returned]).toEqual([done, done]);
  await settled(cluster.close(async () => expect(await closed).toEqual(done)));
  expect(await seats.count.watch().next()).toEqual(done);
});

test('a query that throws fails its watch with that error, and no other', async () => {
  const { next, seats, settled } = await onMember();
  await settled(seats.hold('1A'));
  const [failing, other] = [seats.heldOrFail.watch('1A'), seats.count.watch()];
  expect([await next(failing), await next(other)]).toEqual([true, 1]);
  await settled(seats.release('1A'));
  await expect(next(failing)).rejects.toMatchObject({ name: 'Error', message: '1A is free' });
  expect([(await failing.next()).done, await next(other)]).toEqual([true, 0]);
});

test('the input of a watch passes its schema once, and a wrong one fails next', async () => {
  let checks = 0;
  const input = v.pipeAsync(
    v.number(),
    v.transformAsync(async (count) => count + ++checks),
  );
  const Sum = defineMachine({
    state: () => ({ sum: 0 }),
    commands: { add: (state) => ++state.sum },
    queries: { plus: { input, run: ({ sum }, more) => sum + more } },
  });
  const { cluster, settled } = await onManualClock(0, { machines: { sum: Sum } });
  const { add, plus } = cluster.machines.sum;
  const watch = plus.watch(10);
  expect((await settled(watch.next())).value).toBe(11);
  await settled(add());
  expect([(await settled(watch.next())).value, checks]).toEqual([12, 1]);
  await expect(plus.watch('ten').next()).rejects.toThrow('sum.plus.watch: input: ');
  await expect(plus.watch(1, { every: 1 }).next()).rejects.toThrow("no option 'every'");
});

test('on a member that is cut off, the first result waits, or times out', async () => {
  const { Seats } = seatsMachine();
  const { clock, cluster, follower, leader, settled } = await onNodes(() => replayMachine(Seats));
  const { count } = Seats.on(follower);
  const old = valuesOf(count.watch());
  await clock.until(() => old.values.length === 1);
  cluster.network.isolate(follower.id);
  await settled(Seats.on(leader).hold('1A'));
  const fresh = valuesOf(count.watch());
  const hurried = count.watch(undefined, { timeoutMs: 100 }).next();
  await expect(settled(hurried)).rejects.toThrow('count.watch: no first result in 100 ms');
  await clock.advance(11_000);
  cluster.network.heal();
  await clock.until(() => fresh.values.length > 0 && old.values.length > 1);
  expect([old.values, fresh.values]).toEqual([[0, 1], [1]]);
});

test('a snapshot that a follower installs reaches its watch', async () => {
  const { Seats } = seatsMachine();
  const options = { snapshot: { keepEntries: 0, keepBytes: 0 } };
  const { clock, cluster, follower, leader, settled } = await onNodes(
    () => replayMachine(Seats),
    options,
  );
  const { values } = valuesOf(Seats.on(follower).count.watch());
  const origins = [];
  follower.on('snapshot', ({ origin }) => origins.push(origin));
  await clock.until(() => values.length === 1);
  cluster.network.isolate(follower.id);
  for (const seat of 'abc') await settled(Seats.on(leader).hold(seat));
  await clock.advance(5000);
  await settled(leader.takeSnapshot());
  cluster.network.heal();
  await clock.until(() => values.length === 2);
  expect([values, origins]).toEqual([[0, 3], ['received']]);
});

test('a watch through partOf ends with its node, and leaves no listener', async () => {
  const { Seats } = seatsMachine();
  const create = () => combineMachines({ seats: replayMachine(Seats) }, [{ seats: 1 }]);
  const { clock, follower, leader, settled } = await onNodes(create);
  const seats = Seats.on(partOf(leader, 'seats'));
  const watch = seats.count.watch();
  await settled(watch.next());
  const [changed] = await settled(Promise.all([watch.next(), seats.hold('1A')]));
  await clock.advance(3000);
  expect([changed.value, leader.listenerCount('committed')]).toEqual([1, 0]);
  const { ended, values } = valuesOf(Seats.on(partOf(follower, 'seats')).count.watch());
  await clock.until(() => values.length === 1);
  await settled(Promise.all([follower.close(), ended]));
});

test('a watch through a session or a wrapper says which proposers can watch', async () => {
  const { Seats } = seatsMachine();
  const wrapper = { propose: async () => undefined, read: async () => undefined };
  await expect(Seats.on(wrapper).count.watch().next()).rejects.toThrow('through openCluster');
});

test('the watch of a worker leaves a member that is cut off after five seconds', async () => {
  const machines = { seats: seatsMachine().Seats };
  const { clock, isolate, members, run, workers } = await testCluster({ machines });
  const { values } = valuesOf(workers[0].machines.seats.count.watch());
  await clock.until(() => values.length === 1);
  const cutMs = clock.now();
  isolate('a');
  await run(members[2].machines.seats.hold('1A'));
  expect(values).toEqual([0]);
  await clock.advance(cutMs + 5200 - clock.now());
  expect(values).toEqual([0, 1]);
});

test.each(CALLERS)('on %s, a slow reader gets the last result across an election', async (id) => {
  const machines = { seats: seatsMachine().Seats };
  const { clock, heal, isolate, processOf, run } = await testCluster({ machines });
  const watch = processOf(id).machines.seats.count.watch();
  const hold = (seat) => run(processOf('c').machines.seats.hold(seat));
  expect((await run(watch.next())).value).toBe(0);
  await hold('1A');
  isolate('a');
  for (const seat of ['1B', '1C']) await hold(seat);
  heal();
  await clock.advance(10_000);
  expect((await run(watch.next())).value).toBe(3);
});

test.each(CALLERS)('on %s, each watcher gets a copy, and sees another order', async (id) => {
  const Queue = defineMachine({
    state: () => ({ order: ['x', 'y'] }),
    commands: { reverse: ({ order }) => void order.reverse() },
    queries: { all: ({ order }) => new Map(order.map((key) => [key, true])) },
  });
  const { processOf, run } = await testCluster({ machines: { queue: Queue } });
  const { all, reverse } = processOf(id).machines.queue;
  const watches = [all.watch(), all.watch()];
  const next = () => run(Promise.all(watches.map((watch) => watch.next())));
  await next();
  await run(reverse());
  const [one, other] = await next();
  one.value.clear();
  expect([...other.value.keys()]).toEqual(['y', 'x']);
});
