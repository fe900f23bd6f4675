// Waits until a proposer has caught up with the cluster, for as long as that takes. Watches that
// begin together share one linearizable read.
import type { Cancel, Clock, WaitOptions } from '../../contracts/index.ts';
import { pause } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { isTransient, type QueryWaiter } from './query-feed.ts';

export type BarrierWaiter = Omit<QueryWaiter, 'answered'> & { passed(): void };

/** The waiters that have come before a read was sent. */
interface BarrierGroup {
  readonly waiters: Set<BarrierWaiter>;
  readonly abandoned: AbortController;
}

const RETRY_DELAYS = { firstMs: 10, maxMs: 250 };
/** The first read is short, so that the waiters soon learn what is wrong. */
const TIMEOUTS = { firstMs: 2500, maxMs: 10_000 };

export class ReadBarrier {
  readonly #clock: Clock;
  readonly #read: (wait: WaitOptions) => Promise<unknown>;
  #gathering: BarrierGroup | undefined;

  /** `read` makes a linearizable read. */
  constructor(clock: Clock, read: (wait: WaitOptions) => Promise<unknown>) {
    this.#clock = clock;
    this.#read = read;
  }

  wait(waiter: BarrierWaiter): Cancel {
    const group = this.#gathering ?? this.#gather();
    group.waiters.add(waiter);
    return () => {
      if (!group.waiters.delete(waiter) || group.waiters.size > 0) return;
      if (this.#gathering === group) this.#gathering = undefined;
      group.abandoned.abort();
    };
  }

  #gather(): BarrierGroup {
    const group = { waiters: new Set<BarrierWaiter>(), abandoned: new AbortController() };
    this.#gathering = group;
    queueMicrotask(() => {
      if (this.#gathering === group) this.#gathering = undefined;
      void this.#pass(group);
    });
    return group;
  }

  async #pass({ abandoned: { signal }, waiters }: BarrierGroup): Promise<void> {
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        await this.#read({ signal, timeoutMs: retryDelayMs(failures, TIMEOUTS, 1) });
        break;
      } catch (error) {
        for (const waiter of waiters) {
          if (isTransient(error)) waiter.delayed(error);
          else waiter.failed(error as Error);
        }
        if (!isTransient(error)) return;
      }
      await pause(this.#clock, retryDelayMs(failures, RETRY_DELAYS, 1), signal);
    }
    for (const waiter of waiters) waiter.passed();
  }
}
