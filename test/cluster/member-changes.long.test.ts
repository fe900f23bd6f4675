// Changes of the members that meet a member which is down, sick or healing.
import { KvMachine } from 'coxswain/kv';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { AMPLE_BYTES } from '../../tools/sim/swarm/world/host-disk.ts';
import { memberOf } from '../../tools/sim/swarm/world/member-options.ts';
import {
  codeOf,
  interruptHealing,
  keysOf,
  SICKNESSES,
  withHosts,
  wreck,
} from '../support/cluster/hosts.ts';

const PATIENT = { timeoutMs: 60_000 };
const LOSSES = { damaged: wreck, lost: (host) => host.replaceDisk() };
const votersOf = ({ node }) => node.status().voters.toSorted();

describe('a new member', () => {
  test.each(['before it', 'with it'])('votes although one that was added %s is down', (when) =>
    withHosts({}, async ({ leader, startUnlisted, until }) => {
      const add = (...ids) => codeOf(leader.node.changeMembers({ add: ids.map(memberOf) }));
      startUnlisted('e');
      if (when === 'with it') await add('d', 'e');
      else expect([await add('d'), await add('e')]).toEqual(['ERR_TIMEOUT', 'done']);
      await until(() => votersOf(leader).includes('e'));
      expect(leader.node.status().learners).toEqual(['d']);
      startUnlisted('d');
      await until(() => votersOf(leader).includes('d'));
    }),
  );

  describe.each(['has a low disk', 'has a wrong clock'])('that %s', (fault) => {
    test.each([
      ['alone', 1, () => {}],
      ['down', 3, (host) => host.kill()],
      ['hung', 3, SICKNESSES['has a hung disk']],
      ['sick too', 3, SICKNESSES[fault]],
    ])('stays a learner while a voter is %s', (_, size, harm) =>
      withHosts({ size }, async ({ leader, one, startUnlisted, until, world }) => {
        const added = startUnlisted('d');
        SICKNESSES[fault](added);
        harm(one);
        await world.wait(6000);
        const call = leader.node.changeMembers({ add: [memberOf('d')] });
        await expect(call).rejects.toThrow(`d ${fault}`);
        expect(leader.node.status().learners).toEqual(['d']);
        await keysOf(leader).set('20', 'order');
        added.clockErrorMs = 0;
        added.disk.freeBytes = AMPLE_BYTES;
        await until(() => votersOf(leader).includes('d'));
      }),
    );
  });

  test('votes although another one is too slow to catch up', () =>
    withHosts({}, async ({ leader, startUnlisted, world }) => {
      const [slow] = ['d', 'e'].map(startUnlisted);
      await leader.node.addLearner(memberOf('d'));
      await world.wait(2000);
      slow.disk.delays.add(() => world.wait(1200));
      void codeOf(leader.node.changeMembers({ promote: ['d'], add: [memberOf('e')] }));
      for (let at = 0; at < 40; at++, await world.wait(200)) await keysOf(leader).set('20', at);
      expect(leader.node.status().learners).toEqual(['d']);
    }));

  test('stays a learner if its disk hangs after it has caught up', () =>
    withHosts({ size: 1 }, async ({ leader, startUnlisted, world }) => {
      const added = startUnlisted('d');
      const call = codeOf(leader.node.changeMembers({ add: ['d', 'e'].map(memberOf) }));
      await world.wait(2000);
      SICKNESSES['has a hung disk'](added);
      await keysOf(leader).set('20', 'order');
      await call;
      expect(votersOf(leader)).toEqual(['a']);
    }));

  test('causes no election while all disks are slow', () =>
    withHosts({}, async ({ leader, startUnlisted, world }) => {
      for (const { disk } of world.members) disk.delays.add(() => world.wait(900));
      startUnlisted('d');
      await world.wait(2000);
      const { term } = leader.node.status();
      const call = codeOf(leader.node.changeMembers({ add: [memberOf('d')] }, PATIENT));
      await world.wait(5000);
      expect(leader.node.status()).toMatchObject({ role: 'leader', term });
      expect(await call).toBe('done');
    }));

  test('does not prevent an election while the disk of the leader hangs', () =>
    withHosts({}, async ({ leader, one, startUnlisted, world }) => {
      startUnlisted('d');
      await world.wait(2000);
      SICKNESSES['has a hung disk'](leader);
      void codeOf(leader.node.changeMembers({ add: [memberOf('d')] }));
      await world.wait(500);
      expect(await codeOf(keysOf(one).set('20', 'order'))).toBe('done');
    }));

  test('does not delay a healing while it cannot become a voter', () =>
    withHosts({}, async ({ leader, one, ready, startUnlisted, until, world }) => {
      wreck(one);
      const added = SICKNESSES['has a wrong clock'](startUnlisted('d'));
      await world.wait(2000);
      await codeOf(leader.node.changeMembers({ add: [memberOf('d')] }));
      one.start();
      await until(() => one.isReady);
      added.clockErrorMs = 0;
      await ready();
    }));

  test('takes over the replacement from a learner that it replaces', () =>
    withHosts({}, async ({ leader, one, other, startUnlisted }) => {
      startUnlisted('e');
      expect(await codeOf(leader.node.replaceMember(one.id, memberOf('d')))).toBe('ERR_TIMEOUT');
      await leader.node.replaceMember('d', memberOf('e'));
      expect(votersOf(leader)).toEqual([leader.id, other.id, 'e'].toSorted());
      expect(leader.node.status().learners).toEqual([]);
    }));

  test('votes although two others with wrong clocks may not', () =>
    withHosts({ size: 1 }, async ({ leader, startUnlisted }) => {
      const ids = ['d', 'e', 'f'];
      ids.map(startUnlisted).slice(1).forEach(SICKNESSES['has a wrong clock']);
      await codeOf(leader.node.changeMembers({ add: ids.map(memberOf) }));
      expect(votersOf(leader)).toEqual(['a', 'd']);
    }));
});

describe.each(Object.keys(LOSSES))('a member whose store is %s', (loss) => {
  test.each([1, 2, 3, 4, 5])('stays removed after a removal at entry %i of its healing', (entry) =>
    withHosts({}, async ({ leader, one, world }) => {
      const { node } = leader;
      const { last } = node.status();
      for (const { disk } of world.members) disk.delays.add(() => world.wait(10));
      LOSSES[loss](one);
      one.start();
      while (node.status().last < last + entry) await world.wait(1);
      let code = 'ERR_MEMBERS_BUSY';
      for (; code === 'ERR_MEMBERS_BUSY'; await world.wait(1)) {
        code = await codeOf(node.removeMember(one.id));
      }
      await world.wait(15_000);
      expect([code, votersOf(leader).includes(one.id)]).toEqual(['done', false]);
    }),
  );

  test('leaves when its replacement comes up late', () =>
    withHosts({}, async ({ leader, one, other, startUnlisted, world }) => {
      const replaced = codeOf(leader.node.replaceMember(one.id, memberOf('d'), PATIENT));
      LOSSES[loss](one);
      one.start();
      await world.wait(15_000);
      startUnlisted('d');
      expect(await replaced).toBe('done');
      await world.wait(15_000);
      expect(votersOf(leader)).toEqual([leader.id, other.id, 'd'].toSorted());
    }));

  test('fails the call in which it was to replace a voter', () =>
    withHosts({}, async ({ leader, one, ready, startUnlisted, world }) => {
      const added = startUnlisted('d');
      await leader.node.addLearner(memberOf('d'));
      await ready();
      LOSSES[loss](added);
      await world.wait(1500);
      startUnlisted('d');
      const call = leader.node.replaceMember(one.id, memberOf('d'), PATIENT);
      await expect(call).rejects.toThrow(`${one.id} is still a member`);
    }));
});

describe('a healing member', () => {
  test.each(['new member', 'learner'])('can be replaced by a %s', (by) =>
    withHosts({}, async (hosts) => {
      const { leader, one, other, startUnlisted, until } = hosts;
      startUnlisted('d');
      if (by === 'learner') await leader.node.addLearner(memberOf('d'));
      await interruptHealing(hosts, one);
      await leader.node.replaceMember(one.id, memberOf('d'));
      one.start();
      await until(() => one.obstacle?.includes('was removed from the cluster'));
      expect(votersOf(leader)).toEqual([leader.id, other.id, 'd'].toSorted());
    }),
  );

  test('holds back new versions until its replacement has their code', () => {
    let isUpgrading = false;
    const create = KvMachine.create.bind(KvMachine);
    const spy = vi.spyOn(KvMachine, 'create').mockImplementation(async (...given) => {
      return Object.assign(await create(...given), !isUpgrading && { version: 17 });
    });
    onTestFinished(() => spy.mockRestore());
    return withHosts({ features: ['machine', 'second-machine'] }, async (hosts) => {
      const { leader, one, other, startUnlisted, until, world } = hosts;
      const upgrade = async (host) => {
        host.build = { ...host.build, version: 2 };
        isUpgrading = true;
        await host.keepDown(() => host.stop());
        await until(() => host.isReady);
        isUpgrading = false;
      };
      const versions = () => [
        leader.node.status().machineVersion,
        ...['shop', 'tally'].map(
          (name) => leader.process.backend.member.machine.find(name).version,
        ),
      ];
      await interruptHealing(hosts, one);
      for (const host of [leader, other]) await upgrade(host);
      const added = startUnlisted('d');
      await world.wait(5000);
      await world.leader.node.replaceMember(one.id, memberOf('d'));
      await world.wait(5000);
      const before = versions();
      expect(before).toEqual([17, 1, 1]);
      world.deployment.memberIds = [leader.id, other.id, 'd'];
      await upgrade(added);
      await until(() => versions().every((version, at) => version > before[at]));
    });
  });

  test('counts as down when another voter is removed', () =>
    withHosts({}, async (hosts) => {
      const { leader, one, other } = hosts;
      await interruptHealing(hosts, one);
      await expect(leader.node.removeMember(other.id)).rejects.toThrow(`${one.id} is silent`);
      await leader.node.changeMembers({ remove: [one.id, other.id] });
    }));

  test('still counts as down while it waits for its data as a learner', () =>
    withHosts({}, async ({ leader, one, other, world }) => {
      wreck(one);
      one.disk.delays.add(() => world.wait(20));
      one.start();
      while (leader.node.status().learners.length === 0) await world.wait(1);
      one.kill();
      await world.wait(1500);
      await expect(leader.node.removeMember(other.id)).rejects.toThrow(`${one.id} is silent`);
    }));

  test('is reported as removed if a new leader interrupts its replacement', () =>
    withHosts({}, async (hosts) => {
      const { leader, one, world } = hosts;
      await interruptHealing(hosts, one);
      for (const { disk } of world.members) disk.delays.add(() => world.wait(10));
      const failure = leader.node.replaceMember(one.id, memberOf('d')).catch((error) => error);
      await world.wait(5);
      await leader.node.transferLeadership();
      expect(await failure).toMatchObject({
        code: 'ERR_MEMBERS_CHANGED',
        outcome: 'unknown',
        message: expect.stringContaining(`has removed ${one.id}`),
      });
    }));

  test('completes the call that has added it with a damaged store', () =>
    withHosts({}, async ({ leader, one }) => {
      wreck(one);
      await leader.node.removeMember(one.id);
      one.start();
      await leader.node.changeMembers({ add: [memberOf(one.id)] }, PATIENT);
      expect(votersOf(leader)).toContain(one.id);
    }));
});

test('a cluster grows if its members get the longer list before the new members start', () =>
  withHosts({}, async ({ startUnlisted, until, world }) => {
    const { deployment, members } = world;
    const { memberIds } = deployment;
    for (const host of members) {
      await host.stop();
      deployment.memberIds = [...memberIds, 'd', 'e'];
      host.start();
      deployment.memberIds = memberIds;
      await until(() => host.isReady);
    }
    const added = [...'de'].map(startUnlisted);
    await until(() => added.every(({ isReady }) => isReady));
    await until(() => world.leader.node.status().voters.length === 5);
  }));

test("a member that the leader's list lacks names the command that adds it", () =>
  withHosts({}, async ({ startUnlisted, world }) => {
    const added = startUnlisted('d');
    await world.wait(15_000);
    expect(added.obstacle).toContain('npx coxswain members add');
  }));
