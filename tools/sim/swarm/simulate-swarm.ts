// One run: the cluster starts, the storm of events passes, and the ending collects the evidence.
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { machinesOf } from './application/machines.ts';
import { Workload } from './application/workload.ts';
import { type Violation, violationsIn } from './checks/promises.ts';
import { playCalm } from './endings/calm.ts';
import { problemsOn, recoverFrom } from './endings/offline-tools.ts';
import { tryRestores } from './endings/restores.ts';
import { Storm } from './events/storm.ts';
import { failureOf, type History } from './history.ts';
import { SICK_MS } from './plans/gray-plan.ts';
import type { Plan } from './plans/plan.ts';
import { withoutLeftovers } from './world/leftovers.ts';
import { Sampler } from './world/sampler.ts';
import { withSeededEntropy } from './world/seeded-entropy.ts';
import { World } from './world/world.ts';

export interface SwarmReport {
  readonly violations: readonly Violation[];
  readonly history: History;
  readonly trace: readonly string[];
}

const START_MS = 30_000;
const WARM_MS = 3000;
const LOOK_MS = 10_000;

class EarlyEnd extends Error {}

/** With `wanted`, the run ends soon after the violation of that name. Runs must not overlap. */
export async function simulateSwarm(plan: Plan, wanted?: string): Promise<SwarmReport> {
  await loadChecksum();
  const world = new World(plan, { machinesOf, start: (process) => new Workload(process).start() });
  const { history, trace } = world;
  const look = () => {
    if (wanted === undefined || world.now % LOOK_MS !== 0) return;
    if (violationsIn(history).some(({ name }) => name === wanted)) throw new EarlyEnd();
  };
  const escaped = (error: unknown) => {
    if (!(error instanceof EarlyEnd)) history.errors.push(failureOf(error));
  };
  process.on('unhandledRejection', escaped);
  try {
    return await withoutLeftovers(async () => {
      await withSeededEntropy(plan.seed, () => play(world, look)).catch(escaped);
      const violations = violationsIn(history);
      // The library's list of held locks would keep the whole world in memory.
      for (const host of world.everyone) host.process?.end();
      await world.clock.settle();
      return { violations, history, trace };
    });
  } finally {
    process.off('unhandledRejection', escaped);
  }
}

async function play(world: World, look: () => void): Promise<void> {
  const { history, plan } = world;
  const sampler = new Sampler(world);
  const storm = new Storm(world);
  await world.run(warmUp(world));
  sampler.start();
  if (plan.ending === 'sick') return world.run(playSick(world, storm, sampler), look);
  await world.run(storm.play(), look);
  await world.run(playCalm(world, sampler), look);
  sampler.stop();
  for (const { damage, image } of sampler.scrubbed) {
    history.scrubs.push({ damage, problems: await problemsOn(image) });
  }
  for (const { images, ...wreck } of storm.wrecks) {
    history.salvages.push({ ...wreck, result: (await recoverFrom(world, images)).result });
  }
  if (history.finalState !== undefined) await tryRestores(world, history.finalState);
}

/** Afterwards, even the first event finds data and snapshots to damage. */
async function warmUp(world: World): Promise<void> {
  const { everyone, members } = world;
  for (const host of everyone) host.start();
  const hasStarted = await world.until(() => everyone.every(({ isReady }) => isReady), START_MS);
  if (!hasStarted) throw new Error('the cluster has not started');
  // A snapshot is incremental only if most of the state is unchanged.
  const keys = world.leader?.process?.cluster?.keys('ballast');
  for (const count of world.has('snapshots') ? [20, 1] : []) {
    await Promise.all(
      Array.from({ length: count }, (_, at) => keys?.set(`${count}-${at}`, 'x'.repeat(1000))),
    );
    await world.wait(500);
    await Promise.all(members.map(({ node }) => node?.takeSnapshot()));
  }
  await world.wait(WARM_MS);
}

/** Closes the sick members while they are still sick. */
async function playSick(world: World, storm: Storm, sampler: Sampler): Promise<void> {
  void storm.play();
  await world.wait(SICK_MS);
  sampler.stop();
  world.history.sickUntilMs = world.now;
  world.idleness++;
  const sick = world.members.filter(({ faults, isDamaged }) => faults.length > 0 || isDamaged);
  await Promise.all(sick.map((host) => host.stop()));
}
