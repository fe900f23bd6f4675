// Retries the release of unused leases and claims in the background. Whatever it cannot release
// expires, because its lease is no longer renewed.
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { backgroundClock, pause, systemClock } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';

/** Further releases are not retried; their leases expire. */
const MAX_PENDING = 1000;
const DELAYS = { firstMs: 20, maxMs: 10_000 };
const ATTEMPT_MS = 10_000;

export class BackgroundCleanup {
  /** For timers that a caller waits for. */
  readonly #clock: Clock;
  /** For background timers, which do not keep the process alive. */
  readonly #background: Clock;
  #pending = 0;

  constructor(clock: Clock | undefined) {
    this.#clock = clock ?? systemClock;
    this.#background = clock ?? backgroundClock;
  }

  /**
   * Retries `work` until it succeeds. Resolves on success, or after `waitMs` while the retries
   * continue. It never rejects.
   */
  async finish(work: (wait: WaitOptions) => Promise<unknown>, waitMs: number): Promise<void> {
    const dueMs = this.#clock.now() + waitMs;
    if (await this.#attempt(work, Math.min(ATTEMPT_MS, waitMs || ATTEMPT_MS))) return;
    if (this.#pending >= MAX_PENDING) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#clock.after(Math.max(0, dueMs - this.#clock.now()), resolve);
      void this.#repeat(work).then(() => {
        cancel();
        resolve();
      });
    });
  }

  async #repeat(work: (wait: WaitOptions) => Promise<unknown>): Promise<void> {
    this.#pending++;
    for (let failures = 1; ; failures++) {
      const delayMs = Math.max(1, retryDelayMs(failures, DELAYS, spread(failures + this.#pending)));
      await pause(this.#background, delayMs, undefined);
      if (await this.#attempt(work, ATTEMPT_MS)) break;
    }
    this.#pending--;
  }

  /** Returns true if the work has succeeded, or never will. */
  async #attempt(
    work: (wait: WaitOptions) => Promise<unknown>,
    timeoutMs: number,
  ): Promise<boolean> {
    try {
      await work({ timeoutMs });
      return true;
    } catch (error) {
      return isPermanent(error);
    }
  }
}

/** True for a permanent error: the member was closed, or will never accept the command. */
export function isPermanent(error: unknown): boolean {
  return error instanceof CoxswainError && !error.retryable && error.outcome !== 'unknown';
}

/** Maps integers evenly onto [0, 1), as jitter. It is deterministic, so simulations repeat. */
export function spread(number: number): number {
  return (number * 0.618034) % 1;
}
