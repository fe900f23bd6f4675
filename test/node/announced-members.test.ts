// Members that register themselves, with the role that they have.
import type { KvMachine } from 'coxswain/kv';
import { announceMember, ServiceRegistry } from 'coxswain/services';
import { expect, test } from 'vitest';
import { LockCluster } from '../support/services/lock-cluster.ts';

test('members are listed with their roles, which follow an election', async () => {
  const world = await LockCluster.open();
  const { clock, cluster } = world;
  await clock.until(() => world.leader !== undefined);
  const registries = new Map(
    cluster.ids.map((id) => {
      const machine = cluster.machine(id) as KvMachine;
      return [id, new ServiceRegistry({ proposer: cluster.node(id), machine, clock, ttlMs: 3000 })];
    }),
  );
  const view = registries.get('a')?.view('members');
  const roles = () => Object.fromEntries(view?.nodes.map(({ id, role }) => [id, role]) ?? []);
  const all = [...registries].map(([id, registry]) => announceMember(cluster.node(id), registry));
  const registrations = await world.value(Promise.all(all));
  const old = world.leader as string;
  const others = cluster.ids.filter((id) => id !== old);
  const [next = '', last = ''] = others;
  expect(roles()).toEqual({ [old]: 'leader', [next]: 'follower', [last]: 'follower' });
  await world.value(cluster.node(old).transferLeadership(next));
  await clock.until(() => roles()[next] === 'leader' && roles()[old] === 'follower');
  // Nothing is written while nothing changes.
  const revision = view?.revision;
  await clock.advance(1500);
  expect(view?.revision).toBe(revision);
  await world.value(cluster.node(next).demote(last));
  await clock.until(() => roles()[last] === 'learner');
  await world.value(Promise.all(registrations.map((each) => each.deregister())));
  await clock.until(() => view?.nodes.length === 0);
  await world.value(cluster.close());
});

test('a process that is no member yet needs an address', async () => {
  const members = { effective: { voters: [], learners: [] } };
  const node = { id: 'x', status: () => ({ learners: [] }), members: () => members };
  const call = announceMember({ ...node, on: () => 0, off: () => 0 }, { register: () => 0 });
  await expect(call).rejects.toThrow("announceMember: 'x' is not a member yet: pass its address");
});
