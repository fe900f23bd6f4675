// One soak test, from the start of its processes to the end of its load. All that it learns
// goes into the journals.
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Random } from '../../src/testkit/index.ts';
import { BACKUPS, Deployment, LAST_VERSION, MEMBERS, SLOTS } from './deployment.ts';
import { drawFaults, strike } from './faults.ts';
import { type Action, type Journal, openJournal } from './journal.ts';
import { measureFolder, SAMPLE_PERIOD_MS } from './measure.ts';
import { restoreNextBackup, restorePoint } from './restores.ts';

const FIRST_FAULT_MS = 5000;
const FAULT_PERIOD_MS = 30_000;
/** A short run has one release all the same. */
const MIN_RELEASE_PERIOD_MS = 5 * 60_000;
/** A point-in-time restore follows each fault with a number that is a multiple of this. */
const FAULTS_PER_RESTORE = 3;

export interface SoakPlan {
  readonly minutes: number;
  readonly seed: number;
  readonly actions: readonly Action[];
}

export async function soak(folder: string, plan: SoakPlan): Promise<void> {
  const { seed } = plan;
  const deployment = new Deployment(folder, seed);
  const journal = openJournal(folder, 'parent');
  const sampling = setInterval(() => sampleFolders(folder, journal), SAMPLE_PERIOD_MS);
  const play = async () => {
    await deployment.open();
    journal({ type: 'begin' });
    await strikeFor(deployment, journal, plan);
    journal({ type: 'end' });
    const random = new Random(seed, 'last restore');
    await Promise.all([restoreNextBackup(deployment), restorePoint(deployment, 'index', random)]);
    await recordStates(deployment);
  };
  try {
    await deployment.run(play);
  } catch (error) {
    journal({ type: 'failure', message: `the run has stopped: ${(error as Error).message}` });
  } finally {
    clearInterval(sampling);
  }
}

function sampleFolders(folder: string, journal: Journal): void {
  for (const name of [...MEMBERS, BACKUPS]) {
    const measures = measureFolder(join(folder, name));
    if (measures !== undefined) journal({ type: 'sample', of: `${name}/`, measures });
  }
}

async function strikeFor(deployment: Deployment, journal: Journal, plan: SoakPlan) {
  const { actions, minutes, seed } = plan;
  const runMs = minutes * 60_000;
  const beginMs = performance.now();
  const elapsedMs = () => performance.now() - beginMs;
  const faults = drawFaults(new Random(seed, 'faults'), actions);
  const restores = new Random(seed, 'restores');
  const releasePeriodMs = Math.max(MIN_RELEASE_PERIOD_MS, runMs / (LAST_VERSION - 1));
  for (let [dueMs, releaseMs, count] = [FIRST_FAULT_MS, 0, 1]; dueMs < runMs; count++) {
    await setTimeout(Math.max(0, dueMs - elapsedMs()));
    const struck = await strike(deployment, journal, faults.next().value);
    console.log(`${(dueMs / 60_000).toFixed(1).padStart(6)} min: ${struck}`);
    if (count % FAULTS_PER_RESTORE === 0) {
      await restorePoint(deployment, count % 2 === 0 ? 'index' : 'time', restores);
    }
    if (dueMs >= releaseMs) {
      journal({ type: 'release', version: await deployment.release() });
      releaseMs += releasePeriodMs;
    }
    dueMs = Math.max(dueMs + FAULT_PERIOD_MS, elapsedMs());
  }
  await setTimeout(Math.max(0, runMs - elapsedMs()));
  await deployment.settle();
  await deployment.until(`version ${deployment.version} of the ledger never ran`, async () => {
    const active = await deployment.in('a').ask<number>({ type: 'ledger-version' });
    if (active !== deployment.version) throw new Error(`version ${active} is active`);
  });
}

async function recordStates(deployment: Deployment): Promise<void> {
  await deployment.askAll({ type: 'stop-load' });
  await deployment.until('the timers and messages did not end', async () => {
    const { pending } = await deployment.statusOf('a');
    if (pending > 0) throw new Error(`${pending} are pending`);
  });
  await deployment.askAll({ type: 'record-state' });
  for (const slot of [...SLOTS].reverse()) await deployment.in(slot).stop();
}
