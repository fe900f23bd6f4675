// A member that is far behind is not ready. What slows all members down leaves them ready.
import { describe, expect, test } from 'vitest';
import { callsOf } from '../../tools/sim/swarm/application/machines.ts';
import { codeOf, keysOf, withHosts } from '../support/cluster/hosts.ts';

const SLOW_SNAPSHOTS = {
  member: { node: { snapshot: { keepEntries: 5, chunkBytes: 4096, maxBytesPerSec: 10_000 } } },
};

/** Leaves the leader with a snapshot whose transfer takes 20 s. */
async function outrun({ leader, world }) {
  for (let at = 0; at < 20; at++) await keysOf(leader).set(`${at}`, `${at}`.padEnd(10_000));
  await world.wait(30_000);
  await leader.node.takeSnapshot();
}

/** A hand-written machine whose commands and snapshots take time. */
const slowMachine = (applyMs, snapshotMs = 0) => ({
  machines: (process) => ({
    counter: () => ({
      apply: () => process.wait(applyMs(process.host)).then(() => 0),
      async *snapshot() {
        await process.wait(snapshotMs);
        yield Buffer.from('0');
      },
      async restore(chunks) {
        for await (const _ of chunks);
      },
    }),
  }),
});
const count = (host) => codeOf(callsOf(host.process.cluster).counter.propose(1));

/** The members that fail a probe within `ms`. `load` runs before each probe. */
async function unreadyWithin(world, ms, load = () => {}) {
  const unready = new Set();
  for (const endMs = world.now + ms; world.now < endMs; await world.wait(100)) {
    load();
    for (const host of world.members) if (!host.isReady) unready.add(host.id);
  }
  return [...unready];
}

describe('a member that is far behind', () => {
  test.each(['cut off', 'frozen'])('fails its first probe after it was %s', (fault) =>
    withHosts(SLOW_SNAPSHOTS, async (story) => {
      const { leader, one, other, until, world } = story;
      world.network.isolate(one.id);
      if (fault === 'frozen') one.process.block('freeze', 32_000);
      await outrun(story);
      world.network.heal();
      await until(() => one.node.status().receiving !== undefined);
      expect(one.obstacle).toMatch(/% of a snapshot/);
      expect([leader.isReady, other.isReady]).toEqual([true, true]);
      const { commit } = leader.node.status();
      await until(() => one.isReady);
      expect(one.node.status().applied).toBeGreaterThanOrEqual(commit);
    }),
  );

  test('fails its first probe if a short partition has made it need a snapshot', () =>
    withHosts(SLOW_SNAPSHOTS, async ({ leader, one, world }) => {
      for (let at = 0; at < 20; at++) await keysOf(leader).set(`${at}`, `${at}`.padEnd(10_000));
      await world.wait(5000);
      world.network.isolate(one.id);
      for (let at = 0; at < 10; at++) await keysOf(leader).set('small', at);
      await leader.node.takeSnapshot();
      world.network.heal();
      await world.wait(8000);
      expect(one.obstacle).toMatch(/% of a snapshot/);
    }));

  test('is not ready until it has applied the entries that it has stored', () => {
    let slow: unknown;
    const machine = slowMachine((host) => (host === slow ? 200 : 0));
    return withHosts(machine, async ({ leader, one, until, world }) => {
      slow = one;
      for (let at = 0; at < 100; at++) await count(leader);
      await world.wait(8000);
      expect(one.obstacle).toMatch(/behind the leader/);
      const { commit } = leader.node.status();
      await until(() => one.isReady);
      expect(one.node.status().applied).toBeGreaterThanOrEqual(commit);
    });
  });

  test('is not said to have a hung disk while it receives a snapshot', () =>
    withHosts(SLOW_SNAPSHOTS, async (story) => {
      const { leader, one, other, startUnlisted, world } = story;
      world.network.isolate(one.id);
      await outrun(story);
      world.network.heal();
      startUnlisted('d');
      const adding = leader.node.changeMembers({ add: [{ id: 'd', address: 'd:7400' }] });
      await expect(adding).rejects.toThrow('d is catching up from a snapshot, and will vote');
      await expect(leader.node.removeMember(other.id)).rejects.toThrow(
        `${one.id} is catching up from a snapshot. Wait`,
      );
    }));
});

describe('all members stay ready', () => {
  test('while their queues of reads are full', () => {
    const member = { node: { limits: { maxQueuedReads: 4 } } };
    return withHosts({ member }, async ({ world }) => {
      world.network.delayMs = [60, 60];
      const codes = new Set();
      const read = ({ node }) => codeOf(node.read({ type: 'machine-versions' }));
      const load = () => {
        for (const host of world.members) {
          for (let at = 0; at < 5; at++) void read(host).then((code) => codes.add(code));
        }
      };
      expect(await unreadyWithin(world, 8000, load)).toEqual([]);
      expect(codes).toContain('ERR_QUEUE_FULL');
    });
  });

  test('while 200 callers keep their machines busy', () =>
    withHosts(
      slowMachine(() => 20),
      async ({ leader, world }) => {
        let callers = 0;
        const load = () => {
          for (; callers < 200; callers++) void count(leader).then(() => callers--);
        };
        expect(await unreadyWithin(world, 15_000, load)).toEqual([]);
      },
    ));

  test('while they take long snapshots', () =>
    withHosts(
      slowMachine(() => 0, 8000),
      async ({ leader, world }) => {
        await count(leader);
        const taken = world.members.map(({ node }) => codeOf(node.takeSnapshot()));
        expect(await unreadyWithin(world, 10_000, () => void count(leader))).toEqual([]);
        expect(await Promise.all(taken)).toEqual(['done', 'done', 'done']);
      },
    ));

  test('while one command pauses their machines for 4 s', () =>
    withHosts(
      slowMachine(() => 4000),
      async ({ leader, world }) => {
        const call = count(leader);
        expect(await unreadyWithin(world, 8000)).toEqual([]);
        expect(await call).toBe('done');
      },
    ));
});

test('the leader stays ready while commands come twice as fast as any member applies them', () =>
  withHosts(
    slowMachine(() => 200),
    async ({ leader, world }) => {
      expect(await unreadyWithin(world, 20_000, () => void count(leader))).not.toContain(leader.id);
    },
  ));
