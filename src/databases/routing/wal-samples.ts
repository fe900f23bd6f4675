// Samples the primary's WAL position over time, for reads with bounded staleness. A standby that
// has replayed a sample's position is at least as fresh as the sample's time. The age of the last
// replayed transaction cannot prove that: it grows while the primary is idle, and does not grow
// while the standby's connection is lost.
import { isLater, type WalPosition } from '../postgres/wal-position.ts';

interface Mark {
  readonly timeMs: number;
  readonly position: WalPosition;
}

const SPACING_MS = 50;
const MAX_MARKS = 200;

export class FreshnessMarks {
  #marks: readonly Mark[] = [];

  /** `timeMs` is when the query was sent to the primary, not when the response arrived. */
  add(timeMs: number, position: WalPosition): void {
    const last = this.#marks.at(-1);
    if (last !== undefined) {
      // After a failover, the samples from the former primary are void.
      if (position.timeline > last.position.timeline) this.#marks = [];
      else if (timeMs < last.timeMs + SPACING_MS || isLater(last.position, position)) return;
    }
    this.#marks = [...this.#marks, { timeMs, position }].slice(-MAX_MARKS);
  }

  /** Returns the earliest position that a server must have replayed to be as fresh as `timeMs`. */
  since(timeMs: number): WalPosition | undefined {
    return this.#marks.find((mark) => mark.timeMs >= timeMs)?.position;
  }
}
