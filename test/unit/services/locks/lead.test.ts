import { KvClient } from 'coxswain/kv';
import type { HeldLock } from 'coxswain/services';
import { expect, test, vi } from 'vitest';
import { Deferred } from '../../../support/node/deferred.ts';
import { type LeaseProcess, LeaseWorld } from '../../../support/services/lease-world.ts';

const publish = { namespace: 'n', key: 'leader' };

async function pair() {
  const world = await LeaseWorld.create();
  const [one, other] = [world.process(), world.process()];
  const kv = new KvClient<{ about: string }>({ proposer: one.proposer, namespace: 'n' });
  const leader = async () => (await kv.get('leader'))?.content?.about;
  return { world, clock: world.clock, one, other, leader };
}

/** Leads until it is told to stop. */
function leads({ locks }: LeaseProcess, about: string, signal?: AbortSignal) {
  const reigns: HeldLock[] = [];
  const work = vi.fn(async (held: HeldLock) => {
    reigns.push(held);
    await new Promise<void>((resolve) => {
      held.signal.addEventListener('abort', () => resolve(), { once: true });
    });
  });
  const end = locks.lead('role', work, { about, publish, signal }).catch((error: unknown) => error);
  return { end, reigns };
}

test('one process leads until it is cut off or stops, and a key says which', async () => {
  const { clock, leader, one, other, world } = await pair();
  const first = leads(one, 'one');
  const stop = new AbortController();
  const second = leads(other, 'other', stop.signal);
  await clock.advance(30_000);
  expect([first.reigns.length, second.reigns.length, await leader()]).toEqual([1, 0, 'one']);

  one.way = 'refused';
  await clock.advance(10_000);
  world.tick();
  await clock.advance(10_000);
  one.way = 'open';
  await clock.advance(10_000);
  expect([first.reigns.length, second.reigns.length, await leader()]).toEqual([1, 1, 'other']);
  expect(first.reigns[0]?.signal.reason).toMatchObject({ code: 'ERR_LEASE_LOST' });

  stop.abort('shutdown');
  expect(await second.end).toMatchObject({ code: 'ERR_ABORTED', cause: 'shutdown' });
  await clock.advance(10);
  expect([first.reigns.length, second.reigns.length, await leader()]).toEqual([2, 1, 'one']);
});

test('a lost leadership is not acquired again while its work still runs', async () => {
  const { clock, one, world } = await pair();
  const going = new Deferred<void>();
  const work = vi.fn(() => going.promise);
  void one.locks.lead('role', work);
  await clock.settle();
  one.way = 'refused';
  await clock.advance(10_000);
  one.way = 'open';
  await clock.advance(60_000);
  expect(work).toHaveBeenCalledTimes(1);
  expect(world.line('role')).toEqual([0, 0]);
  going.resolve();
  await clock.advance(100);
  expect(work).toHaveBeenCalledTimes(2);
});

test('lead settles like the first work that ended while the lock was held', async () => {
  const { one, world } = await pair();
  await one.locks.lead('role', async () => undefined);
  const failed = one.locks.lead('role', async () => {
    throw new Error('no disk');
  });
  await expect(failed).rejects.toThrow('no disk');
  expect(world.line('role')).toEqual([0, 0]);
});
