// Limits the bandwidth used for one peer. The size of a response is not known in advance, so each
// exchange is paid for afterwards, by a delay before the next one.
import type { Clock } from '../../contracts/index.ts';
import { pause } from '../../host/index.ts';
import type { BatchLimits } from '../protocol/index.ts';

export class BandwidthLimiter {
  readonly #clock: Clock;
  readonly #bytesPerSec: number;
  /** The time at which all bytes transferred so far are paid for. */
  #paidMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, bytesPerSec: number) {
    this.#clock = clock;
    this.#bytesPerSec = bytesPerSec;
  }

  spend(bytes: number): void {
    this.#paidMs = Math.max(this.#paidMs, this.#clock.now()) + (1000 * bytes) / this.#bytesPerSec;
  }

  /** Resolves when the next request may be sent, or when `signal` is aborted. */
  async wait(signal: AbortSignal): Promise<void> {
    const leftMs = this.#paidMs - this.#clock.now();
    if (leftMs > 0) await pause(this.#clock, leftMs, signal);
  }

  /** Waits until the next batch is allowed, and limits it to one second's worth of bytes. */
  async next({ maxBytes, maxKeys }: BatchLimits, signal: AbortSignal): Promise<BatchLimits> {
    await this.wait(signal);
    return { maxKeys, maxBytes: Math.min(maxBytes, this.#bytesPerSec) };
  }
}
