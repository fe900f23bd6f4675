// Remembers what a primary had written at which time. A standby that has replayed such a place is
// not older than that time. Nothing else proves it: the age of the last transaction that a standby
// has replayed grows while nobody writes, and does not grow while its connection is lost.
import { isLater, type WalPosition } from '../postgres/wal-position.ts';

interface Mark {
  readonly timeMs: number;
  readonly position: WalPosition;
}

const SPACING_MS = 50;
const MAX_MARKS = 200;

export class FreshnessMarks {
  #marks: readonly Mark[] = [];

  /** `timeMs` is when the primary was asked, not when it answered. */
  add(timeMs: number, position: WalPosition): void {
    const last = this.#marks.at(-1);
    if (last !== undefined) {
      // The history of a former primary does not count any more.
      if (position.timeline > last.position.timeline) this.#marks = [];
      else if (timeMs < last.timeMs + SPACING_MS || isLater(last.position, position)) return;
    }
    this.#marks = [...this.#marks, { timeMs, position }].slice(-MAX_MARKS);
  }

  /** The oldest place that a server must have replayed to be as new as `timeMs`. */
  since(timeMs: number): WalPosition | undefined {
    return this.#marks.find((mark) => mark.timeMs >= timeMs)?.position;
  }
}
