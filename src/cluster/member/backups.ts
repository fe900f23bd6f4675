// Backs up a member once in each period, and removes its oldest backups.
//
// A backup gets its name only when it is complete, and old ones are removed only after that. The
// name has the incarnation of the store: a member that founds its cluster again after it has lost
// its disk must not push out the earlier backups. The id of the cluster would be the same.
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, Logger } from '../../contracts/index.ts';
import { makeFolder, syncFolder } from '../../disk/index.ts';
import { pause } from '../../host/index.ts';
import { parseSchedule } from '../jobs/schedule.ts';
import type { ClusterOptions } from '../options/options.ts';
import type { MemberNode } from './member-proposer.ts';

export interface BackupLoop extends NonNullable<ClusterOptions['backups']> {
  readonly node: MemberNode;
  readonly incarnation: string | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** The wall clock may be set, so no pause is longer. A backup that failed is repeated then. */
const LONGEST_PAUSE_MS = 60_000;
const TIME = /^\d{8}T\d{6}Z$/;

/** Resolves when `signal` has aborted. It never rejects. */
export async function keepBackups(loop: BackupLoop): Promise<void> {
  const { clock, everyMs, folder, logger, signal } = loop;
  const schedule = parseSchedule(everyMs, undefined, clock.wallMs());
  for (let doneMs: number | undefined; !signal.aborted; ) {
    const dueMs = schedule.latest(clock.wallMs());
    try {
      if (dueMs !== doneMs) await backUpOnce(loop, dueMs);
      doneMs = dueMs;
    } catch (err) {
      if (signal.aborted) return;
      logger.error({ err, folder }, 'a backup failed, and will be repeated');
    }
    const untilNextMs = schedule.next(dueMs) - clock.wallMs();
    await pause(clock, Math.max(1, Math.min(untilNextMs, LONGEST_PAUSE_MS)), signal);
  }
}

async function backUpOnce(loop: BackupLoop, dueMs: number): Promise<void> {
  const { folder, incarnation, keep, node, signal } = loop;
  const prefix = `${encodeURIComponent(node.id)}_${incarnation}_`;
  const name = prefix + new Date(dueMs).toISOString().replace(/[-:]|\.\d+/g, '');
  const remove = (own: string) => rm(join(folder, own), { recursive: true, force: true });
  await makeFolder(folder);
  const all = await readdir(folder);
  if (!all.includes(name)) {
    const partial = `${prefix}partial`;
    await remove(partial);
    await node.backup(join(folder, partial), { signal });
    await rename(join(folder, partial), join(folder, name));
    await syncFolder(folder);
  }
  const isOwn = (one: string) => one.startsWith(prefix) && TIME.test(one.slice(prefix.length));
  const older = all.filter((one) => isOwn(one) && one < name).sort();
  const surplus = Math.max(0, older.length + 1 - keep);
  for (const one of older.slice(0, surplus)) await remove(one);
}
