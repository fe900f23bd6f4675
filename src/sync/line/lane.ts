// What one kind of request has learned about a line. Pulls and pushes each have their own lane,
// because a line may be much slower in one direction.
import { BatchSize } from './batch-size.ts';
import { LongPoll } from './long-poll.ts';

/** How long a site may take to answer, beside the time that the request waits there. */
export const ANSWER_MS = 30_000;
/** Enough for the longest message at 5 kB/s. */
const MAX_ANSWER_MS = 64 * ANSWER_MS;

export class Lane {
  readonly size: BatchSize;
  readonly poll: LongPoll;
  /** The last request has timed out, and it is not known yet whether the site is there. */
  hasTimedOut = false;
  #answerMs = ANSWER_MS;

  constructor(minSize: number, probeMs: number = 0) {
    this.size = new BatchSize(minSize);
    this.poll = new LongPoll(probeMs);
  }

  get answerMs(): number {
    return this.#answerMs;
  }

  /** The site answers short requests, so the line is slow. One long value cannot be divided. */
  allowMoreTime(): void {
    this.hasTimedOut = false;
    this.#answerMs = Math.min(MAX_ANSWER_MS, 2 * this.#answerMs);
  }

  succeeded(nowMs: number, transferMs: number): void {
    this.size.succeeded();
    this.poll.succeeded(nowMs);
    // A long time limit would delay the change to another address.
    this.#answerMs = Math.min(this.#answerMs, Math.max(ANSWER_MS, Math.ceil(3 * transferMs)));
  }
}
