// The outbox in a cluster: what handlers are given, and what the machine has in the end.
import { defineMachine, FinalError } from 'coxswain';
import { expect, test } from 'vitest';
import { shopParts, shopWith } from '../support/cluster/shop.ts';
import { fail, listOf, never, shopping } from '../support/cluster/shopping.ts';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';
import type { Untyped } from '../support/defined/bank.ts';

test('a worker gets the input, done gets the result, and both can enqueue', async () => {
  const { clock, consume, ends, members, run, runs, send, shop, workers } = await shopping();
  const input = { cents: 5n, at: new Date(7), tags: new Set(['é']) };
  consume(workers[0], 'charge', () => 'mail it');
  consume(members[2], 'mail');
  const id = await send('charge', input, 'ann');
  await run(shop().sendLater('reminder'));
  await clock.advance(2000);
  expect(id).toMatch(/^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  expect(runs).toMatchObject([
    { id, input, key: 'ann', attempt: 1 },
    { input },
    { input: 'reminder' },
  ]);
  expect(await ends()).toEqual([['done', input, 'mail it']]);
  const { last } = members[0].node.status();
  await clock.advance(20_000);
  expect(members[0].node.status().last - last).toBeLessThan(8);
});

test('consumers share the messages within their concurrency, in few entries', async () => {
  const { clock, consume, ends, members, run, shop, wait, workers } = await shopping();
  const most = [0, 0];
  for (const [at, process] of [members[0], workers[0]].entries()) {
    let running = 0;
    let batch: unknown;
    const handler = async () => {
      most[at] = Math.max(most[at], ++running);
      batch ??= wait(50).then(() => (batch = undefined));
      await batch;
      running--;
    };
    consume(process, 'charge', handler, { concurrency: 20 });
  }
  const { last } = members[0].node.status();
  await run(shop().sendMany(['charge', 400]));
  await clock.advance(1500);
  expect(most).toEqual([20, 20]);
  expect(new Set((await ends()).map(([, n]) => n)).size).toBe(400);
  expect(members[0].node.status().last - last).toBeLessThan(80);
});

test('many idle consumers do not each log a request for each message', async () => {
  const { clock, consume, members, runs, send } = await shopping();
  const handles = Array.from({ length: 20 }, (_, at) => consume(members[at % 3], 'mail'));
  const sendSome = async (count: number) => {
    for (let n = 0; n < count; n++) await send('mail', n).then(() => clock.advance(100));
  };
  await sendSome(3);
  const { last } = members[0].node.status();
  await sendSome(10);
  expect(members[0].node.status().last - last).toBeLessThan(60);
  for (const { stop } of handles.slice(0, -1)) void stop();
  await sendSome(1);
  expect(runs).toHaveLength(14);
});

test('delays double up to their limit, and then failed gets the last error', async () => {
  const policy = { attempts: 5, retryDelayMs: 400, maxRetryDelayMs: 1600 };
  const { clock, consume, ends, runs, said, send, workers } = await shopping(policy);
  consume(workers[0], 'charge', fail);
  const id = await send('charge', 1);
  await clock.advance(8000);
  expect(runs.map((each) => [each.id, each.attempt])).toEqual([1, 2, 3, 4, 5].map((n) => [id, n]));
  const delays = runs.slice(1).map(({ atMs }, at) => atMs - runs[at].atMs);
  for (const [at, most] of [400, 800, 1600, 1600].entries()) {
    expect(delays[at]).toBeGreaterThanOrEqual(0.75 * most - 1);
    expect(delays[at]).toBeLessThan(most + 50);
  }
  const error = { name: 'Error', message: 'no route', code: 'EHOST' };
  expect(await ends()).toEqual([['failed', 1, error]]);
  expect(said(/consumer of 'charge'.*has thrown.*Error EHOST/)).toHaveLength(1);
  expect(said(/no route/)).toEqual([]);
});

test('a FinalError fails at once, and a done that throws is logged', async () => {
  const { clock, consume, ends, members, runs, said, send } = await shopping();
  consume(members[0], 'charge', (n) => {
    if (n === 1) throw new FinalError('declined', { code: 402 });
    return 'throw';
  });
  await send('charge', 1, 'k');
  await send('charge', 2, 'k');
  await clock.advance(5000);
  expect(runs).toHaveLength(2);
  const error = { name: 'FinalError', message: 'declined', code: 402 };
  expect(await ends()).toEqual([['failed', 1, error]]);
  expect(said(/outbox.charge.done of the machine 'shop' threw.*done is broken/)).toHaveLength(3);
});

test('a key keeps its order through retries and names, and holds up no other', async () => {
  const { clock, consume, members, runs, send, workers } = await shopping({ retryDelayMs: 500 });
  await send('charge', 'first', 'k');
  await send('mail', 'second', 'k');
  await send('charge', 'third', 'k');
  await send('mail', 'other');
  consume(members[0], 'charge', (input, { attempt }) => input === 'first' && attempt < 2 && fail());
  await clock.advance(100);
  consume(workers[0], 'mail');
  await clock.advance(2000);
  expect(runs.map(({ input }) => input)).toEqual(['first', 'other', 'first', 'second', 'third']);
});

test('a dead message is reported, holds its key, and can be retried or dropped', async () => {
  const cluster = await shopping({ attempts: 1 });
  const { clock, consume, dead, members, run, runs, said, send, workers } = cluster;
  const reasons = () => members[2].node.metrics().health.reasons;
  consume(workers[0], 'mail', (input, { attempt }) => input !== 'behind' && attempt < 2 && fail());
  const ids = [await send('mail', new Map([[1, 2]]), 'k'), await send('mail', 'lone')];
  await send('mail', 'behind', 'k');
  await clock.advance(6000);
  expect(await dead()).toMatchObject([
    { id: ids[0], name: 'mail', key: 'k', input: new Map([[1, 2]]), attempts: 1 },
    { id: ids[1], error: { message: 'no route' } },
  ]);
  expect([reasons(), said(/dead letters 'mail'.*: 2/).length]).toEqual([['messages-stuck'], 1]);
  const { drop, retry } = workers[0].deadMessages('shop');
  const changes = [drop(ids[0]), drop(ids[0]), retry(ids[1]), retry('none')];
  expect(await run(Promise.all(changes))).toEqual([true, false, true, false]);
  await clock.advance(1000);
  expect(
    runs
      .slice(2)
      .map(({ input }) => input)
      .sort(),
  ).toEqual(['behind', 'lone']);
  expect([await dead(), reasons()]).toEqual([[], []]);
});

test('retryAll retries each once, over several pages, although they die again', async () => {
  const { clock, consume, dead, members, run, runs, shop } = await shopping({ attempts: 1 });
  consume(members[0], 'mail', fail, { concurrency: 1000 });
  await run(shop().sendMany(['mail', 2100]));
  await clock.advance(500);
  expect(await run(members[0].deadMessages('shop').retryAll())).toBe(2100);
  await clock.advance(500);
  expect(runs).toHaveLength(4200);
  expect((await dead()).map(({ input }) => input)).toEqual([...Array(2100).keys()]);
});

test('a handler outlasts its lease and an election, and runs once', async () => {
  const cluster = await shopping();
  const { clock, consume, ends, members, runs, send, wait, workers } = cluster;
  const handler = () => wait(20_000).then(() => 'late');
  consume(workers[0], 'charge', handler, { leaseMs: 5000 });
  await send('charge', 1);
  await clock.advance(1000);
  consume(members[2], 'charge', handler, { leaseMs: 5000 });
  await clock.advance(6000);
  await cluster.crash('a');
  await clock.advance(15_000);
  expect(runs.map(({ signal }) => signal.aborted)).toEqual([false]);
  expect(await ends()).toEqual([['done', 1, 'late']]);
});

test('a consumer that is cut off aborts first, and its late result is refused', async () => {
  const cluster = await shopping();
  const { clock, consume, ends, members, runs, send, wait, workers } = cluster;
  consume(workers[0], 'charge', () => wait(4000).then(() => 'stale'), { leaseMs: 2000 });
  await send('charge', 1);
  await clock.advance(100);
  cluster.isolate('w1');
  let wasAborted: boolean | undefined;
  consume(members[1], 'charge', () => {
    wasAborted = runs[0].signal.aborted;
    return wait(8000).then(() => 'fresh');
  });
  await clock.advance(4500);
  cluster.heal();
  await clock.advance(7000);
  expect([wasAborted, runs[0].signal.reason.code]).toEqual([true, 'ERR_LEASE_LOST']);
  expect(runs.map(({ attempt, id }) => [attempt, id])).toEqual([1, 2].map((n) => [n, runs[0].id]));
  expect(await ends()).toEqual([['done', 1, 'fresh']]);
});

test('a message that kills its consumers dies alone, and failed does not run', async () => {
  const cluster = await shopping({ attempts: 1 }, { size: 1 });
  const { clock, runs, wait, workers } = cluster;
  await cluster.run(cluster.shop(0).sendMany(['charge', 16]));
  const kills = () => runs.filter(({ input }) => input === 5).length;
  for (let round = 0; round < 11; round++) {
    cluster.consume(workers[0], 'charge', () => wait(200), { leaseMs: 500 });
    const untilMs = clock.now() + (round < 10 ? 61_000 : 1000);
    while (kills() === round && clock.now() < untilMs) await clock.advance(100);
    await cluster.crash('w1');
    await cluster.start('w1');
  }
  const ends = await cluster.run(cluster.shop(0).ends());
  expect([kills(), ends.map(([how]) => how)]).toEqual([10, Array(15).fill('done')]);
  const dead = await cluster.run(listOf(workers[0].deadMessages('shop').list()));
  expect(dead).toMatchObject([{ input: 5, attempts: 10, error: { code: 'ERR_TIMEOUT' } }]);
  expect(cluster.members[0].node.status().last).toBeLessThan(300);
});

test('a rolling release repeats no handler, and pending messages meet the new done', async () => {
  const cluster = await shopping();
  const { clock, consume, ends, members, run, runs, shop, wait } = cluster;
  const parts = shopParts();
  parts.outbox.charge.done = ({ ends }, { input }) => ends.push(['new', input]);
  const machines = { shop: defineMachine({ ...parts, previous: shopWith() } as Untyped) };
  const serve = (member) => consume(member, 'charge', () => wait(700), { concurrency: 3 });
  members.forEach(serve);
  await run(shop().sendMany(['charge', 120]));
  for (const id of 'abc') {
    await clock.advance(1000);
    await cluster.stop(id);
    serve(await cluster.start(id, { machines }));
  }
  await clock.advance(12_000);
  const all = await ends();
  expect([runs.length, new Set(all.map(([, n]) => n)).size, all.length]).toEqual([120, 120, 120]);
  expect([all[0][0], all[119][0]]).toEqual(['done', 'new']);
});

test('stop aborts a handler after graceMs, and another consumer goes on at once', async () => {
  const { clock, consume, ends, members, run, runs, send, workers } = await shopping({
    attempts: 1,
  });
  const { stop } = consume(workers[0], 'charge', never, { graceMs: 300 });
  await send('charge', 1);
  await clock.advance(100);
  consume(members[0], 'charge');
  await run(stop());
  await clock.advance(100);
  expect(runs[0].signal.reason.code).toBe('ERR_CLOSED');
  expect(await ends()).toEqual([['done', 1, 'ok']]);
});

test('closing ends without a majority, and says that a result is not logged', async () => {
  const cluster = await shopping();
  cluster.consume(cluster.workers[0], 'charge', () => cluster.wait(500), { leaseMs: 1000 });
  await cluster.send('charge', 1);
  await cluster.clock.advance(100);
  cluster.isolate('w1');
  await cluster.stop('w1');
  expect(cluster.said(/stops with 1 results that may not be logged/)).toHaveLength(1);
});

test('handlers that block one after another leave time to renew the lease', async () => {
  const { clock, consume, members, run, shop, workers } = await shopping({}, { size: 1 });
  const [now, wallMs] = [clock.now.bind(clock), clock.wallMs.bind(clock)];
  const entries = new Set();
  let blockedMs = 0;
  Object.assign(clock, { now: () => now() + blockedMs, wallMs: () => wallMs() + blockedMs });
  consume(workers[0], 'mail', () => {
    entries.add(members[0].node.status().last);
    blockedMs += 4000;
  });
  await run(shop(0).sendMany(['mail', 3]));
  await clock.advance(500);
  expect([blockedMs, entries.size]).toEqual([12_000, 3]);
});

test('a long lease does not make stop wait far beyond graceMs', async () => {
  const { clock, consume, isolate, run, shop, wait, workers } = await shopping({}, { size: 1 });
  const { stop } = consume(workers[0], 'charge', () => wait(500), { leaseMs: 1e5, graceMs: 1000 });
  await run(shop(0).send(['charge', 1]));
  await clock.advance(100);
  isolate('w1');
  await run(stop());
  expect(clock.now()).toBeLessThan(25_000);
});

test('results and errors over maxCommandBytes do not block the consumer of a worker', async () => {
  const node = { limits: { maxCommandBytes: 8192 } };
  const { clock, consume, dead, ends, run, shop, workers } = await shopping(
    { attempts: 1 },
    { node },
  );
  // A change set has the result, and also the row in which `done` stores it.
  const length = 3000;
  consume(workers[0], 'charge', (n) => {
    if (n === 1) throw new Error('€'.repeat(4000));
    return 'x'.repeat(n === 0 ? 100_000 : length);
  });
  await run(shop().sendMany(['charge', 5]));
  await clock.advance(3000);
  expect((await ends()).map(([how, n]) => `${how} ${n}`).sort()).toEqual([
    'done 2',
    'done 3',
    'done 4',
    'failed 1',
  ]);
  const error = { code: 'ERR_COMMAND_ENCODING', message: expect.stringMatching(/maxCommandBytes/) };
  expect(await dead()).toMatchObject([{ input: 0, attempts: 1, error }]);
});

test('an error that is returned, has no message, or cannot be read fails its attempt', async () => {
  const { clock, consume, dead, run, said, shop, workers } = await shopping({ attempts: 1 });
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const handlers = [
    () => Promise.reject('only text'),
    () => fail().catch((error) => error),
    () => Promise.reject(new AggregateError([new Error('no IPv4'), new Error('no IPv6')])),
    () => Promise.reject(proxy),
  ];
  consume(workers[0], 'mail', (n) => handlers[n]());
  await run(shop().sendMany(['mail', 4]));
  await clock.advance(100);
  expect((await dead()).map(({ error }) => error.message)).toEqual([
    'only text',
    'no route',
    'no IPv4, no IPv6',
    'the handler threw what cannot be read',
  ]);
  expect(said(/has thrown/)).toHaveLength(1);
  expect(said(/has thrown.*only text/)).toEqual([]);
});

test('pending messages whose name a release has removed are reported', async () => {
  const { clock, run, said, shop, start, stop } = await shopping({}, { size: 1 });
  await run(shop(0).send(['mail', 1]));
  await stop('a');
  const parts = { ...shopParts(), outbox: {} };
  const { node } = await start('a', { machines: { shop: defineMachine(parts) } });
  await clock.advance(6000);
  expect(node.metrics().health.reasons).toEqual(['messages-stuck']);
  expect(said(/messages 'mail' in the machine 'shop' are waiting.*: 1\./)).toHaveLength(1);
});

test('a handler that never ends, and messages that nobody consumes, give warnings', async () => {
  const { clock, consume, ends, members, said, send } = await shopping(
    { attempts: 1 },
    { size: 2 },
  );
  consume(members[0], 'charge', never, { concurrency: 1 });
  const id = await send('charge', 1);
  await send('mail', 2);
  await clock.advance(50_000);
  expect(said(/consume/)).toEqual([]);
  await clock.advance(17_000);
  expect(said(/consume/).sort()).toEqual([
    expect.stringContaining("nobody has consumed the messages 'mail' in the machine 'shop'"),
    expect.stringContaining(`has a handler for ${id} that has run for 6`),
  ]);
  await send('charge', 3);
  consume(members[1], 'charge', never, { timeoutMs: 200 });
  await clock.advance(500);
  expect(await ends()).toMatchObject([['failed', 3, { code: 'ERR_TIMEOUT' }]]);
});

test.each([
  ['a function', { run: () => 1 }, /result\.run/],
  ['too long', 'x'.repeat(300_000), /more than 524288 bytes/],
])('a result that is %s kills only a message whose done needs it', async (_, result, why) => {
  const { clock, consume, dead, ends, members, runs, send } = await shopping();
  for (const name of ['charge', 'mail']) {
    consume(members[0], name, () => result);
    await send(name, 1);
  }
  await clock.advance(3000);
  expect([runs.length, await ends()]).toEqual([2, []]);
  const error = { code: 'ERR_COMMAND_ENCODING', message: expect.stringMatching(why) };
  expect(await dead()).toMatchObject([{ name: 'charge', error }]);
});

test('many long inputs and results pass in portions', async () => {
  const { clock, consume, ends, runs, send, workers } = await shopping();
  // A change set also has the row in which `done` stores the input and the result.
  const [input, result] = [400_000, 90_000];
  for (let n = 0; n < 6; n++) await send('charge', `${n}`.repeat(input));
  consume(workers[0], 'charge', () => '€'.repeat(result));
  await clock.advance(500);
  expect(runs.map(({ attempt }) => attempt)).toEqual(Array(6).fill(1));
  await expect(ends()).resolves.toHaveLength(6);
});

test('bad input is refused by name, and the machine goes on', async () => {
  const { consume, members, run, send, shop } = await shopping();
  await expect(send('sms', 1)).rejects.toThrow(/shop.send: context.enqueue: name.*charge, mail/);
  await expect(send('mail', 1, 7)).rejects.toThrow(/context.enqueue: key/);
  await expect(run(shop().sendFunction())).rejects.toThrow(/input\.run is a function/);
  await expect(run(shop().sendLong())).rejects.toThrow(/'mail' takes more than 2 MiB/);
  expect(() => consume(members[0], 'sms')).toThrow(/consume: name.*sms.*charge/);
  expect(() => consume(members[0], 'mail', fail, { limit: 1 })).toThrow(/limit/);
  expect(() => members[0].deadMessages('shoe')).toThrow(/deadMessages: machine/);
  expect(await send('mail', 1)).toHaveLength(36);
  const { outbox, ...without } = shopParts();
  expect(() => defineMachine({ ...without, previous: shopWith() })).toThrow(
    /outbox.charge.*pending/,
  );
  expect(() => shopWith({ retryDelayMs: 9, maxRetryDelayMs: 8 })).toThrow(/maxRetryDelayMs/);
  expect(() => shopWith({ retries: 9 })).toThrow(/retries/);
});

test('messages and leases reach a member with a new disk through a snapshot', async () => {
  const cluster = await shopping({}, { replaceAfterMs: 1000 });
  const { clock, consume, members, run, runs, said, send, shop, wait, workers } = cluster;
  consume(workers[0], 'charge', () => wait(15_000), { concurrency: 2 });
  for (let n = 0; n < 4; n++) await send('charge', n, n % 2 ? 'k' : undefined);
  for (const member of members) await run(member.node.takeSnapshot());
  await cluster.crash('c');
  await run((await cluster.start('c', { emptyDisk: true })).ready());
  await clock.advance(32_000);
  expect(await run(shop(2).ends(undefined, { consistency: 'local' }))).toHaveLength(4);
  expect([runs.length, said(/differ/)]).toEqual([4, []]);
});

test('twin clusters and twin machines give other ids at the same entry', async () => {
  const ids = new Set();
  const Twice = defineMachine({
    state: () => ({}),
    commands: { id: (_, __, { enqueue }) => enqueue('mail') },
    outbox: { mail: {} },
  });
  for (const seed of [1, 2]) {
    const { members, run } = await testCluster({ machines: { x: Twice, y: Twice }, size: 1, seed });
    for (const each of Object.values(members[0].machines)) ids.add(await run(each.id()));
  }
  expect(ids.size).toBe(4);
});

test.each([
  [0.64, false],
  [0.66, true],
])('after %d of leaseMs without an entry, handlers are aborted: %s', async (share, isAborted) => {
  // The lease is so long that an election and a reconnection fit into the margin.
  const [leaseMs, reconnectMs] = [100_000, 10_000];
  const { clock, consume, heal, isolate, processOf, run, runs, shop } = await shopping();
  const options = { leaseMs, concurrency: 1, graceMs: 0 };
  for (const id of CALLERS) consume(processOf(id), 'charge', never, options);
  await run(shop().sendMany(['charge', 3]));
  // The worst moment is just before a renewal.
  await clock.advance(0.249 * leaseMs);
  for (const id of 'abc') isolate(id);
  await clock.advance(share * leaseMs - reconnectMs);
  if (!isAborted) heal();
  await clock.advance(reconnectMs + (isAborted ? 0 : 0.03 * leaseMs));
  expect(runs.map(({ signal }) => signal.aborted)).toEqual(Array(3).fill(isAborted));
});

test.each(['crash', 'isolate'])(
  'an election just before a renewal repeats no handler on a follower or a worker (%s)',
  async (how) => {
    const cluster = await shopping();
    const { clock, consume, ends, processOf, run, runs, shop, wait } = cluster;
    for (const id of ['b', 'c', 'w1'])
      consume(processOf(id), 'charge', () => wait(12_000), { concurrency: 1 });
    await run(shop().sendMany(['charge', 3]));
    await clock.advance(2490);
    await cluster[how]('a');
    await clock.advance(11_000);
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([false, false, false]);
    expect(await ends()).toHaveLength(3);
  },
);

test.each(CALLERS)('while %s is cut off, its messages go to another consumer', async (id) => {
  const { clock, consume, ends, heal, isolate, processOf, run, runs, shop, wait } =
    await shopping();
  // One handler returns before the lease ends, but its result cannot be logged.
  const options = { leaseMs: 4000, graceMs: 0 };
  consume(processOf(id), 'charge', (n) => wait(n === 0 ? 500 : 12_000), options);
  await run(shop().sendMany(['charge', 2]));
  await clock.advance(100);
  isolate(id);
  consume(processOf('c'), 'charge', (n) => runs[n].signal.aborted);
  await clock.advance(11_000);
  heal();
  await clock.advance(5000);
  expect((await ends()).sort()).toEqual([
    ['done', 0, false],
    ['done', 1, true],
  ]);
});

test('messages with one key never overlap, on any consumer, while the leader is lost', async () => {
  const { clock, consume, ends, heal, isolate, processOf, runs, send, wait } = await shopping();
  const overlaps = [];
  let running: Untyped;
  const handler = async (n, { signal }) => {
    if (running?.aborted === false) overlaps.push(n);
    running = signal;
    await wait(300);
    if (running === signal) running = undefined;
  };
  const all = [...Array(12).keys()];
  for (const n of all) await send('charge', n, 'ann');
  for (const id of CALLERS) consume(processOf(id), 'charge', handler);
  await clock.advance(1000);
  isolate('a');
  await clock.advance(15_000);
  heal();
  await clock.advance(10_000);
  const inputs = runs.map(({ input }) => input);
  expect([overlaps, inputs]).toEqual([[], inputs.toSorted((one, other) => one - other)]);
  expect((await ends()).map(([how, n]) => [how, n])).toEqual(all.map((n) => ['done', n]));
});

test('the same message has another ID in each machine and in each cluster', async () => {
  const Twice = defineMachine({
    state: () => ({}),
    outbox: { mail: {} },
    commands: { send: (_, __, { enqueue }) => enqueue('mail', 1) },
  });
  const ids = [];
  // Each cluster logs the same command at the same index and time.
  for (const [name, seed] of [
    ['x', 1],
    ['y', 1],
    ['x', 2],
  ]) {
    const { members, run } = await testCluster({ machines: { [name]: Twice }, size: 1, seed });
    ids.push(await run(members[0].machines[name].send()));
  }
  expect(new Set(ids).size).toBe(3);
});
