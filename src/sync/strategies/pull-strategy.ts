// Decides when this site asks a peer for its changes.
import { checkArgument, checkOptions, wholeNumber } from '../../lib/check-arguments.ts';
import { MAX_LONG_POLL_MS } from '../connection/index.ts';
import type { Lag, SyncStrategy } from '../protocol/index.ts';
import {
  batchOf,
  MAX_INTERVAL_MS,
  STRATEGY_RULES,
  type StrategyOptions,
} from './strategy-options.ts';

/** The options of a `PullStrategy`. */
export interface PullStrategyOptions extends StrategyOptions {
  /**
   * The time between two pulls, in ms. With 0, pulls use long polling, so changes arrive at once.
   * Default 0.
   */
  readonly pullIntervalMs?: number;
  /**
   * The maximum long polling time, in ms, from 100 to 25 000. It shrinks automatically behind a
   * proxy with a shorter idle timeout. It cannot be combined with `pullIntervalMs`. Default 25 000.
   */
  readonly longPollMs?: number;
  /**
   * If this site lags by more than this many revisions, it pulls without waiting for the interval.
   * Setting it keeps a small long poll open at the peer to track the lag. Default 10 000, and the
   * lag is then only known from other exchanges with the peer.
   */
  readonly maxLag?: number;
}

/** Pulls changes from a peer, by long polling or at an interval. */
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
      pullIntervalMs: wholeNumber(0, MAX_INTERVAL_MS),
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
