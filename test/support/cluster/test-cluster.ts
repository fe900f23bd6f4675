// Three members and a worker from `createTestCluster`, on a manual clock, with their warnings.
import type { OwnMachines } from 'coxswain/cluster';
import { createTestCluster, ManualClock, type TestClusterOptions } from 'coxswain/testkit';
import { onTestFinished } from 'vitest';
import { recordingLogger } from '../open-cluster/members.ts';

/** The leader, a follower and a worker of a new test cluster. */
export const CALLERS = ['a', 'b', 'w1'];

export async function testCluster<M extends OwnMachines>(options: TestClusterOptions<M> = {}) {
  const clock = options.clock ?? new ManualClock();
  const { lines, logger } = recordingLogger();
  const cluster = await createTestCluster({ workers: 1, clock, logger, ...options });
  onTestFinished(() => cluster.close());
  const run = <T>(promise: PromiseLike<T>) => clock.run(promise, 120_000);
  const processOf = (id: string) =>
    id.startsWith('w')
      ? cluster.workers[Number(id.slice(1)) - 1]
      : cluster.members['abc'.indexOf(id)];
  return { ...cluster, clock, lines, processOf, run };
}
