// The inputs (events) and outputs (effects) of a replication stream's state machine.
import type { Lag } from './strategy.ts';

export type StreamEvent =
  /** This site has written, or has learned that the peer has. */
  | { readonly type: 'changed'; readonly lag: Lag }
  /** The timer of the last `wait` has expired. */
  | { readonly type: 'due' }
  /** The response has arrived, and everything in it has been applied. */
  | { readonly type: 'succeeded'; readonly isMore: boolean; readonly lag: Lag }
  | {
      readonly type: 'failed';
      /** Another attempt would fail in the same way. */
      readonly isFinal: boolean;
      /** The receiver has reached a quota. The stream polls until it has room, however long. */
      readonly isReceiverFull?: boolean;
      /** The delay that the peer requested before the next attempt. */
      readonly retryAfterMs?: number | undefined;
      /** From 0 to 1. It adds jitter to the backoff. */
      readonly random: number;
    }
  /** The peer has sent a request, so it is reachable. */
  | { readonly type: 'contacted' }
  | { readonly type: 'paused' }
  | { readonly type: 'resumed' }
  | { readonly type: 'stopped' };

export type StreamEffect =
  /** Exchange one batch with the peer, and then report `succeeded` or `failed`. */
  | { readonly type: 'request' }
  /** Report `due` after this time. Replaces any earlier timer. */
  | { readonly type: 'wait'; readonly ms: number }
  /** Abort the request in flight, and cancel the timer. */
  | { readonly type: 'cancel' };
