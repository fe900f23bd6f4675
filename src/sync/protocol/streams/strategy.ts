// The interface that decides when a stream pushes or pulls, and how much at a time.

/** How far the receiver of a stream lags behind its sender. */
export interface Lag {
  /** The time since the last batch, in ms. */
  readonly idleMs: number;
  /** The number of revisions that the receiver has not applied. */
  readonly revisions: number;
}

/** Schedules the batches of a stream. A strategy is stateless, and you can write your own. */
export interface SyncStrategy {
  readonly direction: 'push' | 'pull';
  readonly batch: { readonly maxKeys: number; readonly maxBytes: number };
  /** The number of retries before the stream pauses for a minute. */
  readonly maxRetries: number;
  /** The long polling time: how long the peer may hold a request, in ms. Only for `pull`. */
  readonly waitMs?: number;
  /**
   * If set, a long poll is always open at the peer, and returns once this site lags by more than
   * this many revisions. `due` is then called again. Only for `pull`.
   */
  readonly maxLag?: number | undefined;
  /** Returns the delay until the next batch, in ms, or undefined to wait for the next change. */
  due(lag: Lag): number | undefined;
}
