// When a stream sends or asks, and how much at a time. A host can write its own strategy.

/** How far the receiver of a stream is behind. */
export interface Lag {
  /** The time since the last batch, in ms. */
  readonly idleMs: number;
  /** The number of revisions that the receiver has not taken. */
  readonly revisions: number;
}

/** Decides when a stream goes on. It keeps no state. */
export interface SyncStrategy {
  readonly direction: 'push' | 'pull';
  readonly batch: { readonly maxKeys: number; readonly maxBytes: number };
  /** How often a failed attempt is repeated before the stream rests for a minute. */
  readonly maxRetries: number;
  /** How long a question may wait at the peer for something new, in ms. Only for `pull`. */
  readonly waitMs?: number;
  /**
   * With this, a request always waits at the peer, and returns once this site lags by more
   * revisions. `due` is then asked again. Only for `pull`.
   */
  readonly maxLag?: number | undefined;
  /** The time until the next batch, in ms. Undefined: at the next change. */
  due(lag: Lag): number | undefined;
}
