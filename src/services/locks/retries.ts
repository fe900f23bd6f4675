// The retry loop with which every call of `Locks` waits for a leaderless or unreachable cluster.
import type { Clock } from '../../contracts/index.ts';
import { pause } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { isPermanent, spread } from './background-cleanup.ts';

const DELAYS = { firstMs: 20, maxMs: 2000 };

export class Retries {
  readonly #clock: Clock;
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Retries `attempt` with backoff until it succeeds. Rejects with an error that `isFinal` accepts
   * (by default, a permanent one), or with the reason of `signal`.
   */
  async run<T>(
    attempt: () => Promise<T>,
    signal: AbortSignal | undefined,
    isFinal: (error: unknown) => boolean = isPermanent,
  ): Promise<T> {
    for (let failures = 1; ; failures++) {
      signal?.throwIfAborted();
      try {
        return await attempt();
      } catch (error) {
        if (isFinal(error)) throw error;
      }
      const delayMs = retryDelayMs(failures, DELAYS, spread(++this.#count));
      await pause(this.#clock, Math.max(1, delayMs), signal);
    }
  }
}
