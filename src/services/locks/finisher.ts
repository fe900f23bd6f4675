// Gives back what nobody uses any more, however often that takes. What it cannot give back ends by
// itself, because its lease is not renewed.
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { backgroundClock, pause, systemClock } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';

/** More than so many are left to end by themselves. */
const MAX_PENDING = 1000;
const DELAYS = { firstMs: 20, maxMs: 10_000 };
const ATTEMPT_MS = 10_000;

export class Finisher {
  /** For what a caller waits for. */
  readonly #clock: Clock;
  /** Without a caller, it does not keep the process alive. */
  readonly #background: Clock;
  #pending = 0;

  constructor(clock: Clock | undefined) {
    this.#clock = clock ?? systemClock;
    this.#background = clock ?? backgroundClock;
  }

  /**
   * Repeats `work` until it succeeds. Resolves then, or after `patienceMs` while it goes on. It
   * never rejects.
   */
  async finish(work: (wait: WaitOptions) => Promise<unknown>, patienceMs: number): Promise<void> {
    if (await this.#attempt(work)) return;
    if (this.#pending >= MAX_PENDING) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#clock.after(patienceMs, resolve);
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
      if (await this.#attempt(work)) break;
    }
    this.#pending--;
  }

  /** Returns whether it is done, or never will be. */
  async #attempt(work: (wait: WaitOptions) => Promise<unknown>): Promise<boolean> {
    try {
      await work({ timeoutMs: ATTEMPT_MS });
      return true;
    } catch (error) {
      return isHopeless(error);
    }
  }
}

/** The member was closed, or will never accept the command. */
export function isHopeless(error: unknown): boolean {
  return error instanceof CoxswainError && !error.retryable && error.outcome !== 'unknown';
}

/**
 * Spreads numbers evenly between 0 and 1. They are not random, so a simulation can repeat them.
 */
export function spread(number: number): number {
  return (number * 0.618034) % 1;
}
