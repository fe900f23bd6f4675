// Restores backups and points in time from a running soak test. Each restored cluster writes its
// state to a journal.
import { linkSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { parseBackupName } from '../../src/backups/index.ts';
import { machineHistory, previewRestore, recover } from '../../src/maintenance/index.ts';
import type { Random } from '../../src/testkit/index.ts';
import { BACKUPS, type Deployment } from './deployment.ts';
import type { RestorePoint } from './journal.ts';

/** The archive reaches back for a minute. A target this old is often within the last fault. */
const OLDEST_TARGET_MS = 15_000;
/** The entry of the newest event is among this many before the target. */
const NEAR_ENTRIES = 100;
/** These errors end when every member has written its next file. */
const NOT_YET_ARCHIVED: readonly unknown[] = ['ERR_INVALID_OPTION', 'ERR_COMPACTED'];

/** Restores the next scheduled backup, which is made under load, without the archive. */
export async function restoreNextBackup(deployment: Deployment): Promise<void> {
  const sinceMs = Date.now();
  const backups = join(deployment.folder, BACKUPS);
  const path = join(deployment.folder, 'kept.backup');
  const backupMs = await deployment.until('no backup was made', async () => {
    const all = readdirSync(backups).flatMap((name) => parseBackupName(name) ?? []);
    const next = all.find(({ atMs }) => atMs >= sinceMs);
    if (next === undefined) throw new Error(`none is from ${new Date(sinceMs).toISOString()} on`);
    linkSync(join(backups, next.name), path);
    return next.atMs;
  });
  await restore(deployment, path, { backupMs });
}

/** Restores a recent time, or the entry just before or after the newest event of the recorder. */
export async function restorePoint(deployment: Deployment, by: 'index' | 'time', random: Random) {
  const index = await deployment.until('the newest event was not read', () =>
    deployment.in('a').ask<number>({ type: 'newest-index' }),
  );
  const target =
    by === 'index'
      ? { until: index + random.integer(0, 1) }
      : { untilMs: Date.now() - random.integer(0, OLDEST_TARGET_MS) };
  // The copy stays, because it is the evidence for a finding.
  const copy = join(deployment.folder, `archive-${target.until ?? target.untilMs}`);
  await deployment.until(`the archive did not reach ${JSON.stringify(target)}`, async () => {
    linkFiles(join(deployment.folder, BACKUPS), copy);
    // `recover` reports any other error.
    await previewRestore(copy, target).catch((error: { code?: string }) => {
      if (NOT_YET_ARCHIVED.includes(error.code)) throw error;
    });
  });
  const { until } = target;
  const point = until === undefined ? target : { until, lastEvent: await lastEventIn(copy, until) };
  await restore(deployment, copy, point);
}

/** Only the log tells which steps share an entry, and so are restored together. */
async function lastEventIn(archive: string, until: number): Promise<number> {
  const range = { machine: 'recorder', path: 'count', from: until - NEAR_ENTRIES, until };
  const records = await Array.fromAsync(machineHistory(archive, range));
  return Number(records.findLast(({ index }) => index < until)?.changes[0]?.value ?? 0);
}

/** The members go on removing old files. This throws if one of them is removed meanwhile. */
function linkFiles(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  mkdirSync(to);
  for (const name of readdirSync(from)) {
    if (!name.endsWith('.partial')) linkSync(join(from, name), join(to, name));
  }
}

async function restore(deployment: Deployment, from: string, point: RestorePoint): Promise<void> {
  const [address = ''] = await findAddresses(1);
  const { backupMs, until, untilMs } = point;
  const data = join(deployment.folder, `restored-${backupMs ?? until ?? untilMs}`);
  await recover(from, data, {
    cluster: 'restored',
    id: 'r',
    address,
    ...(until !== undefined && { until }),
    ...(untilMs !== undefined && { untilMs }),
  });
  const members = `r=${address}`;
  const restored = deployment.openRestored({ name: 'restored', id: 'r', data, members });
  await deployment.until('the restored cluster did not answer', () =>
    restored.ask({ type: 'record-restored', point }),
  );
  await restored.stop();
  rmSync(data, { recursive: true });
}
