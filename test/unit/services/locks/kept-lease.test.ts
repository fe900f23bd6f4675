import { KvClient } from 'coxswain/kv';
import { KeptLease } from 'coxswain/services';
import { expect, test } from 'vitest';
import { LeaseWorld } from '../../../support/services/lease-world.ts';

const lost = expect.objectContaining({ code: 'ERR_LEASE_LOST' });

async function held(ttlMs = 9000) {
  const world = await LeaseWorld.create();
  const { clock } = world;
  const process = world.process();
  const lease = await KeptLease.grant(process.proposer, { ttlMs, clock });
  return { world, process, lease, clock };
}

test('a kept lease lasts for as long as its holder lives', async () => {
  const { clock, lease, process } = await held();
  const kv = new KvClient<string>({ proposer: process.proposer, namespace: 'n' });
  await kv.set('worker', 'busy', { lease: lease.id });
  await clock.advance(90_000);
  expect(lease.signal.aborted).toBe(false);
  expect((await kv.get('worker'))?.content).toBe('busy');
  expect(process.sent.length).toBeLessThan(35);
  await lease.revoke();
  expect(await kv.get('worker')).toBeUndefined();
  expect([lease.remainingMs(), lease.signal.aborted, clock.pendingTimers]).toEqual([0, false, 0]);
});

test('a holder that is cut off is signalled before the cluster ends its lease', async () => {
  for (const way of ['refused', 'silent', 'lost'] as const) {
    const { clock, lease, process, world } = await held();
    await clock.advance(20_000);
    process.way = way;
    await clock.until(() => lease.signal.aborted);
    expect(lease.signal.reason).toEqual(lost);
    expect(lease.remainingMs()).toBe(0);
    expect(world.has(lease.id)).toBe(true);
    process.way = 'open';
    await clock.advance(20_000);
    expect(world.has(lease.id)).toBe(false);
  }
});

test('a renewal counts from when it was sent, however late the response arrives', async () => {
  const { clock, lease, process } = await held();
  const { propose } = process.proposer;
  Object.assign(process.proposer, {
    propose: async (...command: Parameters<typeof propose>) => {
      const answer = await propose(...command);
      await new Promise<void>((resolve) => void clock.after(2000, resolve));
      return answer;
    },
  });
  await clock.advance(5000);
  // Sent at 3000, and answered at 5000.
  expect(lease.remainingMs()).toBeCloseTo(9000 * 0.79 - 2000);
});

test('one renewal that fails loses nothing', async () => {
  const { clock, lease, process } = await held();
  await clock.advance(2999);
  process.way = 'refused';
  await clock.advance(2);
  process.way = 'open';
  await clock.advance(100);
  expect(lease.remainingMs()).toBeGreaterThan(7000);
  await clock.advance(60_000);
  expect(lease.signal.aborted).toBe(false);
});

test('a cluster that cannot be reached is not flooded with renewals', async () => {
  const { clock, lease, process } = await held();
  process.way = 'refused';
  await clock.until(() => lease.signal.aborted);
  expect(process.sent.length).toBeLessThan(30);
});

test('a lease that another process revoked is lost at the next renewal', async () => {
  const { clock, lease, world } = await held();
  world.machine.apply({ type: 'revoke', lease: lease.id });
  await clock.advance(3000);
  expect(lease.signal.reason).toEqual(lost);
  expect(clock.pendingTimers).toBe(0);
});

test('nothing remains of a lease after a sleep in which only the wall clock went on', async () => {
  const { clock, lease } = await held();
  clock.aheadMs = 60_000;
  expect(lease.remainingMs()).toBe(0);
  await clock.advance(3000);
  expect(lease.signal.reason).toEqual(lost);
});

test('setting the wall clock back does not make a lease longer', async () => {
  const { clock, lease, process } = await held();
  process.way = 'silent';
  clock.aheadMs = -3_600_000;
  await clock.advance(7200);
  expect(lease.signal.reason).toEqual(lost);
});

test('revoking a lease is retried until the cluster has confirmed it', async () => {
  const { clock, lease, process, world } = await held();
  process.way = 'refused';
  const revoked = lease.revoke();
  await clock.advance(1000);
  process.way = 'open';
  await clock.advance(2000);
  await revoked;
  expect(world.has(lease.id)).toBe(false);
});

test('revoking a lease resolves after its time when no cluster can be reached', async () => {
  const { clock, lease, process } = await held();
  process.way = 'refused';
  let isDone = false;
  void lease.revoke().then(() => {
    isDone = true;
  });
  await clock.advance(9000);
  expect(isDone).toBe(true);
});

test('KeptLease.grant names the option that is wrong', async () => {
  const { proposer } = (await LeaseWorld.create()).process();
  const grants = [
    KeptLease.grant(proposer, { ttlMs: 50 }),
    KeptLease.grant(proposer, { ttl: 5000 } as object),
    KeptLease.grant({} as typeof proposer),
  ];
  const errors = await Promise.all(grants.map((grant) => grant.catch((error: Error) => error)));
  expect(errors.map((error) => (error as Error).message)).toEqual([
    'KeptLease.grant: ttlMs is 50; accepted: a whole number from 100 to 86400000',
    "KeptLease.grant: there is no option 'ttl'; accepted: ttlMs, signal, clock",
    'KeptLease.grant: proposer is an object; accepted: an object with the methods propose, read',
  ]);
});

test('a holder gives up before the cluster does, whose clock is 20 % faster', async () => {
  const world = await LeaseWorld.create();
  const process = world.process();
  const clock = {
    now: () => world.clock.now() / 1.2,
    wallMs: () => world.clock.now() / 1.2,
    after: (ms, callback) => world.clock.after(ms * 1.2, callback),
    soon: (callback) => world.clock.soon(callback),
  };
  const lease = await KeptLease.grant(process.proposer, { ttlMs: 9000, clock });
  process.way = 'silent';
  await world.clock.advance(8999);
  expect([lease.signal.aborted, lease.remainingMs(), world.has(lease.id)]).toEqual([true, 0, true]);
});
