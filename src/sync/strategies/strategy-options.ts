// The options that the push strategy, the pull strategy and tasks have in common.
import { type Rules, wholeNumber } from '../../lib/check-arguments.ts';
import type { SyncStrategy } from '../protocol/index.ts';

/** The options that both strategies accept. */
export interface StrategyOptions {
  /** The maximum number of keys in one batch. A transaction is never split. Default 1000. */
  readonly batchSize?: number;
  /** The approximate maximum size of one batch, in bytes. Default 512 KiB. */
  readonly batchBytes?: number;
  /**
   * The number of retries, with exponential backoff, before the stream pauses for a minute. It
   * never gives up for good. Default 8.
   */
  readonly maxRetries?: number;
}

export const MAX_INTERVAL_MS = 86_400_000;
/** Checks `StrategyOptions`. */
export const STRATEGY_RULES: Rules = {
  batchSize: wholeNumber(1, 100_000),
  batchBytes: wholeNumber(1, 1024 ** 3),
  maxRetries: wholeNumber(0, 1000),
};

export function batchOf({ batchBytes, batchSize }: StrategyOptions): SyncStrategy['batch'] {
  return { maxKeys: batchSize ?? 1000, maxBytes: batchBytes ?? 512 * 1024 };
}
