// Members that run, but whose disks are low, slow or hung. `sim -- swarm` checks whole clusters.
import { combineMachines, MemoryStorage, partOf } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { afterEach, describe, expect, test } from 'vitest';
import { storageWith, World } from '../support/cluster/nodes.ts';

const ROOMY = 1e8;

let world: World;
afterEach(() => world.close());

/** `a` leads. The machine has the keys as a part, so that leases are found through a wrapper. */
async function start() {
  world = new World('abc');
  const disk = () => ({ freeBytes: ROOMY, writeMs: 0, warnings: [] as string[] });
  const disks = { a: disk(), b: disk(), c: disk() };
  for (const [id, own] of Object.entries(disks)) {
    const inner = new MemoryStorage();
    const delay = () => new Promise<void>((done) => void world.clock.after(own.writeMs, done));
    const storage = storageWith(inner, {
      health: () => ({ freeBytes: own.freeBytes }),
      write: async (batch) => {
        if (own.writeMs > 0) await delay();
        return inner.log.write(batch);
      },
    });
    const close = async () => (own.writeMs > 0 ? delay() : undefined);
    const warn = (_: object, message: string) => void own.warnings.push(message);
    const keys = await KvMachine.create();
    await world.open(id, {
      storage: { ...storage, close },
      stateMachine: combineMachines({ keys }, [{ keys: keys.version }]) as never,
      logger: { debug() {}, info() {}, warn, error: warn },
    });
  }
  await world.elect('a');
  await world.clock.advance(300);
  return disks;
}

const leader = () => world.ids.find((id) => world.node(id).status().role === 'leader');
const health = (id: string) => world.node(id).metrics().health;
const propose = (id: string, command: object): Promise<{ result: { lease: number } }> =>
  partOf(world.node(id) as never, 'keys' as never).propose(command as never) as never;
const write = (id: string) =>
  propose(id, { type: 'write', writes: [{ namespace: 'n', key: 'k', content: Buffer.from('v') }] });
const grant = async (id: string) =>
  (await world.value(propose(id, { type: 'grant', ttlMs: 60_000 }))).result.lease;

async function keepWriting(forMs: number) {
  for (const untilMs = world.clock.now() + forMs; world.clock.now() < untilMs;) {
    await world.settled(write('b'));
    await world.clock.advance(20);
  }
}

describe('a low disk', () => {
  test('moves the leadership to the one member with room, and no command is refused', async () => {
    const { a, b } = await start();
    a.freeBytes = 0;
    await world.value(write('a'));
    expect(leader()).not.toBe('a');
    expect(a.warnings).toEqual([expect.stringContaining('less free space than minFreeBytes')]);
    b.freeBytes = 0;
    await world.clock.advance(1000);
    expect(leader()).toBe('c');
  });

  test('on all members moves nothing, and leases are still renewed and ended', async () => {
    const disks = await start();
    const lease = await grant('b');
    const { term } = world.node('a').status();
    disks.b.freeBytes = disks.c.freeBytes = 0;
    await world.clock.advance(300);
    disks.a.freeBytes = 0;
    await world.clock.advance(3500);
    expect(world.node('a').status()).toMatchObject({ role: 'leader', term });
    expect(await world.settled(write('b'))).toMatchObject({ reason: { code: 'ERR_DISK_FULL' } });
    for (const type of ['renew', 'revoke']) {
      expect(await world.value(propose('b', { type, lease }))).toMatchObject({
        result: { ok: true },
      });
    }
    // A rolling restart must still work.
    await world.value(world.node('a').transferLeadership('b'));
  });
});

describe('a slow disk', () => {
  test('on the leader moves the leadership, and is reported', async () => {
    const { a } = await start();
    a.writeMs = 60;
    await keepWriting(1500);
    expect(leader()).not.toBe('a');
    expect(health('a').reasons).toEqual(['store-slow']);
    expect(a.warnings).toEqual([expect.stringContaining("much slower than the followers'")]);
  });

  test('on all members, or for a few writes, moves nothing', async () => {
    const disks = await start();
    disks.a.writeMs = 60;
    await keepWriting(300);
    disks.b.writeMs = disks.c.writeMs = 40;
    await keepWriting(1500);
    expect([leader(), disks.a.warnings]).toEqual(['a', []]);
  });
});

test('while all disks hang, the leader accepts no more than its disk has room for', async () => {
  const disks = await start();
  for (const disk of Object.values(disks)) Object.assign(disk, { writeMs: 60_000 });
  disks.a.freeBytes = 64 * 1024 ** 2 + 1000;
  const large = { type: 'renew', lease: 'x'.repeat(2000) };
  propose('a', large).catch(() => undefined);
  await world.clock.advance(3000);
  for (const disk of Object.values(disks)) Object.assign(disk, { writeMs: 0 });
  await expect(world.value(write('a'))).rejects.toMatchObject({ code: 'ERR_DISK_FULL' });
  await world.clock.advance(60_000);
});

describe('a follower with a hung disk', () => {
  test('takes and renews no lease, counts as failed, and recovers with its disk', async () => {
    const { c } = await start();
    const lease = await grant('c');
    c.writeMs = 6000;
    await world.value(write('a'));
    await world.clock.advance(4000);
    await world.value(propose('c', { type: 'renew', lease }));
    expect(health('a').cluster.faultTolerance).toBe(1);
    await world.clock.advance(1200);
    c.writeMs = 0;
    const session = await world.value(world.node('c').openSession());
    const renew = { type: 'renew', lease };
    for (const refused of [
      () => propose('c', renew),
      () => propose('c', { type: 'acquire', lock: 'l', claim: 'c', ttlMs: 1000 }),
      () => session.propose({ part: 'keys', command: renew } as never),
    ]) {
      const reason = { code: 'ERR_TIMEOUT', outcome: 'not-applied', retryable: true };
      expect(await world.settled<unknown>(refused(), 100)).toMatchObject({ reason });
    }
    await world.value(write('c'));
    expect(world.node('c').metrics().gauges.stuckMs).toBeGreaterThanOrEqual(5000);
    expect(health('a').cluster.faultTolerance).toBe(0);
    expect(c.warnings.filter((line) => line.includes('is stuck'))).toHaveLength(1);
    await world.clock.advance(1000);
    await world.value(propose('c', renew));
    expect(health('a').cluster.faultTolerance).toBe(1);
  });

  test('closes, and says that its storage is still open', async () => {
    const { c } = await start();
    c.writeMs = 1e9;
    await world.value(write('a'));
    await world.value(world.node('c').close(), 12_000);
    expect(c.warnings.at(-1)).toBe('a part did not close');
  });
});
