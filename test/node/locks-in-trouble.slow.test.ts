// Locks and jobs while members close, the cluster has no leader, or members start one by one.
import { once } from 'node:events';
import { KvMachine } from 'coxswain/kv';
import { type HeldLock, Locks } from 'coxswain/services';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { World } from '../support/cluster/nodes.ts';
import { Deferred } from '../support/node/deferred.ts';
import { loggerOf } from '../support/services/lease-world.ts';
import { LockCluster } from '../support/services/lock-cluster.ts';

const TTL_MS = 30_000;
const codeOf = (call: Promise<unknown>) => call.then(String, ({ code }) => code);
const untilTold = async ({ signal }: HeldLock) => void (await once(signal, 'abort'));

async function start(ttlMs = TTL_MS) {
  const world = await LockCluster.open();
  const { clock, cluster } = world;
  onTestFinished(() => cluster.close());
  await clock.until(() => cluster.nodes.every((node) => node.status().machineVersion > 1));
  const [id = '', otherId = ''] = cluster.ids.filter((each) => each !== world.leader);
  const [locks, others] = [world.locks(id, ttlMs), world.locks(otherId, ttlMs)];
  return { world, clock, cluster, node: cluster.node(id), locks, others };
}

describe('a member that closes', () => {
  test.each([false, true])('hands on locks whose work stops (transfer: %s)', async (transfer) => {
    const { clock, locks, node, others } = await start();
    const calls = [locks.lead('role', untilTold), locks.run('lock', untilTold)];
    const codes = Promise.all([...calls, locks.once('job', untilTold)].map(codeOf));
    await clock.advance(100);
    const next = vi.fn();
    void Promise.all([
      others.lead('role', next),
      others.run('lock', next),
      others.once('job', next),
    ]);
    const closed = node.close({ transfer });
    await clock.advance(100);
    await closed;
    expect(await codes).toEqual(['ERR_CLOSED', 'ERR_LEASE_LOST', 'ERR_LEASE_LOST']);
    expect(next).toHaveBeenCalledTimes(3);
  });

  test('ends waiting calls and later ones at once, and leaves the lines', async () => {
    const { clock, locks, node, others, world } = await start();
    const held = await world.value(others.acquire(['lock', '.jobs/job']));
    const calls = [
      locks.acquire('lock'),
      locks.lead('lock', untilTold),
      locks.once('job', vi.fn()),
    ];
    await clock.advance(100);
    const closed = node.close();
    const codes = await Promise.all([...calls, locks.acquire('free')].map(codeOf));
    expect(new Set(codes)).toEqual(new Set(['ERR_CLOSED']));
    await world.value(closed);
    await world.value(held.release());
    await world.value(others.acquire(['lock', '.jobs/job'], { waitMs: 0 }));
    expect(await codeOf(locks.acquire('free'))).toBe('ERR_CLOSED');
  });

  test('does not release the lock of work that goes on: it expires', async () => {
    const { clock, locks, node, others, world } = await start(5000);
    const begun = new Deferred<HeldLock>();
    void locks.run('lock', (held) => new Promise(() => begun.resolve(held)));
    const held = await world.value(begun.promise);
    const next = vi.fn();
    void others.run('lock', next);
    const closed = node.close();
    expect([held.signal.aborted, held.remainingMs()]).toEqual([true, 0]);
    await clock.advance(4000);
    await closed;
    expect(next).not.toHaveBeenCalled();
    await clock.advance(1500);
    expect(next).toHaveBeenCalled();
  });

  test('lets work end that knows nothing of its signal, and records its job', async () => {
    const { clock, locks, node, others, world } = await start();
    const work = () => new Promise((resolve) => clock.after(3000, () => resolve('done')));
    const calls = Promise.all([locks.run('lock', work), locks.once('job', work)]);
    await clock.advance(100);
    await world.value(node.close({ transfer: true }));
    expect(await calls).toEqual(['done', { ran: true }]);
    expect(await world.value(others.once('job', work))).toEqual({ ran: false });
  });

  test('does not wait for a lock whose holder never asked for its signal', async () => {
    const { locks, node, world } = await start();
    const held = await world.value(locks.acquire('lock'));
    void node.close({ transfer: false });
    expect([node.status().running, held.signal.aborted]).toEqual([false, true]);
  });
});

describe('a cluster without a leader', () => {
  test('keeps run, lead and once waiting, and they can be aborted', async () => {
    const { clock, cluster, locks, world } = await start();
    for (const id of cluster.ids) cluster.network.isolate(id);
    const [work, stop] = [vi.fn(), new AbortController()];
    const all = (options: object) => {
      const calls = [locks.run('a', work, options), locks.lead('b', work, options)];
      return Promise.all([...calls, locks.once('c', work, options)].map(codeOf));
    };
    const [waiting, aborted] = [all({}), all({ signal: stop.signal })];
    await clock.advance(25_000);
    stop.abort();
    expect(await aborted).toEqual(['ERR_ABORTED', 'ERR_ABORTED', 'ERR_ABORTED']);
    cluster.network.heal();
    await world.value(waiting);
    expect(work).toHaveBeenCalledTimes(3);
  });

  test('records a job that ended in an outage longer than its lease', async () => {
    const { clock, cluster, locks, others, world } = await start(3000);
    const work = vi.fn(() => {
      for (const id of cluster.ids) cluster.network.isolate(id);
    });
    const first = locks.once('job', work);
    await clock.advance(20_000);
    cluster.network.heal();
    expect(await world.value(first)).toEqual({ ran: true });
    expect(await world.value(others.once('job', work))).toEqual({ ran: false });
  });
});

describe('the machine version that locks need', () => {
  async function open(world: World, id: string, version = 17) {
    const grants = Object.assign(await KvMachine.create(), { version });
    const timing = { heartbeatMs: 200, electionTimeoutMs: [1000, 2000] } as const;
    const proposer = (await world.open(id, { ...timing, stateMachine: grants as never })) as never;
    const warnings: string[] = [];
    const logger = loggerOf(warnings);
    return { locks: new Locks({ proposer, grants, clock: world.clock, logger }), warnings };
  }

  test('is awaited while members start one by one, and nobody is told to upgrade', async () => {
    const world = new World('abcde');
    const members = [];
    const calls = [];
    for (const id of 'abcde') {
      const member = await open(world, id);
      members.push(member);
      calls.push(member.locks.run('lock', () => id));
      await world.clock.advance(25_000);
    }
    expect(await Promise.all(calls)).toEqual([...'abcde']);
    expect(members.flatMap(({ warnings }) => warnings).join()).not.toMatch(/upgrade|release/);
    await world.close();
  });

  test('is a reason to upgrade if a running member has older code', async () => {
    const world = new World('abc');
    const members = [await open(world, 'a'), await open(world, 'b'), await open(world, 'c', 1)];
    const calls = members.slice(0, 2).map(({ locks }) => locks.acquire('lock').catch(String));
    for (const text of await world.value(Promise.all(calls))) {
      expect(text).toMatch(/Stop all members, and start the new release/);
    }
    await world.close();
  });
});
