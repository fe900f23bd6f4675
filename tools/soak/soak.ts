// One soak test, from the start of its processes to the restore of a backup. All that it learns
// goes into the journals.
import { copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { compileScript } from '../../bench/processes/compile-script.ts';
import { recover } from '../../src/maintenance/index.ts';
import { Random } from '../../src/testkit/index.ts';
import { BACKUPS, Deployment, LAST_VERSION, MEMBERS, SLOTS } from './deployment.ts';
import { drawFaults, strike } from './faults.ts';
import { type Journal, openJournal } from './journal.ts';
import { measureFolder, SAMPLE_PERIOD_MS } from './measure.ts';

const FIRST_FAULT_MS = 5000;
const FAULT_PERIOD_MS = 30_000;
/** A short run has one release all the same. */
const MIN_RELEASE_PERIOD_MS = 5 * 60_000;
const BACKUP_TIME = /_(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)\.backup$/;

export async function soak(folder: string, minutes: number, seed: number): Promise<void> {
  const program = await compileScript(new URL('soak-worker.ts', import.meta.url), folder);
  const deployment = new Deployment(program, folder, await findAddresses(2 * MEMBERS.length), seed);
  const journal = openJournal(folder, 'parent');
  // A paused process cannot notice that its parent has ended.
  process.once('exit', () => void deployment.kill());
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  const sampling = setInterval(() => sampleFolders(folder, journal), SAMPLE_PERIOD_MS);
  try {
    await deployment.open();
    journal({ type: 'begin' });
    await strikeFor(deployment, journal, minutes * 60_000, seed);
    journal({ type: 'end' });
    const backup = await keepNewestBackup(deployment);
    await recordStates(deployment);
    await restore(deployment, backup);
  } catch (error) {
    journal({ type: 'failure', message: `the run has stopped: ${(error as Error).message}` });
  } finally {
    clearInterval(sampling);
    await deployment.kill();
  }
}

function sampleFolders(folder: string, journal: Journal): void {
  for (const name of [...MEMBERS, BACKUPS]) {
    const measures = measureFolder(join(folder, name));
    if (measures !== undefined) journal({ type: 'sample', of: `${name}/`, measures });
  }
}

async function strikeFor(deployment: Deployment, journal: Journal, runMs: number, seed: number) {
  const beginMs = performance.now();
  const elapsedMs = () => performance.now() - beginMs;
  const faults = drawFaults(new Random(seed, 'faults'));
  const releasePeriodMs = Math.max(MIN_RELEASE_PERIOD_MS, runMs / (LAST_VERSION - 1));
  for (let [dueMs, releaseMs] = [FIRST_FAULT_MS, 0]; dueMs < runMs; ) {
    await setTimeout(Math.max(0, dueMs - elapsedMs()));
    const struck = await strike(deployment, journal, faults.next().value);
    console.log(`${(dueMs / 60_000).toFixed(1).padStart(6)} min: ${struck}`);
    if (dueMs >= releaseMs) {
      journal({ type: 'release', version: await deployment.release() });
      releaseMs += releasePeriodMs;
    }
    dueMs = Math.max(dueMs + FAULT_PERIOD_MS, elapsedMs());
  }
  await setTimeout(Math.max(0, runMs - elapsedMs()));
  await deployment.settle();
}

interface Backup {
  readonly path: string;
  readonly backupMs: number;
}

/** Copies the next scheduled backup, which is made under load, before the schedule removes it. */
function keepNewestBackup(deployment: Deployment): Promise<Backup> {
  const sinceMs = Date.now();
  const [backups, path] = [
    join(deployment.folder, BACKUPS),
    join(deployment.folder, 'kept.backup'),
  ];
  return deployment.until('no backup was made', async () => {
    for (const name of readdirSync(backups)) {
      const [, year, month, dayAndHour, minute, seconds] = BACKUP_TIME.exec(name) ?? [];
      const backupMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${seconds}`);
      if (!(backupMs >= sinceMs)) continue;
      copyFileSync(join(backups, name), path);
      return { path, backupMs };
    }
    throw new Error(`${backups} has none from after ${new Date(sinceMs).toISOString()}`);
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

async function restore(deployment: Deployment, { backupMs, path }: Backup): Promise<void> {
  const [address = ''] = await findAddresses(1);
  const data = join(deployment.folder, 'restored');
  await recover(path, data, { cluster: 'restored', id: 'r', address });
  const restored = deployment.openRestored({
    name: 'restored',
    id: 'r',
    data,
    members: `r=${address}`,
  });
  await deployment.until('the restored cluster did not answer', () =>
    restored.ask({ type: 'record-restored', backupMs }),
  );
  await restored.stop();
}
