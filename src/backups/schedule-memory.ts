// What a schedule knows that the names in its store do not show: failed uploads, and gaps. A
// restart forgets this record, and `planBackups` then keeps more backups until an upload has
// succeeded. All times are by the monotonic clock.
import type { NamedBackup } from './backup-name.ts';

export interface ScheduleMemory {
  /** The name of the last upload that the store has confirmed. */
  readonly confirmed: string | undefined;
  /** Uploads that failed, oldest first. A store that lists one may have only a part of it. */
  readonly failed: readonly string[];
  /** Since when the store has refused every upload, as a full store would. */
  readonly refusedSinceMs: number | undefined;
  /** The number of restarts of the archive, and losses of files, that no backup follows yet. */
  readonly gaps: number;
  /** A gap does not wake the schedule before this time. */
  readonly mendFromMs: number;
  /** The pause after the next upload, before a gap wakes the schedule again. */
  readonly mendPauseMs: number;
}

export type ScheduleEvent =
  | { readonly type: 'period' | 'gap' | 'made-room' }
  | { readonly type: 'listed'; readonly backups: readonly NamedBackup[] }
  /** `isRefused` is false if the upload timed out, or if the node could not make the backup. */
  | { readonly type: 'failed'; readonly name: string; readonly isRefused: boolean }
  /** `gaps` is their number when the upload began. */
  | { readonly type: 'confirmed'; readonly name: string; readonly gaps: number };

export const EMPTY_MEMORY: ScheduleMemory = {
  confirmed: undefined,
  failed: [],
  refusedSinceMs: undefined,
  gaps: 0,
  mendFromMs: 0,
  mendPauseMs: 0,
};

/**
 * The pause between extra backups doubles within a period. On a low disk, the snapshot for each
 * backup causes the next gap.
 */
const FIRST_MEND_PAUSE_MS = 1000;
const LONGEST_MEND_PAUSE_MS = 300_000;
/** How many failed uploads are remembered without being listed. A store may complete one late. */
const UNLISTED_FAILURES = 100;

export function remember(
  memory: ScheduleMemory,
  event: ScheduleEvent,
  nowMs: number,
): ScheduleMemory {
  const { failed, gaps, mendPauseMs, refusedSinceMs } = memory;
  switch (event.type) {
    case 'period':
      return { ...memory, mendPauseMs: 0 };
    case 'gap':
      return { ...memory, gaps: gaps + 1 };
    case 'made-room':
      return { ...memory, refusedSinceMs: undefined };
    case 'listed': {
      const listed = new Set(event.backups.map(({ name }) => name));
      const recent = failed.length - UNLISTED_FAILURES;
      return {
        ...memory,
        failed: failed.filter((name, at) => at >= recent || listed.has(name)),
        // An upload that has left a file was not refused.
        refusedSinceMs: listed.has(failed.at(-1) ?? '') ? undefined : refusedSinceMs,
      };
    }
    case 'failed':
      return {
        ...memory,
        failed: [...failed, event.name],
        refusedSinceMs: event.isRefused ? (refusedSinceMs ?? nowMs) : undefined,
      };
    case 'confirmed':
      return {
        confirmed: event.name,
        failed,
        refusedSinceMs: undefined,
        gaps: Math.max(0, gaps - event.gaps),
        mendFromMs: nowMs + mendPauseMs,
        mendPauseMs: Math.min(2 * mendPauseMs || FIRST_MEND_PAUSE_MS, LONGEST_MEND_PAUSE_MS),
      };
  }
}

/** The listed backups without the failed uploads. */
export function completeOf(
  backups: readonly NamedBackup[],
  memory: ScheduleMemory,
): readonly NamedBackup[] {
  const failed = new Set(memory.failed);
  return backups.filter(({ name }) => !failed.has(name));
}
