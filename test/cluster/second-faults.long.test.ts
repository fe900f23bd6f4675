// Damage and healing, each with one more ordinary fault.
import { purge } from 'coxswain/cluster';
import { describe, expect, test } from 'vitest';
import { AMPLE_BYTES, DATA } from '../../tools/sim/swarm/world/host-disk.ts';
import { memberOf } from '../../tools/sim/swarm/world/member-options.ts';
import {
  codeOf,
  countKeys,
  filesIn,
  interruptHealing,
  keysOf,
  SICKNESSES,
  withHosts,
  wreck,
} from '../support/cluster/hosts.ts';

const LOSSES = {
  deleted: (host, part) => host.disk.delete(`${DATA}/${part}`),
  unreadable: (host, part) => filesIn(host, part).map((path) => host.disk.makeUnreadable(path)),
};
const CASES = ['vote', 'segments', 'snapshots'].flatMap((part) =>
  Object.keys(LOSSES).map((loss) => [part, loss]),
);

describe.each(CASES)('%s, %s', (part, loss) => {
  test.each(['scrubbing', 'closing'])('is replaced from memory by %s', (how) =>
    withHosts({ size: 1, features: [how] }, async ({ leader, ready, world }) => {
      const { node } = leader;
      LOSSES[loss](leader, part);
      await (how === 'closing' ? leader.stop() : world.wait(10_000));
      expect(node.metrics().counters.storeDamages).toBe(1);
      leader.kill();
      leader.start();
      await ready();
      expect([await countKeys(leader), world.history.stops]).toEqual([20, []]);
    }),
  );

  test('heals from the peers after a crash', () =>
    withHosts({}, async ({ logOf, one, ready, world }) => {
      one.kill();
      LOSSES[loss](one, part);
      one.start();
      await ready();
      expect([await countKeys(one), world.history.stops]).toEqual([20, []]);
      expect(logOf(one)).toMatch(/has 1 damaged-\* directory with \d/);
    }));
});

test('a member that has only its snapshot left heals from a leader that has lost its own', () =>
  withHosts({}, async ({ leader, one, ready, world }) => {
    wreck(one);
    LOSSES.deleted(one, 'segments');
    LOSSES.deleted(leader, 'snapshots');
    one.start();
    await ready();
    expect([await countKeys(one), world.history.stops]).toEqual([20, []]);
  }));

describe('a member that has lost all but the files beside its store', () => {
  const loseStore = (host) => {
    host.kill();
    for (const part of ['vote', 'segments', 'snapshots']) LOSSES.deleted(host, part);
  };

  test('gets its data from the others', () =>
    withHosts({}, async ({ one, ready, world }) => {
      loseStore(one);
      one.start();
      await ready();
      expect([await countKeys(one), world.history.stops]).toEqual([20, []]);
    }));

  test.each([1, 2, 3])('creates no cluster of %i until an operator decides so', (size) =>
    withHosts({ size }, async ({ leader, ready, world }) => {
      world.members.forEach(loseStore);
      for (const host of world.members) host.start();
      await world.wait(20_000);
      expect(world.members.filter(({ node }) => node !== undefined)).toHaveLength(0);
      expect(world.history.stops.at(-1)).toMatchObject({
        code: 'ERR_STORE_CORRUPT',
        message: expect.stringContaining(`${DATA}/birth.json`),
      });
      for (const host of world.members) LOSSES.deleted(host, 'birth.json');
      await ready();
      expect(await countKeys(leader)).toBe(0);
    }),
  );
});

test('a snapshot that has long lacked room is taken as soon as space is freed', () =>
  withHosts({ size: 1, features: ['scrubbing'] }, async ({ leader, logOf, world }) => {
    for (let at = 0; at < 20; at++) await keysOf(leader).set(`${at}`, `${at}`.padEnd(500_000));
    await leader.node.takeSnapshot();
    LOSSES.unreadable(leader, 'snapshots');
    SICKNESSES['has a low disk'](leader);
    await world.wait(300_000);
    expect(logOf(leader).match(/no room for a snapshot/g)).toHaveLength(9);
    leader.disk.freeBytes = AMPLE_BYTES;
    await world.wait(5000);
    expect(logOf(leader)).toContain('the damaged snapshot has been replaced');
  }));

test('takeSnapshot ends a long wait for room', () =>
  withHosts({ size: 1 }, async ({ leader, logOf }) => {
    const attempts = () => logOf(leader).match(/no room for a snapshot/g).length;
    for (let at = 0; at < 20; at++) await keysOf(leader).set(`${at}`, `${at}`.padEnd(500_000));
    SICKNESSES['has a low disk'](leader);
    await codeOf(leader.node.takeSnapshot({ timeoutMs: 70_000 }));
    const before = attempts();
    await codeOf(leader.node.takeSnapshot());
    expect(attempts()).toBe(before + 1);
  }));

test('a follower that has lost its last write gets it again, and the leader logs an error', () =>
  withHosts({}, async ({ leader, logOf, one, ready, world }) => {
    const { term } = leader.node.status();
    const before = one.disk.image();
    await keysOf(leader).set('20', 'order');
    await countKeys(one);
    one.replaceDisk(before);
    one.start();
    await ready();
    await world.wait(6000);
    expect([await countKeys(one), leader.node.status().term]).toEqual([21, term]);
    expect(leader.node.metrics().health.cluster.faultTolerance).toBe(1);
    expect(logOf(leader).match(/error: \w has lost entries/g)).toHaveLength(1);
  }));

describe('a voter that answers', () => {
  test.each(Object.keys(SICKNESSES))('but %s counts as failed', (fault) =>
    withHosts({}, async ({ leader, one, other, world }) => {
      SICKNESSES[fault](one);
      await keysOf(leader).set('20', 'order');
      await world.wait(6000);
      expect(leader.node.metrics().health.cluster.faultTolerance).toBe(0);
      await expect(leader.node.removeMember(other.id)).rejects.toThrow(`${one.id} ${fault}`);
      await leader.node.removeMember(one.id);
    }),
  );

  test.each(['has a low disk', 'has a wrong clock'])('but %s delays a healing', (fault) =>
    withHosts({}, async ({ leader, one, other, ready, until, world }) => {
      SICKNESSES[fault](one);
      await world.wait(6000);
      wreck(other);
      other.start();
      await until(() => other.obstacle?.includes(`${one.id} ${fault}`));
      expect(leader.node.status().voters).toHaveLength(3);
      one.clockErrorMs = 0;
      one.disk.freeBytes = AMPLE_BYTES;
      await ready();
    }),
  );

  test('with a low disk delays no member that has a new disk', () =>
    withHosts({}, async ({ one, other, ready, world }) => {
      SICKNESSES['has a low disk'](one);
      await world.wait(6000);
      other.replaceDisk();
      other.start();
      await ready();
      expect(await countKeys(other)).toBe(20);
    }));

  test('with a wrong clock replaces nobody at the cost of the majority', () =>
    withHosts({}, async ({ leader, one, other, startUnlisted, world }) => {
      const added = startUnlisted('d');
      for (const host of [one, added]) SICKNESSES['has a wrong clock'](host);
      await world.wait(2000);
      const replaced = leader.node.replaceMember(other.id, memberOf('d'), { timeoutMs: 60_000 });
      await world.wait(15_000);
      expect(leader.node.status()).toMatchObject({ role: 'leader', learners: ['d'] });
      added.clockErrorMs = 0;
      await replaced;
    }));

  test('stops writes only when a majority is low, and never locks or deletions', () =>
    withHosts({}, async ({ leader, one, other, world }) => {
      const write = async () => {
        await world.wait(6000);
        return codeOf(keysOf(leader).set('20', 'order'));
      };
      SICKNESSES['has a low disk'](one);
      expect(await write()).toBe('done');
      SICKNESSES['has a low disk'](other);
      expect(await write()).toBe('ERR_DISK_FULL');
      await (await one.process.cluster.locks.acquire('cleanup')).release();
      await keysOf(other).delete('20');
      expect(await countKeys(one)).toBe(20);
      one.disk.freeBytes = AMPLE_BYTES;
      expect(await write()).toBe('done');
    }));
});

describe('a healing member', () => {
  test('holds back a release until an operator removes it', () =>
    withHosts({ features: ['machine', 'second-machine'] }, async (hosts) => {
      const { leader, one, other, until, world } = hosts;
      const waiting = () => world.leader.node.metrics().health.waitingVersions ?? [];
      await interruptHealing(hosts, other);
      for (const host of [one, leader]) {
        host.build = { ...host.build, version: 2 };
        await host.keepDown(() => host.stop());
        await until(() => host.isReady);
      }
      await world.wait(15_000);
      expect(waiting().map(({ lacking }) => lacking)).toEqual([[other.id], [other.id]]);
      await world.leader.node.removeMember(other.id);
      await until(() => waiting().length === 0);
      other.start();
      await until(() => other.obstacle?.includes('was removed from the cluster'));
    }));

  test('holds back a purge until it returns', () =>
    withHosts({}, async (hosts) => {
      const { leader, other, world } = hosts;
      await interruptHealing(hosts, other);
      const purged = codeOf(purge(leader.process.cluster, { timeoutMs: 100_000 }));
      expect(await Promise.race([purged, world.wait(15_000)])).toBeUndefined();
      const { health, peers } = leader.node.metrics();
      expect(health.cluster).toMatchObject({ voters: 3, faultTolerance: 0 });
      expect(peers.map(({ id }) => id)).toContain(other.id);
      other.start();
      expect(await purged).toBe('done');
      expect(other.disk.filesIn(DATA).filter((path) => path.includes('damaged'))).toEqual([]);
    }));

  test('returns although a clock goes wrong while it is away', () =>
    withHosts({}, async (hosts) => {
      const { one, other, ready, world } = hosts;
      await interruptHealing(hosts, other);
      SICKNESSES['has a wrong clock'](one);
      await world.wait(5000);
      other.start();
      await ready();
      expect(await countKeys(other)).toBe(20);
    }));

  test.each([
    ['add', 'voters', wreck],
    ['learners', 'learners', (host) => host.replaceDisk()],
  ])('that only %s has made a member returns to the %s', (change, role, lose) =>
    withHosts({}, async ({ leader, ready, startUnlisted, world }) => {
      const added = startUnlisted('d');
      await leader.node.changeMembers({ [change]: [memberOf('d')] });
      await ready();
      lose(added);
      startUnlisted('d');
      await ready();
      await world.wait(3000);
      expect(await countKeys(added)).toBe(20);
      expect(leader.node.status()[role]).toContain('d');
    }),
  );

  test('does not count a damaged learner against the majority', () =>
    withHosts({}, async ({ leader, one, ready, startUnlisted, world }) => {
      const added = startUnlisted('d');
      await leader.node.changeMembers({ learners: [memberOf('d')] });
      await ready();
      for (const host of [one, added]) wreck(host);
      one.start();
      startUnlisted('d');
      await ready();
      expect(world.history.stops).toEqual([]);
    }));

  test('is healed by a leader that is not on its list', () =>
    withHosts({}, async ({ leader, one, ready, startUnlisted, world }) => {
      const added = startUnlisted('d');
      await leader.node.changeMembers({ add: [memberOf('d')] });
      await ready();
      await leader.node.transferLeadership('d');
      wreck(one);
      one.start();
      await ready();
      expect([await countKeys(one), world.leader.id]).toEqual([20, added.id]);
    }));
});

test('without a majority, each call with a deadline of its own names the missing leader', () =>
  withHosts({ features: ['workers', 'machine'] }, async ({ leader, one, other, world }) => {
    const callers = [other, world.hosts.get('w')].map(({ process }) => process.cluster);
    const held = await Promise.all(callers.map(({ locks }, at) => locks.acquire(`held-${at}`)));
    leader.kill();
    one.kill();
    await world.wait(12_000);
    const wait = { timeoutMs: 500 };
    const calls = callers.flatMap((cluster) => [
      cluster.locks.acquire('report', { waitMs: 500 }),
      cluster.scan('shop', 'orders', wait).next(),
      cluster.transaction((tx) => tx.get('orders', '1'), wait),
      cluster.machines.shop.contents.watch(undefined, wait).next(),
    ]);
    const errors = await Promise.all(calls.map((call) => call.catch((error) => error)));
    for (const { message } of [...errors, ...held.map(({ signal }) => signal.reason)]) {
      expect(message).toMatch(/no leader .*cannot be reached/);
    }
  }));

test.each(['leader', 'other'])(
  'a voter that is down counts as full only while a disk is low, here that of the %s member',
  (who) =>
    withHosts({}, async (story) => {
      const { one, other, ready, world } = story;
      const write = () => keysOf(other).set('more', 1);
      one.kill();
      await world.wait(3000);
      expect(await codeOf(write())).toBe('done');
      SICKNESSES['has a low disk'](story[who]);
      await world.wait(8000);
      await expect(write()).rejects.toMatchObject({
        code: 'ERR_DISK_FULL',
        message: expect.stringContaining(`no answer from ${one.id}`),
      });
      expect(await codeOf(keysOf(other).delete('more'))).toBe('done');
      one.start();
      await ready();
      expect(await codeOf(write())).toBe('done');
    }),
);
