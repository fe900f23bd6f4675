// The two strategies of the library. A host can write its own, or pass several for one peer.

import {
  checkArgument,
  checkOptions,
  type Rules,
  wholeNumber,
} from '../../../lib/check-arguments.ts';
import { MAX_LONG_POLL_MS } from '../../line/index.ts';
import type { Lag, SyncStrategy } from '../../stream/index.ts';

/** What both strategies accept. */
export interface StrategyOptions {
  /** The most keys in one batch: a count. A transaction is never split. Default 1000. */
  readonly batchSize?: number;
  /** Roughly the most bytes in one batch. Default 512 KiB. */
  readonly batchBytes?: number;
  /**
   * How often a failed attempt is repeated, with growing delays, before the stream rests for a
   * minute. It never gives up for good. Default 8.
   */
  readonly maxRetries?: number;
}

export interface PushStrategyOptions extends StrategyOptions {
  /**
   * The least time between two batches, in ms. A change after a pause is sent at once, and others
   * gather meanwhile. Default 20.
   */
  readonly pushIntervalMs?: number;
}

export interface PullStrategyOptions extends StrategyOptions {
  /**
   * The time between two questions, in ms. 0: the question waits at the peer until something is new
   * there, so changes arrive at once. Default 0.
   */
  readonly pullIntervalMs?: number;
  /**
   * The longest time that a request waits at the peer (long polling), in ms, from 100 to 25 000. It
   * shrinks by itself behind a proxy that ends idle requests sooner. Not with `pullIntervalMs`.
   * Default 25 000.
   */
  readonly longPollMs?: number;
  /**
   * If this site lags by more than that many revisions, it does not wait for the interval. When it
   * is set, a short request always waits at the peer to learn of that. Default 10 000, and the lag
   * is only known from other exchanges with the peer.
   */
  readonly maxLag?: number;
}

const DAY_MS = 86_400_000;
/** Checks `StrategyOptions`. */
export const STRATEGY_RULES: Rules = {
  batchSize: wholeNumber(1, 100_000),
  batchBytes: wholeNumber(1, 1024 ** 3),
  maxRetries: wholeNumber(0, 1000),
};

/** Sends changes to a peer as they happen. */
export class PushStrategy implements SyncStrategy {
  readonly direction = 'push';
  readonly batch: SyncStrategy['batch'];
  readonly maxRetries: number;
  readonly #intervalMs: number;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: PushStrategyOptions = {}) {
    checkOptions('PushStrategy', options, {
      ...STRATEGY_RULES,
      pushIntervalMs: wholeNumber(0, DAY_MS),
    });
    this.batch = batchOf(options);
    this.maxRetries = options.maxRetries ?? 8;
    this.#intervalMs = options.pushIntervalMs ?? 20;
  }

  due({ idleMs, revisions }: Lag): number | undefined {
    return revisions > 0 ? Math.max(0, this.#intervalMs - idleMs) : undefined;
  }
}

/** Asks a peer for its changes. */
export class PullStrategy implements SyncStrategy {
  readonly direction = 'pull';
  readonly batch: SyncStrategy['batch'];
  readonly maxRetries: number;
  readonly waitMs: number;
  readonly maxLag: number | undefined;
  readonly #intervalMs: number;
  readonly #maxLag: number;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: PullStrategyOptions = {}) {
    const own = {
      pullIntervalMs: wholeNumber(0, DAY_MS),
      longPollMs: wholeNumber(100, MAX_LONG_POLL_MS),
      maxLag: wholeNumber(1),
    };
    checkOptions('PullStrategy', options, { ...STRATEGY_RULES, ...own });
    this.batch = batchOf(options);
    this.maxRetries = options.maxRetries ?? 8;
    this.#intervalMs = options.pullIntervalMs ?? 0;
    this.#maxLag = options.maxLag ?? 10_000;
    const isPolling = this.#intervalMs === 0;
    checkArgument('PullStrategy: longPollMs', options.longPollMs, {
      accepted: 'none with pullIntervalMs, because such requests do not wait',
      accepts: (value) => value === undefined || isPolling,
    });
    this.waitMs = isPolling ? (options.longPollMs ?? MAX_LONG_POLL_MS) : 0;
    // With long polling, each change is pulled at once anyway.
    this.maxLag = isPolling ? undefined : options.maxLag;
  }

  due({ idleMs, revisions }: Lag): number {
    return revisions > this.#maxLag ? 0 : Math.max(0, this.#intervalMs - idleMs);
  }
}

export function batchOf({ batchBytes, batchSize }: StrategyOptions): SyncStrategy['batch'] {
  return { maxKeys: batchSize ?? 1000, maxBytes: batchBytes ?? 512 * 1024 };
}
