// How every call of `Locks` waits for a cluster that has no leader, or cannot be reached.
import type { Clock } from '../../contracts/index.ts';
import { pause } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { isHopeless, spread } from './finisher.ts';

const DELAYS = { firstMs: 20, maxMs: 2000 };

export class Retries {
  readonly #clock: Clock;
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Repeats `attempt` with backoff until it succeeds. Rejects with an error that `isFinal` accepts,
   * by default one that cannot pass, or with the reason of `signal`.
   */
  async run<T>(
    attempt: () => Promise<T>,
    signal: AbortSignal | undefined,
    isFinal: (error: unknown) => boolean = isHopeless,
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
