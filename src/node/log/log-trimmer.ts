// Frees the entries that are only kept for lagging followers (`snapshot.keepBytes`) when the disk
// is low. This cannot wait for the next snapshot: there may be no room for it, and a leader with a
// low disk refuses the commands that would make it due.
import { baseOf, type RaftState } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import { type DiskOptions, diskOf } from './disk.ts';

export interface LogTrimmerParts {
  readonly state: Pick<RaftState, 'log' | 'options' | 'snapshots'>;
  readonly options: DiskOptions;
  readonly queue: Pick<EventQueue, 'push'>;
}

export class LogTrimmer {
  readonly #parts: LogTrimmerParts;
  /** The snapshot before which the log was trimmed last. What is left of that log is needed. */
  #trimmedFor: string | undefined;

  constructor(parts: LogTrimmerParts) {
    this.#parts = parts;
  }

  endTurn(): void {
    const { options, queue, state } = this.#parts;
    const { keepBytes = 0, keepEntries } = state.options.snapshot;
    const { latest } = state.snapshots;
    if (keepBytes === 0 || latest === undefined || latest.id === this.#trimmedFor) return;
    if (state.log.base.index >= latest.index - keepEntries) return;
    const { freeBytes = Number.POSITIVE_INFINITY } = diskOf(options);
    // The next snapshot is written before this one is removed.
    if (freeBytes >= options.minFreeBytes + (baseOf(latest)?.bytes ?? 0)) return;
    this.#trimmedFor = latest.id;
    queue.push({ type: 'trim-log' });
  }
}
