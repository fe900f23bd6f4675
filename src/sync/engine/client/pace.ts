// Keeps the exchanges with one peer within a number of bytes a second. The length of an answer is
// not known beforehand, so each exchange is paid for afterwards, by a pause before the next one.
import type { Clock } from '../../../contracts/index.ts';
import { pause } from '../../../host/index.ts';
import type { BatchLimits } from '../../stream/index.ts';

export class Pace {
  readonly #clock: Clock;
  readonly #bytesPerSec: number;
  /** When everything that has travelled so far is paid for. */
  #paidMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, bytesPerSec: number) {
    this.#clock = clock;
    this.#bytesPerSec = bytesPerSec;
  }

  spend(bytes: number): void {
    this.#paidMs = Math.max(this.#paidMs, this.#clock.now()) + (1000 * bytes) / this.#bytesPerSec;
  }

  /** Resolves when the next question may be asked, or when `signal` is aborted. */
  async wait(signal: AbortSignal): Promise<void> {
    const leftMs = this.#paidMs - this.#clock.now();
    if (leftMs > 0) await pause(this.#clock, leftMs, signal);
  }

  /** Waits for the next batch, and limits it to the bytes of one second. */
  async next({ maxBytes, maxKeys }: BatchLimits, signal: AbortSignal): Promise<BatchLimits> {
    await this.wait(signal);
    return { maxKeys, maxBytes: Math.min(maxBytes, this.#bytesPerSec) };
  }
}
