// Decides when this site sends its changes to a peer.
import { checkOptions, wholeNumber } from '../../lib/check-arguments.ts';
import type { Lag, SyncStrategy } from '../protocol/index.ts';
import {
  batchOf,
  MAX_INTERVAL_MS,
  STRATEGY_RULES,
  type StrategyOptions,
} from './strategy-options.ts';

/** The options of a `PushStrategy`. */
export interface PushStrategyOptions extends StrategyOptions {
  /**
   * The minimum time between two batches, in ms. The first change after a quiet period is sent at
   * once, and later ones are batched. Default 20.
   */
  readonly pushIntervalMs?: number;
}

/** Pushes changes to a peer as they happen. */
export class PushStrategy implements SyncStrategy {
  readonly direction = 'push';
  readonly batch: SyncStrategy['batch'];
  readonly maxRetries: number;
  readonly #intervalMs: number;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: PushStrategyOptions = {}) {
    checkOptions('PushStrategy', options, {
      ...STRATEGY_RULES,
      pushIntervalMs: wholeNumber(0, MAX_INTERVAL_MS),
    });
    this.batch = batchOf(options);
    this.maxRetries = options.maxRetries ?? 8;
    this.#intervalMs = options.pushIntervalMs ?? 20;
  }

  due({ idleMs, revisions }: Lag): number | undefined {
    return revisions > 0 ? Math.max(0, this.#intervalMs - idleMs) : undefined;
  }
}
