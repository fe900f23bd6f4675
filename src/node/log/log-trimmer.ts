// Frees the log when the disk runs short of space.
//
// The problem: a leader with a low disk refuses the commands that would make the next snapshot due.
// If its own log has filled the disk, nothing would ever remove that log.
//
// The rule: the room on a disk is its free space beyond `minFreeBytes` and the next snapshot, which
// is written before the last one is removed. Entries before the latest snapshot are removed once
// they take more than that room. Once those after it do, a snapshot is taken.
import type { RaftState } from '../../raft/index.ts';
import { baseOf, bytesOf } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import { type DiskOptions, diskOf } from './disk.ts';

export interface LogTrimmerParts {
  readonly state: Pick<RaftState, 'applied' | 'log' | 'now' | 'role' | 'snapshots'>;
  readonly options: DiskOptions;
  readonly queue: Pick<EventQueue, 'push'>;
}

/** A shorter log is not worth a snapshot. */
const MIN_FREED_BYTES = 1024 * 1024;
/** A snapshot has to free this share of its own length, or less while commands are refused. */
const FREED_SHARE = 1 / 4;
const FREED_SHARE_IF_LOW = 1 / 16;
/** With this much room beyond the log, a follower looks at its disk once in `CALM_MS`. */
const CALM_SPARE_BYTES = 1024 ** 3;
const CALM_MS = 2000;

export class LogTrimmer {
  readonly #parts: LogTrimmerParts;
  /** The last trim. The same one again would remove nothing. */
  #trimmed: { readonly snapshot: string; readonly isLow: boolean } | undefined;
  #calm: { readonly covered: number; untilBytes: number; untilMs: number } | undefined;

  constructor(parts: LogTrimmerParts) {
    this.#parts = parts;
  }

  endTurn(): void {
    const { options, queue, state } = this.#parts;
    const { applied, log, snapshots } = state;
    const { latest } = snapshots;
    const covered = latest?.index ?? 0;
    // Nothing can be removed before the snapshot is restored, as after a start.
    if (Math.min(applied, log.durable) < covered) return;
    const keptBytes = covered > log.base.index ? bytesOf(log, 1, covered + 1) : 0;
    const newBytes = bytesOf(log, covered + 1, applied + 1);
    if (keptBytes === 0 && newBytes < MIN_FREED_BYTES) return;
    if (!this.#isDue(covered, newBytes)) return;
    const { freeBytes = Number.POSITIVE_INFINITY, isLow } = diskOf(options);
    const snapshotBytes = baseOf(latest)?.bytes ?? 0;
    const roomBytes = freeBytes - options.minFreeBytes - snapshotBytes;
    const spareBytes = roomBytes - keptBytes - newBytes;
    this.#calm =
      spareBytes < CALM_SPARE_BYTES
        ? undefined
        : { covered, untilBytes: newBytes + CALM_SPARE_BYTES / 4, untilMs: state.now + CALM_MS };
    if (latest !== undefined && keptBytes > Math.max(0, roomBytes)) this.#trim(latest.id, isLow);
    if (snapshots.taking || snapshots.wanted > covered) return;
    const worthBytes = snapshotBytes * (isLow ? FREED_SHARE_IF_LOW : FREED_SHARE);
    if (newBytes < Math.max(roomBytes, worthBytes, MIN_FREED_BYTES)) return;
    queue.push({ type: 'take-snapshot', index: applied, isWhole: false });
  }

  /**
   * Asking for the free space starts a system call, so a disk with much room is asked seldom. A
   * leader always asks, because it refuses commands as soon as something else has filled its disk.
   */
  #isDue(covered: number, newBytes: number): boolean {
    const { now, role } = this.#parts.state;
    const calm = this.#calm;
    if (role === 'leader' || calm === undefined || calm.covered !== covered) return true;
    return newBytes >= calm.untilBytes || now >= calm.untilMs;
  }

  #trim(snapshot: string, isLow: boolean): void {
    if (this.#trimmed?.snapshot === snapshot && (this.#trimmed.isLow || !isLow)) return;
    this.#trimmed = { snapshot, isLow };
    this.#parts.queue.push({ type: 'trim-log', isLow });
  }
}
