// Members in memory, with the steps that an operator takes in a release.
import { onTestFinished } from 'vitest';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { ClusterWorld } from '../../../src/testkit/cluster/cluster-world.ts';
import { ManualClock } from '../../../src/testkit/index.ts';

export async function operated(machines, { size = 3, ...member } = {}) {
  await loadChecksum();
  const clock = new ManualClock();
  const lines: string[] = [];
  const note = (_, message) => void lines.push(message);
  const logger = { debug() {}, info: note, warn: note, error: note };
  const world = new ClusterWorld({ size, workers: 1, clock, logger, seed: 1, member });
  const run = (promise) => clock.run(promise);
  onTestFinished(() => run(world.close()));
  const at = (id) => world.running.get(id).cluster;
  const inner = (id) => world.running.get(id).backend.member;
  for (const id of world.memberIds) await run(world.start(id, machines));
  await run(Promise.all(world.memberIds.map((id) => at(id).ready())));
  return {
    at,
    clock,
    lines,
    run,
    world,
    steps: (id) => inner(id).supervisor.steps,
    stats: (id) => inner(id).stats(),
    health: (id) => at(id).node.metrics().health,
    failureOf: (call) =>
      run(
        call.then(
          () => undefined,
          (error) => error,
        ),
      ),
    /** Restarts these members one by one, and lets the cluster settle. */
    async deploy(ids, next, { emptyDisk = false } = {}) {
      for (const id of ids) {
        await run(world.stop(id));
        if (emptyDisk) world.disks.delete(id);
        await run(world.start(id, next));
        await run(at(id).ready({ timeoutMs: 60_000 }));
      }
      await clock.advance(4000);
    },
    async lead(id) {
      const { node } = world.leader().cluster;
      if (node.id !== id) await run(node.transferLeadership(id));
    },
  };
}
