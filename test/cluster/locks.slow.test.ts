// The guarantees in docs/guide/locks.md, with the default TTL, on whole members and workers.
import { once } from 'node:events';
import { KvMachine } from 'coxswain/kv';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';

const TTL_MS = 10_000;
const untilTold = ({ signal }) => once(signal, 'abort');
const codeOf = (call) => call.then(String, ({ code }) => code);

describe.each(CALLERS)('the process %s', (id) => {
  test('is signalled before its lock moves, and its late write is refused', async () => {
    const { clock, heal, isolate, processOf, run } = await testCluster();
    const write = (by, { condition }) => processOf(by).keys('n').set('k', by, { condition });
    const held = await run(processOf(id).locks.acquire('lock'));
    const next = processOf('c').locks.acquire('lock');
    isolate(id);
    const belief = await run(next.then(() => [held.signal.aborted, held.remainingMs()]));
    expect(belief).toEqual([true, 0]);
    await run(write('c', await next));
    heal();
    await clock.advance(500);
    expect(await run(codeOf(write(id, held)))).toBe('ERR_CONDITION');
    expect(await run(processOf('c').keys('n').get('k'))).toMatchObject({ content: 'c' });
  });

  test('leaves a queue although it is cut off when it gives up', async () => {
    const { clock, heal, isolate, processOf, run } = await testCluster({ lockTtlMs: 60_000 });
    const { locks } = processOf('c');
    const held = await run(locks.acquire('lock'));
    const stop = new AbortController();
    const waiting = codeOf(processOf(id).locks.acquire('lock', { signal: stop.signal }));
    await clock.advance(100);
    isolate(id);
    stop.abort();
    expect(await run(waiting)).toBe('ERR_ABORTED');
    await clock.advance(3000);
    await run(held.release());
    expect(await run(locks.holders('lock'))).toHaveLength(1);
    heal();
    await clock.advance(6000);
    expect(await run(locks.holders('lock'))).toEqual([]);
  });

  test('releases its locks when it closes, and ends its waiting calls', async () => {
    const { clock, processOf, run, stop } = await testCluster();
    const [own, others] = [processOf(id).locks, processOf('c').locks];
    const taken = await run(others.acquire('taken'));
    const calls = [own.run('held', untilTold), own.acquire('taken')].map(codeOf);
    await clock.advance(100);
    await stop(id);
    expect(await Promise.all(calls)).toEqual(['ERR_LEASE_LOST', 'ERR_CLOSED']);
    await run(taken.release());
    for (const name of ['held', 'taken']) expect(await run(others.holders(name))).toEqual([]);
  });
});

test.each(['b', 'w1'])('a crashed %s loses its lock and its place after ttlMs', async (id) => {
  const { clock, crash, processOf, run } = await testCluster();
  const { locks } = processOf('c');
  const taken = await run(locks.acquire('taken'));
  for (const name of ['free', 'taken']) codeOf(processOf(id).locks.acquire(name));
  await clock.advance(50);
  await crash(id);
  await run(taken.release());
  const next = vi.fn();
  for (const name of ['free', 'taken']) void locks.run(name, next);
  await clock.advance(TTL_MS - 200);
  expect(next).not.toHaveBeenCalled();
  await clock.advance(300);
  expect(next).toHaveBeenCalledTimes(2);
});

test('a crashed leader loses its lock after twice ttlMs at the latest', async () => {
  const { clock, crash, processOf, run } = await testCluster();
  const holders = () => run(processOf('c').locks.holders('lock'));
  await run(processOf('a').locks.acquire('lock'));
  await crash('a');
  // The first entry of the keys under the new leader extends the lease. Here that is its own tick.
  await clock.advance(2 * TTL_MS - 200);
  expect(await holders()).toHaveLength(1);
  await clock.advance(500);
  expect(await holders()).toEqual([]);
});

test('waiters on all kinds of process are served in their order, across an election', async () => {
  const { clock, members, processOf, run } = await testCluster();
  const held = await run(processOf('c').locks.acquire('lock'));
  const [order, served, calls] = [['w1', 'b', 'a', 'w1', 'a', 'b'], [], []];
  for (const id of order) {
    calls.push(processOf(id).locks.run('lock', () => served.push(id)));
    await clock.advance(10);
  }
  await run(members[0].node.transferLeadership('b'));
  await clock.advance(TTL_MS + 1000);
  await run(Promise.all([held.release(), ...calls]));
  expect(served).toEqual(order);
});

test('run, lead and once wait for a leader for longer than any request', async () => {
  const { clock, heal, isolate, processOf, run } = await testCluster();
  const work = vi.fn();
  for (const id of 'abc') isolate(id);
  const calls = CALLERS.flatMap((id) =>
    ['run', 'lead', 'once'].map((call) => processOf(id).locks[call](`${call} ${id}`, work)),
  );
  await clock.advance(25_000);
  expect(work).not.toHaveBeenCalled();
  heal();
  await run(Promise.all(calls));
  expect(work).toHaveBeenCalledTimes(9);
});

test.each([
  ['a', 10_000],
  ['b', 10_000],
  ['w1', 1000],
])('a closing %s waits %i ms for work to release its lock', async (id, graceMs) => {
  const { clock, processOf, run, stop } = await testCluster({ lockTtlMs: 60_000 });
  const workFor = (ms) => () => new Promise((resolve) => clock.after(ms, resolve));
  const isHeld = async (name) => (await run(processOf('c').locks.holders(name))).length > 0;
  codeOf(processOf(id).locks.run('quick', workFor(graceMs - 100)));
  codeOf(processOf(id).locks.run('slow', workFor(graceMs + 1500)));
  await clock.advance(50);
  await stop(id);
  await clock.advance(2000);
  expect([await isHeld('quick'), await isHeld('slow')]).toEqual([false, true]);
});

test('each waiter gets the lock without a timer, and with a larger token', async () => {
  const { clock, members, processOf, run } = await testCluster();
  const tokens = [];
  let held = await run(processOf('c').locks.acquire('lock'));
  for (const id of [...CALLERS, ...CALLERS]) {
    tokens.push(held.token);
    const next = processOf(id).locks.acquire('lock');
    if (tokens.length === 4) await run(members[0].node.transferLeadership('b'));
    await clock.advance(1234);
    const freedMs = clock.now();
    [held] = await run(Promise.all([next, held.release()]));
    expect(clock.now() - freedMs).toBeLessThan(10);
    expect(held.token).toBeGreaterThan(Math.max(...tokens));
  }
});

test.each(CALLERS)('a waiter on %s logs only the renewals of its lease', async (id) => {
  const { clock, processOf, run } = await testCluster();
  await run(processOf('c').locks.acquire('lock'));
  codeOf(processOf(id).locks.acquire('lock'));
  await clock.advance(100);
  const apply = vi.spyOn(KvMachine.prototype, 'apply');
  onTestFinished(() => apply.mockRestore());
  await clock.advance(2 * TTL_MS);
  expect(new Set(apply.mock.calls.map(([{ type }]) => type))).toEqual(new Set(['renew']));
});
