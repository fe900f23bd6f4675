// Locks on real nodes: what an outage, a partition or a lost member does to those who hold them.
import type { HeldLock } from 'coxswain/services';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { LockCluster } from '../support/services/lock-cluster.ts';

let world: LockCluster;
beforeEach(async () => {
  world = await LockCluster.open();
  await world.clock.until(() => world.leader !== undefined);
});
afterEach(async () => {
  await world.value(world.cluster.close());
});

/** The leader, and the others. */
function roles(): readonly [leader: string, follower: string, other: string] {
  const { leader = '' } = world;
  const [follower = '', other = ''] = world.cluster.ids.filter((id) => id !== leader);
  return [leader, follower, other];
}

test('a holder and a waiter keep their places when the leader is lost', async () => {
  const [leader, follower, other] = roles();
  const held = await world.value(world.locks(follower).acquire('job'));
  const next = world.locks(other).acquire('job');
  await world.clock.advance(100);
  await world.value(world.cluster.stop(leader));
  await world.clock.advance(10_000);
  expect(held.signal.aborted).toBe(false);
  await world.value(held.release());
  expect((await world.value(next)).token).toBeGreaterThan(held.token);
});

test('an outage of three ttls gives no lock to anybody else', async () => {
  const [leader, follower, other] = roles();
  const held = await world.value(world.locks(follower).acquire('job'));
  const waiting = world.locks(other).acquire('job');
  for (const id of [leader, follower, other]) world.cluster.network.isolate(id);
  await world.clock.advance(9000);
  // It cannot know whether others have a majority.
  expect(held.remainingMs()).toBe(0);
  world.cluster.network.heal();
  await world.clock.until(() => world.leader !== undefined);
  await world.clock.advance(1000);
  expect(await world.value(world.locks(other).holders('job'))).toMatchObject(
    [held.condition].map(({ token }) => ({ token })),
  );
  // Nobody renews it any more.
  expect((await world.value(waiting)).token).toBeGreaterThan(held.token);
});

test('a partition that is shorter than the ttl moves no lock', async () => {
  for (const id of roles().slice(0, 2)) {
    const held = await world.value(world.locks(id).acquire('job'));
    const other = world.cluster.ids.find((each) => each !== id) ?? '';
    const next = world.locks(other).acquire('job');
    await world.clock.advance(900);
    world.cluster.network.isolate(id);
    await world.clock.advance(1000);
    world.cluster.network.heal();
    await world.clock.advance(6000);
    expect(held.signal.aborted, `the member ${id} was cut off`).toBe(false);
    await world.value(held.release());
    await world.value((await world.value(next)).release());
  }
});

test('a role has never two leaders, and one again after each outage', async () => {
  const leading = new Set<HeldLock>();
  let reigns = 0;
  for (const id of world.cluster.ids) {
    const work = async (held: HeldLock) => {
      reigns++;
      const others = [...leading].filter((each) => each.remainingMs() > 0);
      expect(others).toEqual([]);
      leading.add(held);
      await new Promise<void>((resolve) => {
        held.signal.addEventListener('abort', () => resolve(), { once: true });
      });
      leading.delete(held);
    };
    world
      .locks(id)
      .lead('role', work)
      .catch(() => undefined);
  }
  const leads = () => [...leading].some((each) => each.remainingMs() > 0);
  await world.clock.until(leads);
  for (const outageMs of [500, 3000, 15_000]) {
    for (const id of world.cluster.ids) world.cluster.network.isolate(id);
    await world.clock.advance(outageMs);
    world.cluster.network.heal();
    await world.clock.advance(10_000);
    expect(leads(), `after ${outageMs} ms`).toBe(true);
  }
  expect(reigns).toBeGreaterThan(1);
});
