import { proposeWrites } from 'coxswain/kv';
import { Locks } from 'coxswain/services';
import { expect, test, vi } from 'vitest';
import { LeaseWorld } from '../../../support/services/lease-world.ts';

const lost = expect.objectContaining({ code: 'ERR_LEASE_LOST' });
const write = { namespace: 'n', key: 'k', content: Buffer.from('x') };

async function pair() {
  const world = await LeaseWorld.create();
  return { world, clock: world.clock, one: world.process(), other: world.process() };
}

test('a lock costs one command to take, and one to release', async () => {
  const { one } = await pair();
  const held = await one.locks.acquire('job');
  await held.release();
  await held.release();
  expect(one.sent).toEqual(['acquire', 'revoke']);
});

test('the next one gets a lock as soon as it is released, in the order of the calls', async () => {
  const { clock, one, other, world } = await pair();
  const order: number[] = [];
  const tokens: number[] = [];
  const all = [one, other, one, other, one].map((each, at) =>
    each.locks.run('job', async ({ token }) => {
      order.push(at);
      tokens.push(token);
      expect(world.line('job')[0]).toBe(1);
      await new Promise<void>((resolve) => void clock.after(100, resolve));
    }),
  );
  await clock.advance(500);
  await Promise.all(all);
  expect(order).toEqual([0, 1, 2, 3, 4]);
  expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  expect(clock.pendingTimers).toBe(0);
});

test('holders and waiters keep their places for longer than any lease', async () => {
  const { clock, one, other, world } = await pair();
  const held = await one.locks.acquire('job');
  const next = other.locks.acquire('job');
  await clock.advance(60_000);
  expect(world.line('job')).toEqual([1, 1]);
  expect(held.signal.aborted).toBe(false);
  await held.release();
  expect((await next).token).toBeGreaterThan(held.token);
});

test('a holder whose event loop was blocked is signalled before it writes', async () => {
  const { clock, one, other } = await pair();
  const held = await one.locks.acquire('job');
  const next = other.locks.acquire('job');
  await clock.advance(1000);
  one.clock.block();
  await clock.advance(12_000);
  const { condition } = await next;
  // Timers are late, so the signal knows nothing.
  expect([held.signal.aborted, held.remainingMs()]).toEqual([false, 0]);
  const late = proposeWrites(one.proposer, { writes: [write], conditions: [held.condition] });
  await expect(late).rejects.toMatchObject({ code: 'ERR_CONDITION', outcome: 'not-applied' });
  await proposeWrites(other.proposer, { writes: [write], conditions: [condition] });
  one.clock.goOn();
  await clock.settle();
  expect(held.signal.reason).toEqual(lost);
});

test('run rejects if the lock was lost before the work ended', async () => {
  const { clock, one } = await pair();
  const run = one.locks.run('job', async () => {
    one.way = 'silent';
    await new Promise<void>((resolve) => void clock.after(8000, resolve));
    one.way = 'open';
    return 'done';
  });
  const result = run.catch((error: unknown) => error);
  await clock.advance(8000);
  expect(await result).toEqual(lost);
});

test('waitMs ends the wait, and removes the claim from the queue', async () => {
  const { clock, one, other, world } = await pair();
  const held = await one.locks.acquire('job');
  const refused = { code: 'ERR_LOCK_HELD', outcome: 'not-applied', retryable: true };
  await expect(other.locks.acquire('job', { waitMs: 0 })).rejects.toMatchObject(refused);
  const late = other.locks.acquire('job', { waitMs: 500 }).catch((error: unknown) => error);
  await clock.advance(499);
  expect(world.line('job')).toEqual([1, 1]);
  await clock.advance(1);
  expect(await late).toMatchObject(refused);
  expect(world.line('job')).toEqual([1, 0]);
  await held.release();
  expect(clock.pendingTimers).toBe(0);
});

test('a caller that gives up leaves the queue, and is never granted the lock', async () => {
  const { clock, one, other, world } = await pair();
  const held = await one.locks.acquire('job');
  const controller = new AbortController();
  const { signal } = controller;
  const given = other.locks.acquire('job', { signal }).catch((error: unknown) => error);
  await clock.settle();
  // It cannot say so at first.
  other.way = 'refused';
  controller.abort('shutdown');
  expect(await given).toMatchObject({ code: 'ERR_ABORTED', cause: 'shutdown' });
  await held.release();
  expect(world.line('job')).toEqual([1, 0]);
  other.way = 'open';
  await clock.advance(1000);
  expect(world.line('job')).toEqual([0, 0]);
  await expect(other.locks.acquire('job', { signal })).rejects.toMatchObject({ retryable: true });
});

test('a claim whose response was lost does not block other callers', async () => {
  const { clock, one, other, world } = await pair();
  const { propose } = one.proposer;
  const answerLost = vi.fn(async (...command: Parameters<typeof propose>) => {
    await propose(...command);
    throw new Error('the connection was closed');
  });
  const unreachable = async () => Promise.reject(new Error('cannot be reached'));
  const claims = vi
    .fn(propose)
    .mockImplementationOnce(answerLost)
    .mockImplementationOnce(unreachable);
  const grants = world.machine.machine;
  const locks = new Locks({ proposer: { ...one.proposer, propose: claims }, grants, clock });
  await expect(locks.acquire('job', { waitMs: 0 })).rejects.toThrow('the connection was closed');
  expect(world.line('job')).toEqual([1, 0]);
  const next = other.locks.acquire('job');
  await clock.advance(100);
  expect((await next).token).toBeGreaterThan(0);
});

test('a lock whose first response was lost is the same lock at the second try', async () => {
  const { clock, one, world } = await pair();
  const { propose } = one.proposer;
  const once = vi.fn(propose).mockImplementationOnce(async (...command) => {
    await propose(...command);
    throw new Error('the connection was closed');
  });
  const grants = world.machine.machine;
  const locks = new Locks({ proposer: { ...one.proposer, propose: once }, grants, clock });
  const held = locks.acquire('job');
  await clock.advance(100);
  await (await held).release();
  expect(world.line('job')).toEqual([0, 0]);
});

test('a waiter that was cut off for too long joins the line again', async () => {
  const { clock, one, other, world } = await pair();
  const held = await one.locks.acquire('job');
  const next = other.locks.acquire('job');
  await clock.settle();
  other.way = 'refused';
  await clock.advance(10_000);
  expect(world.line('job')).toEqual([1, 0]);
  other.way = 'open';
  await clock.advance(3000);
  expect(world.line('job')).toEqual([1, 1]);
  await held.release();
  expect((await next).remainingMs()).toBeGreaterThan(0);
});

test('a lock whose lease may have ended on the way is released, and acquired again', async () => {
  const { clock, one, other, world } = await pair();
  const held = await one.locks.acquire('job');
  const next = other.locks.acquire('job');
  await clock.advance(100);
  other.clock.block();
  await clock.advance(8000);
  await held.release();
  const late = await next;
  expect(late.remainingMs()).toBeCloseTo(9000 * 0.79);
  expect(other.sent).toEqual(['acquire', 'revoke', 'acquire']);
  expect(world.line('job')).toEqual([1, 0]);
});

test('a free lock is acquired again if its grant arrives too late', async () => {
  const { clock, one } = await pair();
  const { propose } = one.proposer;
  vi.spyOn(one.proposer, 'propose').mockImplementationOnce(async (command, wait) => {
    const response = await propose(command, wait);
    one.clock.block();
    await clock.advance(8000);
    return response;
  });
  const held = await one.locks.acquire('job');
  expect(held.remainingMs()).toBeGreaterThan(0);
  expect(one.sent).toEqual(['acquire', 'revoke', 'acquire']);
});

test('a semaphore lets as many in as its limit says, and refuses another limit', async () => {
  const { one, other, world } = await pair();
  const held = [
    await one.locks.acquire('pool', { limit: 2, about: 'one' }),
    await other.locks.acquire('pool', { limit: 2 }),
  ];
  await expect(one.locks.acquire('pool', { limit: 2, waitMs: 0 })).rejects.toMatchObject({
    code: 'ERR_LOCK_HELD',
  });
  await expect(one.locks.acquire('pool', { limit: 3 })).rejects.toThrow(/in use with limit 2/);
  expect(await one.locks.holders('pool')).toEqual([
    { token: held[0]?.token, about: 'one' },
    { token: held[1]?.token },
  ]);
  for (const each of held) await each.release();
  expect(world.line('pool')).toEqual([0, 0]);
  expect(await one.locks.holders('pool')).toEqual([]);
});

test('wrong options of locks are named', async () => {
  const { one, world } = await pair();
  const { proposer } = one;
  const grants = world.machine.machine;
  expect(() => new Locks({ proposer } as never)).toThrow(/Locks: grants is undefined/);
  expect(() => new Locks({ proposer, grants, ttlMs: 1 })).toThrow(/Locks: ttlMs is 1/);
  await expect(one.locks.acquire('')).rejects.toThrow(/acquire: name is ""/);
  const misspelt = one.locks.acquire('job', { wait: 5 } as object);
  await expect(misspelt).rejects.toThrow(/no option 'wait'/);
  await expect(one.locks.run('job', 5 as never)).rejects.toThrow(/run: work is 5/);
});
