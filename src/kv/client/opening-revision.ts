// A revision that the keys had before this process opened the cluster. No watch begins before it.
//
// A watch begins at the revision that its process knows. In a process that has just started, that
// is 0 or the revision of an old snapshot, so the watch would replay the history. The cluster's
// present revision is no substitute, because the watch would then miss what was written while the
// process waited for a leader. So the watch skips only what is certain to be older: the log that
// a restarted member replays, and the writes up to one that is older than any error of the clocks.
import type { Clock } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import type { KvProposer } from './propose-writes.ts';

const RETRY_MS = 100;
/** The default of `maxClockOffsetMs`. An earlier change does less harm than a missing one. */
const CLOCK_ERROR_MS = 60_000;

export interface OpeningRevisionParts {
  readonly proposer: KvProposer;
  readonly clock: Clock;
  /** The revision up to which this process has replayed a log that was stored before. */
  readonly replayedRevision?: number | undefined;
  /** True once the feed is certain to have passed the opening revision. */
  readonly isCaughtUp: boolean;
}

export class OpeningRevision {
  readonly #parts: OpeningRevisionParts;
  readonly #closing: AbortSignal;
  readonly #openedMs: number;
  /** The oldest state that a read has returned. Its reader needs every change after that state. */
  #oldestRead = Number.POSITIVE_INFINITY;
  #attempt: Promise<number | undefined> | undefined;
  #isFound = false;

  constructor(parts: OpeningRevisionParts, closing: AbortSignal) {
    this.#parts = parts;
    this.#closing = closing;
    this.#openedMs = parts.clock.wallMs();
  }

  /** True while the feed's revision may be older than the opening revision. */
  get isNeeded(): boolean {
    return !this.#isFound && !this.#parts.isCaughtUp;
  }

  /**
   * Makes one attempt, which all watches share. Resolves with undefined if a later attempt may
   * succeed, and with 0 if none can. It never rejects.
   */
  find(): Promise<number | undefined> {
    this.#attempt ??= this.#ask();
    return this.#attempt;
  }

  /** Returns a proposer for reads that may return an old state, such as `local` ones. */
  forStaleReads(proposer: KvProposer): KvProposer {
    if (!this.isNeeded) return proposer;
    return {
      propose: (command, options) => proposer.propose(command, options),
      read: async (query, options) => {
        const answer = await proposer.read(query, options);
        this.#oldestRead = Math.min(this.#oldestRead, answer.revision);
        return answer;
      },
    };
  }

  async #ask(): Promise<number | undefined> {
    const { clock, proposer } = this.#parts;
    const query = { type: 'revision', beforeMs: this.#openedMs - CLOCK_ERROR_MS } as const;
    try {
      const { revisionThen = 0 } = await proposer.read(query, { signal: this.#closing });
      this.#isFound = true;
      return Math.min(Math.max(revisionThen, this.#parts.replayedRevision ?? 0), this.#oldestRead);
    } catch (error) {
      const { code, retryable } = error as CoxswainError;
      // A member of 0.8.0 refuses the query. Other lasting errors reach the watch through its feed.
      const isLasting = this.#closing.aborted || (!retryable && code !== 'ERR_TIMEOUT');
      if (!isLasting) await pause(clock, RETRY_MS, this.#closing);
      this.#attempt = undefined;
      return isLasting ? 0 : undefined;
    }
  }
}

/** Only the feed of a `Cluster` has one. */
export function openingOf(feed: object | undefined): OpeningRevision | undefined {
  return (feed as { readonly opening?: OpeningRevision } | undefined)?.opening;
}
