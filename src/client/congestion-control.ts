// Makes a client back off while the cluster is too slow for its commands.
//
// The problem: a request that times out is sent again. If the cluster is overloaded, the repeat
// times out as well, and the members spend their time on attempts that nobody waits for any more.
// Calls queue up in the client meanwhile, until each is sent just before its own deadline.
//
// The rules, which are much like those of TCP:
// - After a timeout, requests are a quarter as long. They grow again with each answer, and quickly
//   if it comes soon. Nothing is delayed, so a new leader is found as soon as ever.
// - While requests are limited, a call that has used most of its time in the queue is not sent if
//   its answer would probably come too late.
import type { RemoteCall } from './remote-call.ts';

/** A member gets this long for the first attempt, and twice as long for each of the next three. */
export const FIRST_WAIT_MS = 1000;
const MAX_BYTES = 1024 * 1024;
const MIN_BYTES = 2048;
/** A request that has failed sooner was refused, or its caller had little time. */
const TIMED_OUT_MS = 0.9 * FIRST_WAIT_MS;
const QUICK_MS = FIRST_WAIT_MS / 2;

export class CongestionControl {
  /** The limit for the calls of one request. A longer call is sent alone. */
  maxBytes: number = MAX_BYTES;
  #latencyMs = 0;

  /** A request with `bytes` of calls has ended. */
  ended(bytes: number, tookMs: number, hasFailed: boolean): void {
    if (!hasFailed) {
      this.#latencyMs = Math.min(tookMs, FIRST_WAIT_MS);
      this.maxBytes = Math.min(MAX_BYTES, this.maxBytes * (tookMs < QUICK_MS ? 1.15 : 1.02));
    } else if (tookMs >= TIMED_OUT_MS) {
      this.maxBytes = Math.max(MIN_BYTES, Math.min(this.maxBytes, bytes / 4));
    }
  }

  /** True if a call that has not been sent yet should be given up. */
  isTooLate({ dueMs, timeoutMs }: Pick<RemoteCall, 'dueMs' | 'timeoutMs'>, nowMs: number): boolean {
    if (this.maxBytes === MAX_BYTES) return false;
    return dueMs - nowMs < Math.min(2 * this.#latencyMs, timeoutMs / 4);
  }
}
