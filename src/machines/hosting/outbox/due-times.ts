// When a process should ask for messages. Its live query and its replies both say so, in log time.
//
// The live query always comes to the truth, but may lag. So a reply replaces what was known before
// its request was sent, and never postpones what the query has said since.
//
// A new message wakes every idle process, and each request is an entry. So a process that has lost
// such a race hesitates: it asks only for a message that the others have left waiting. This is
// randomized exponential backoff, so it adapts to the number of processes and to the load.

const NEVER = Number.POSITIVE_INFINITY;
/** By then, the live query usually shows that another consumer has taken the message. */
const MIN_HESITATION_MS = 25;
const MAX_WINDOW_MS = 6400;
const WINDOW_FACTOR = 4;

export class DueTimes {
  /** How long this process lets others go first, and the range from which that was drawn. */
  #hesitationMs = 0;
  #windowMs = 0;
  #dueMs = NEVER;
  /** By the clock of this process: since when a new message has been waiting, and the last loss. */
  #sinceMs = 0;
  #lostMs = Number.NEGATIVE_INFINITY;
  #heardCount = 0;
  /** Log time less this process's time, or a little less than that. */
  #offsetMs: number | undefined;

  /** By the clock of this process. Before the first reply, whatever waits is worth a request. */
  get nextMs(): number {
    if (this.#dueMs === NEVER) return NEVER;
    if (this.#offsetMs === undefined) return Number.NEGATIVE_INFINITY;
    const dueMs = this.#dueMs === 0 ? this.#sinceMs : this.#dueMs - this.#offsetMs;
    return Math.max(dueMs, this.#lostMs) + this.#hesitationMs;
  }

  /** Read it before a request is sent, and pass it to `replied`. */
  get heardCount(): number {
    return this.#heardCount;
  }

  /** `sinceMs` is the log time at which the next message became due, if the member says so. */
  heard(dueMs: number | undefined, sinceMs: number | undefined, nowMs: number): void {
    if (sinceMs !== undefined && this.#offsetMs !== undefined) {
      this.#sinceMs = Math.min(nowMs, sinceMs - this.#offsetMs);
    } else if (this.#dueMs !== 0) this.#sinceMs = nowMs;
    this.#dueMs = dueMs ?? NEVER;
    this.#heardCount++;
  }

  replied(heardCount: number, dueMs: number | undefined, timeMs: number, nowMs: number): void {
    const heardMs = this.#heardCount > heardCount ? this.#dueMs : NEVER;
    if (this.#dueMs !== 0) this.#sinceMs = nowMs;
    this.#dueMs = Math.min(dueMs ?? NEVER, heardMs);
    this.#offsetMs = timeMs - nowMs;
  }

  /** A request has got a message. */
  won(): void {
    this.#hesitationMs = 0;
    this.#windowMs /= WINDOW_FACTOR;
  }

  /** A request that had no other purpose has got nothing. `random` is from 0 to 1. */
  lost(random: number, sentMs: number, nowMs: number): void {
    // Under load, the winner needs longer too, and so does the news of its win.
    const leastMs = Math.min(Math.max(MIN_HESITATION_MS, 3 * (nowMs - sentMs)), MAX_WINDOW_MS / 2);
    this.#windowMs = Math.min(Math.max(leastMs, WINDOW_FACTOR * this.#windowMs), MAX_WINDOW_MS);
    this.#hesitationMs = leastMs + random * this.#windowMs;
    this.#lostMs = nowMs;
  }
}
