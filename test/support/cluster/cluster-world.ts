// The members `a`, `b` and `c` below `createTestCluster`, for tests that swap their disks, slow
// their network, or give each other code.
import type { OwnMachines } from 'coxswain/cluster';
import { ManualClock } from 'coxswain/testkit';
import { onTestFinished } from 'vitest';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { ClusterWorld, type WorldOptions } from '../../../src/testkit/cluster/cluster-world.ts';
import { recordingLogger } from '../open-cluster/members.ts';

export async function clusterWorld(member: WorldOptions['member'] = {}) {
  await loadChecksum();
  const clock = new ManualClock();
  const { lines, logger } = recordingLogger();
  const world = new ClusterWorld({ size: 3, workers: 0, clock, logger, seed: 1, member });
  const run = <T>(promise: PromiseLike<T>) => clock.run(promise, 120_000);
  onTestFinished(() => run(world.close()));
  const start = async (id: string, machines: OwnMachines = {}) =>
    (await run(world.start(id, machines))).cluster;
  const startAll = async (machinesOf: (id: string) => OwnMachines = () => ({})) => {
    const members = [];
    for (const id of world.memberIds) members.push(await start(id, machinesOf(id)));
    await run(Promise.all(members.map((each) => each.ready())));
    return members;
  };
  return { clock, lines, run, start, startAll, world };
}
