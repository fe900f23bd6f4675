// The adaptive limits for one kind of request: batch size, long polling time and response timeout.
// Pulls and pushes are tuned separately, because a network may be much slower in one direction.
import { BatchSize } from './batch-size.ts';
import { LongPoll } from './long-poll.ts';

/** The time a site has to respond, in addition to the long polling time. */
export const RESPONSE_MS = 30_000;
/** Enough for the longest message at 5 kB/s. */
const MAX_RESPONSE_MS = 64 * RESPONSE_MS;

export class RequestTuning {
  readonly size: BatchSize;
  readonly poll: LongPoll;
  /** The last request timed out, and it is not yet known whether the site is reachable. */
  hasTimedOut = false;
  #responseMs = RESPONSE_MS;

  constructor(minSize: number, probeMs: number = 0) {
    this.size = new BatchSize(minSize);
    this.poll = new LongPoll(probeMs);
  }

  get responseMs(): number {
    return this.#responseMs;
  }

  /**
   * The site responds to short requests, so the network is slow. One large value cannot be split.
   */
  allowMoreTime(): void {
    this.hasTimedOut = false;
    this.#responseMs = Math.min(MAX_RESPONSE_MS, 2 * this.#responseMs);
  }

  succeeded(nowMs: number, transferMs: number): void {
    this.size.succeeded();
    this.poll.succeeded(nowMs);
    // A long timeout would delay the failover to another address.
    this.#responseMs = Math.min(this.#responseMs, Math.max(RESPONSE_MS, Math.ceil(3 * transferMs)));
  }
}
