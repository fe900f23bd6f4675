// Several locks in one call, and locks within the work of locks.
import { CoxswainError } from 'coxswain';
import { proposeWrites } from 'coxswain/kv';
import { type HeldLock, Locks } from 'coxswain/services';
import { expect, test, vi } from 'vitest';
import { Deferred } from '../../../support/node/deferred.ts';
import { LeaseWorld } from '../../../support/services/lease-world.ts';

const reentrant = { reentrant: true };

test('calls that name locks in any order all end, and never overlap', async () => {
  const world = await LeaseWorld.create();
  const busy = new Set<string>();
  const calls = ['ab', 'ba', 'cb', 'ac', 'cba', 'aab'].map((names) => {
    return world.process().locks.run([...names], async (held) => {
      expect(held.names.filter((name) => busy.has(name))).toEqual([]);
      for (const name of names) busy.add(name);
      await new Promise<void>((resolve) => world.clock.after(100, resolve));
      for (const name of names) busy.delete(name);
      return held.names.join('');
    });
  });
  await world.clock.advance(1000);
  expect(await Promise.all(calls)).toEqual(['ab', 'ab', 'bc', 'ac', 'abc', 'ab']);
});

test('a call that does not get its last lock in time keeps none', async () => {
  const world = await LeaseWorld.create();
  const { locks } = world.process();
  await locks.acquire('b');
  for (const waitMs of [0, 500]) {
    const failure = locks.acquire(['b', 'a'], { waitMs }).catch((error: unknown) => error);
    await world.clock.advance(500);
    expect(await failure).toMatchObject({ code: 'ERR_LOCK_HELD', message: /'b'/ });
    expect([...world.line('a'), ...world.line('b')]).toEqual([0, 0, 1, 0]);
  }
});

test('a lock that is lost while the call waits for another one is taken again', async () => {
  const world = await LeaseWorld.create();
  const { locks } = world.process();
  const blocker = await locks.acquire('b');
  const call = locks.acquire(['a', 'b']);
  await world.clock.settle();
  const [evicted = 0] = await locks.evict('a');
  await world.clock.advance(4000);
  await blocker.release();
  const { conditions } = await call;
  expect(conditions[0]?.token).toBeGreaterThan(evicted);
});

test('several locks are lost together, and their conditions fence each of them', async () => {
  const world = await LeaseWorld.create();
  const { locks, proposer } = world.process();
  const { conditions, remainingMs, signal, token } = await locks.acquire(['a', 'b']);
  const writes = [{ namespace: 'n', key: 'k', content: Buffer.from('1') }];
  await proposeWrites(proposer, { writes, conditions });
  await locks.evict('a');
  await world.clock.advance(10_000);
  expect([signal.aborted, remainingMs()]).toEqual([true, 0]);
  const write = proposeWrites(proposer, { writes, conditions });
  await expect(write).rejects.toThrow("'a' is no longer held");
  expect((await locks.acquire('a')).token).toBeGreaterThan(token);
});

test.each([[[]], [['a', '']], [['a', 5]], [new Array(2)]])(
  'the names %j are refused',
  async (names) => {
    const { locks } = (await LeaseWorld.create()).process();
    await expect(locks.acquire(names as string[])).rejects.toThrow(/^acquire: name is /);
  },
);

test('a call within the work of its own lock waits, with a warning', async () => {
  const world = await LeaseWorld.create();
  const { locks, warnings } = world.process();
  const inner = vi.fn();
  const outer = locks.run('lock', async () => {
    await locks.run('another', () => undefined);
    await locks.run('lock', inner, { waitMs: 1000 });
  });
  const failure = outer.catch((error: unknown) => error);
  await world.clock.advance(1000);
  expect([await failure, inner.mock.calls]).toMatchObject([{ code: 'ERR_LOCK_HELD' }, []]);
  expect(warnings).toEqual([expect.stringMatching(/'lock' was requested within.*reentrant/)]);
});

test('a reentrant call runs under the same token, also through other Locks', async () => {
  const world = await LeaseWorld.create();
  const { clock, locks, proposer, sent } = world.process();
  const others = new Locks({ proposer, grants: world.machine.machine, clock });
  const tokenOf = ({ token }: HeldLock) => token;
  await locks.run('lock', async ({ remainingMs, token }) => {
    expect(await others.run('lock', tokenOf, reentrant)).toBe(token);
    const both = await locks.acquire(['lock', 'more'], reentrant);
    expect(both.conditions).toContainEqual({ lock: 'lock', token });
    await both.release();
    expect([remainingMs() > 0, world.line('lock')]).toEqual([true, [1, 0]]);
  });
  expect(sent).toEqual(['acquire', 'acquire', 'revoke', 'revoke']);
});

test('reentrant calls that only run beside the work of a lock wait for it', async () => {
  const world = await LeaseWorld.create();
  const { locks, warnings } = world.process();
  const end = new Deferred<void>();
  void locks.run('lock', () => end.promise, reentrant);
  await world.clock.settle();
  const beside = vi.fn();
  const call = locks.run('lock', beside, reentrant);
  await world.clock.settle();
  expect([beside.mock.calls, warnings]).toEqual([[], []]);
  end.resolve();
  await call;
});

test('a reentrant call keeps the lock after the outer work, and a later one takes it', async () => {
  const world = await LeaseWorld.create();
  const { locks } = world.process();
  const [end, late] = [new Deferred<void>(), new Deferred<void>()];
  const { inner, later, token } = await locks.run('lock', async (held) => {
    const inner = locks.run('lock', () => end.promise, reentrant);
    const later = late.promise.then(() => locks.run('lock', (own) => own.token, reentrant));
    return { inner, later, token: held.token };
  });
  expect(world.line('lock')).toEqual([1, 0]);
  end.resolve();
  await inner;
  expect(world.line('lock')).toEqual([0, 0]);
  late.resolve();
  expect(await later).toBeGreaterThan(token);
});

test('a reentrant call does not begin under a lock that was lost', async () => {
  const world = await LeaseWorld.create();
  const { locks } = world.process();
  const inner = vi.fn();
  const work = async () => {
    await new Promise<void>((resolve) => world.clock.after(200, resolve));
    await locks.run('lock', inner, reentrant);
  };
  const failure = locks.run('lock', work, { maxHoldMs: 100 }).catch((error: unknown) => error);
  await world.clock.advance(200);
  expect([await failure, inner.mock.calls]).toMatchObject([{ code: 'ERR_LEASE_LOST' }, []]);
  expect(world.line('lock')).toEqual([0, 0]);
});

test('an error names the id that is no text, and a forgotten await', async () => {
  const { locks } = (await LeaseWorld.create()).process();
  await expect(locks.run(['a', 7], () => 0)).rejects.toThrow('run: name is 7;');
  await expect(locks.run('a', Promise.resolve())).rejects.toThrow('run: work is a promise;');
});

test('a process that may no longer renew one lock keeps its other locks', async () => {
  const world = await LeaseWorld.create();
  const { locks, proposer } = world.process();
  const [kept, closed] = [await locks.acquire('dev/a'), await locks.acquire('prod/a')];
  const { propose } = proposer;
  vi.spyOn(proposer, 'propose').mockImplementation(async (command, wait) => {
    const leases = 'leases' in command ? command.leases : [Reflect.get(command, 'lease')];
    if (leases.includes(closed.lease)) throw new CoxswainError('ERR_ACCESS_DENIED', 'closed');
    return propose(command, wait);
  });
  await world.clock.advance(60_000);
  expect([kept.signal.aborted, closed.signal.aborted]).toEqual([false, true]);
});
