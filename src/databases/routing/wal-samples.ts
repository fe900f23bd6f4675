// Samples the primary's WAL position over time, for reads with bounded staleness. A standby that
// has replayed a sample's position is at least as fresh as the sample's time. The age of the last
// replayed transaction cannot prove that: it grows while the primary is idle, and does not grow
// while the standby's connection is lost.
import { isLater, type WalPosition } from '../postgres/wal-position.ts';

interface WalSample {
  readonly timeMs: number;
  readonly position: WalPosition;
}

const SPACING_MS = 50;
const MAX_SAMPLES = 200;

export class WalSamples {
  #samples: readonly WalSample[] = [];

  /** `timeMs` is when the query was sent to the primary, not when the response arrived. */
  add(timeMs: number, position: WalPosition): void {
    const last = this.#samples.at(-1);
    if (last !== undefined) {
      // After a failover, the samples from the former primary are void.
      if (position.timeline > last.position.timeline) this.#samples = [];
      else if (timeMs < last.timeMs + SPACING_MS || isLater(last.position, position)) return;
    }
    this.#samples = [...this.#samples, { timeMs, position }].slice(-MAX_SAMPLES);
  }

  /** Returns the earliest position that a server must have replayed to be as fresh as `timeMs`. */
  since(timeMs: number): WalPosition | undefined {
    return this.#samples.find((sample) => sample.timeMs >= timeMs)?.position;
  }
}
