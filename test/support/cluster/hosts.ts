// Members of `openCluster` on simulated hosts, whose disks and clocks a test can break.
import { expect } from 'vitest';
import { machinesOf } from '../../../tools/sim/swarm/application/machines.ts';
import { Host } from '../../../tools/sim/swarm/world/host.ts';
import { DATA } from '../../../tools/sim/swarm/world/host-disk.ts';
import { MIN_FREE_BYTES } from '../../../tools/sim/swarm/world/member-options.ts';
import { World } from '../../../tools/sim/swarm/world/world.ts';

export const SICKNESSES = {
  'has a hung disk': ({ disk }) => disk.delays.add(() => new Promise(() => {})),
  'has a low disk': ({ disk }) => Object.assign(disk, { freeBytes: MIN_FREE_BYTES / 2 }),
  'has a wrong clock': (host) => Object.assign(host, { clockErrorMs: -600_000 }),
};

export const keysOf = (host) => host.process.cluster.keys('orders');
export const filesIn = (host, part) =>
  host.disk.filesIn(`${DATA}/${part}`).filter((path) => !path.endsWith('spare'));
export const codeOf = (call) =>
  call.then(
    () => 'done',
    ({ code }) => code,
  );

export async function countKeys(host) {
  let count = 0;
  for await (const _ of keysOf(host).list()) count++;
  return count;
}

/** Runs `story` on members with 20 keys, of which a snapshot has the first 10. */
export async function withHosts({ size = 3, features = [], machines = machinesOf, member }, story) {
  const all = ['quick-replace', 'snapshots', ...features];
  const plan = { seed: 1, size, ending: 'calm', features: all, events: [] };
  const world = new World(plan, { machinesOf: machines, start() {} }, { member });
  const trace = () => world.trace.slice(-40).join('\n');
  const until = async (isTrue) => expect(await world.until(isTrue, 90_000), trace()).toBe(true);
  const ready = () => until(() => world.everyone.every(({ isReady }) => isReady));
  const logOf = ({ id }) => world.trace.filter((line) => line.includes(`  ${id} `)).join('\n');
  /** Starts a member that only its own list has. */
  const startUnlisted = (id) => {
    const { deployment, hosts } = world;
    const { memberIds } = deployment;
    if (!hosts.has(id)) hosts.set(id, new Host(world, id, true));
    deployment.memberIds = [...memberIds, id];
    hosts.get(id).start();
    deployment.memberIds = memberIds;
    return hosts.get(id);
  };
  const run = async () => {
    for (const host of world.everyone) host.start();
    await ready();
    const { leader, members } = world;
    for (let at = 0; at < 20; at++) {
      for (const host of at === 10 ? members : []) {
        await countKeys(host);
        await host.node.takeSnapshot();
      }
      await keysOf(leader).set(`${at}`, `order-${at}-`);
    }
    await world.wait(1500);
    const [one, other] = members.filter((host) => host !== leader);
    await story({ world, leader, one, other, until, ready, logOf, startUnlisted });
  };
  await world.run(run()).finally(() => {
    for (const host of world.everyone) host.kill();
  });
}

/** Ends the process, and deletes its vote file. */
export function wreck(host) {
  host.kill();
  host.disk.delete(`${DATA}/vote`);
}

/** The host's process ends after the leader has removed it, and before it has an empty store. */
export async function interruptHealing({ until, world }, host) {
  wreck(host);
  host.disk.afterRename = () => host.kill();
  host.start();
  await until(() => host.process === undefined);
  host.disk.afterRename = undefined;
  expect(world.leader.node.status().voters).not.toContain(host.id);
}
