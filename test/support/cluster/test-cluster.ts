// Three members and a worker from `createTestCluster`, on a manual clock, with their warnings.
import type { OwnMachines } from 'coxswain/cluster';
import { createTestCluster, ManualClock, type TestClusterOptions } from 'coxswain/testkit';
import { onTestFinished } from 'vitest';
import { recordingLogger } from '../open-cluster/members.ts';

export async function testCluster<M extends OwnMachines>(options: TestClusterOptions<M> = {}) {
  const clock = options.clock ?? new ManualClock();
  const { lines, logger } = recordingLogger();
  const cluster = await createTestCluster({ workers: 1, clock, logger, ...options });
  onTestFinished(() => cluster.close());
  const run = <T>(promise: PromiseLike<T>) => clock.run(promise, 120_000);
  return { ...cluster, clock, lines, run };
}
