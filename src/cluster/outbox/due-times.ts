// When a consumer should ask for messages. Its live query and its replies both say so, in log time.
//
// The live query always comes to the truth, but may lag. So a reply replaces what was known before
// its request was sent, and never postpones what the query has said since.
//
// A new message wakes every idle consumer, and each request is an entry. So one that has lost such
// a race hesitates from then on, and asks only for what the others leave.

const NEVER = Number.POSITIVE_INFINITY;

export class DueTimes {
  /** How long this consumer lets others go first. */
  hesitationMs = 0;
  #dueMs = NEVER;
  /** By the clock of this process: since when a new message has been waiting. */
  #sinceMs = 0;
  #hasHeard = false;
  /** Log time less this process's time, or a little less than that. */
  #offsetMs: number | undefined;

  /** By the clock of this process. Before the first reply, whatever waits is worth a request. */
  get nextMs(): number {
    if (this.#dueMs === NEVER) return NEVER;
    if (this.#offsetMs === undefined) return Number.NEGATIVE_INFINITY;
    return (this.#dueMs === 0 ? this.#sinceMs : this.#dueMs - this.#offsetMs) + this.hesitationMs;
  }

  heard(dueMs: number | undefined, nowMs: number): void {
    if (this.#dueMs !== 0) this.#sinceMs = nowMs;
    this.#dueMs = dueMs ?? NEVER;
    this.#hasHeard = true;
  }

  asking(): void {
    this.#hasHeard = false;
  }

  replied(dueMs: number | undefined, timeMs: number, nowMs: number): void {
    const heardMs = this.#hasHeard ? this.#dueMs : NEVER;
    this.#sinceMs = nowMs;
    this.#dueMs = Math.min(dueMs ?? NEVER, heardMs);
    this.#offsetMs = timeMs - nowMs;
  }
}
