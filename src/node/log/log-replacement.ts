// Replaces the log up to one entry with a whole snapshot, after damage or for a purge.
import type { RaftState } from '../../raft/index.ts';
import { baseOf } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';

export interface LogReplacementParts {
  readonly state: Pick<RaftState, 'applied' | 'log' | 'options' | 'snapshots'>;
  readonly queue: Pick<EventQueue, 'push'>;
}

export class LogReplacement {
  readonly #parts: LogReplacementParts;
  #upTo: number;
  #hasAsked = false;
  /** The snapshot up to which the log was last trimmed. */
  #trimmedTo: string | undefined;

  /** Create it once the store writes new entries to other files. */
  constructor(parts: LogReplacementParts) {
    this.#parts = parts;
    this.#upTo = parts.state.log.last;
  }

  /** The last entry to replace. A new leader may remove uncommitted entries. */
  get upTo(): number {
    this.#upTo = Math.min(this.#upTo, this.#parts.state.log.last);
    return this.#upTo;
  }

  get isApplied(): boolean {
    const { applied, log } = this.#parts.state;
    return Math.min(applied, log.durable) >= this.upTo;
  }

  get hasSnapshot(): boolean {
    return (firstPartOf(this.#parts.state)?.index ?? -1) >= this.upTo;
  }

  get isTrimmed(): boolean {
    return this.#parts.state.log.base.index >= this.upTo;
  }

  /** Call it at the end of each turn. With `keepsLater`, no entry after `upTo` is removed. */
  advance(keepsLater: boolean = false): void {
    const { queue, state } = this.#parts;
    const index = this.upTo;
    if (!this.isApplied) return;
    if (this.hasSnapshot) {
      const id = firstPartOf(state)?.id;
      const trim = { type: 'trim-log', isLow: true, ...(keepsLater && { upTo: index }) } as const;
      if (this.#trimmedTo !== id) queue.push(trim);
      this.#trimmedTo = id;
    } else if (!this.#hasAsked) {
      this.#hasAsked = true;
      // An incremental snapshot would build on the files that have to go.
      const isWhole = state.options.snapshot.isShallow !== true;
      queue.push({ type: 'take-snapshot', index, isWhole });
    }
  }
}

/** The latest snapshot, or the one on which it builds if it is incremental. */
export function firstPartOf({
  snapshots: { latest },
}: Pick<RaftState, 'snapshots'>): { readonly id: string; readonly index: number } | undefined {
  return baseOf(latest) ?? latest;
}
