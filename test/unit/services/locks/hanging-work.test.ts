// Work that never ends: maxHoldMs, and eviction by an operator.
import { once } from 'node:events';
import { KvMachine } from 'coxswain/kv';
import { type HeldLock, Locks } from 'coxswain/services';
import { expect, test, vi } from 'vitest';
import { Deferred } from '../../../support/node/deferred.ts';
import { LeaseWorld } from '../../../support/services/lease-world.ts';

async function hanging(options = {}) {
  const world = await LeaseWorld.create();
  const [one, other] = [world.process(), world.process()];
  const [begun, end] = [new Deferred<HeldLock>(), new Deferred<void>()];
  const work = (held: HeldLock) => {
    begun.resolve(held);
    return end.promise;
  };
  const result = one.locks.run('lock', work, options).catch((error: unknown) => error);
  const held = await begun.promise;
  const next = vi.fn(() => held.remainingMs());
  void other.locks.run('lock', next);
  const advance = async (ms: number) => {
    await world.clock.advance(ms);
    world.tick();
    await world.clock.settle();
  };
  return { advance, end, held, next, other, result };
}

test('after maxHoldMs the holder is signalled, and the next one waits out its lease', async () => {
  const { advance, end, held, next, result } = await hanging({ maxHoldMs: 20_000 });
  await advance(19_999);
  expect(held.signal.aborted).toBe(false);
  await advance(1);
  expect(held.signal.reason).toMatchObject({ code: 'ERR_LEASE_LOST' });
  await advance(5000);
  expect(next).not.toHaveBeenCalled();
  await advance(4000);
  expect(next).toHaveReturnedWith(0);
  end.resolve();
  expect(await result).toMatchObject({ message: expect.stringMatching(/maxHoldMs, 20000 ms/) });
});

test('work that stops after maxHoldMs releases its lock at once', async () => {
  const { advance, end, next } = await hanging({ maxHoldMs: 1000 });
  await advance(1000);
  end.resolve();
  await advance(0);
  expect(next).toHaveBeenCalled();
});

test('an evicted holder is signalled at its next renewal, and never shares the lock', async () => {
  const { advance, held, next, other } = await hanging();
  await advance(60_000);
  expect(await other.locks.evict('lock', { token: held.token + 1 })).toEqual([]);
  expect(await other.locks.evict('lock')).toEqual([held.token]);
  expect(await other.locks.holders('lock')).toEqual([{ token: held.token, isEvicted: true }]);
  await advance(3000);
  expect([held.signal.aborted, next.mock.calls]).toEqual([true, []]);
  await advance(6000);
  expect(next).toHaveReturnedWith(0);
});

test('the maxHoldMs of Locks limits acquire and once, but not lead', async () => {
  const world = await LeaseWorld.create();
  const { clock, proposer } = world.process();
  const locks = new Locks({ proposer, grants: world.machine.machine, clock, maxHoldMs: 1000 });
  const signals = [(await locks.acquire('lock')).signal];
  const work = ({ signal }: HeldLock) => new Promise<void>(() => signals.push(signal));
  void locks.once('job', work);
  await world.clock.settle();
  void locks.lead('role', work);
  await world.clock.advance(5000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
});

test('a job that returns when it is signalled to stop is done by the next process', async () => {
  const world = await LeaseWorld.create();
  const stopping = ({ signal }: HeldLock) => once(signal, 'abort');
  const first = world.process().locks.once('job', stopping, { maxHoldMs: 1000 });
  const failure = first.catch((error: unknown) => error);
  const second = world.process().locks.once('job', () => undefined);
  await world.clock.advance(1000);
  expect([await failure, await second]).toMatchObject([{ code: 'ERR_LEASE_LOST' }, { ran: true }]);
});

test('a job that knows nothing of its signal is recorded if it ends within its lease', async () => {
  const world = await LeaseWorld.create();
  const slow = () => new Promise<void>((resolve) => world.clock.after(2000, resolve));
  const runs = [1, 2].map(() => world.process().locks.once('job', slow, { maxHoldMs: 1000 }));
  await world.clock.advance(2000);
  expect(await Promise.all(runs)).toEqual([{ ran: true }, { ran: false }]);
});

test('at maxLeases a burst of calls gets through, and a call without hope names it', async () => {
  const world = new LeaseWorld(await KvMachine.create({ maxLeases: 2 }));
  const { locks } = world.process();
  const work = () => new Promise<void>((resolve) => world.clock.after(500, resolve));
  const burst = Promise.all(Array.from({ length: 20 }, (_, at) => locks.run(`lock ${at}`, work)));
  await world.clock.advance(30_000);
  expect(await burst).toHaveLength(20);
  await locks.acquire(['a', 'b']);
  const errors = [{}, { waitMs: 0 }, { waitMs: 1000 }].map((options) => {
    return locks
      .acquire('c', options)
      .catch(({ code, message }) => [code, /maxLeases/.test(message)]);
  });
  await world.clock.advance(6000);
  const full = ['ERR_QUEUE_FULL', true];
  expect(await Promise.all(errors)).toEqual([full, full, ['ERR_TIMEOUT', true]]);
});
