// What a leader measures of one follower, in one term.
import type { Append, Log, Progress } from '../../raft/index.ts';
import { bytesOf } from '../../raft/index.ts';
import type { Counting } from './counters.ts';
import { type Histogram, latencyHistogram } from './histogram.ts';
import { IndexTimes } from './index-times.ts';

/** Appends on their way that are measured: a count. */
const MAX_MARKS = 64;

type SentAppend = Pick<Append, 'from' | 'stream' | 'until'>;

export class PeerMeter {
  readonly replicationMs: Histogram = latencyHistogram();
  /** Since when it has had entries to store, and has acknowledged none; Infinity for no entries. */
  owingSinceMs: number = Number.POSITIVE_INFINITY;
  readonly #marks = new IndexTimes(MAX_MARKS);
  /** Appends of an earlier stream were given up. */
  #stream = 0;
  #match = 0;
  #lowestSent = Number.POSITIVE_INFINITY;
  #highestSent = 0;

  /** An append of entries [from, until) is handed to the sender. */
  sent({ from, stream, until }: SentAppend, nowMs: number, counting: Counting): void {
    counting.appendsSent++;
    this.#follow(stream);
    this.owingSinceMs = Math.min(this.owingSinceMs, nowMs);
    this.#lowestSent = Math.min(this.#lowestSent, from);
    if (from > this.#highestSent) {
      this.#highestSent = until - 1;
      this.#marks.add(until - 1, nowMs);
      return;
    }
    // Which of the two an acknowledgement speaks of cannot be told: neither is measured.
    counting.appendsSentAgain++;
    this.#marks.clear();
    this.#highestSent = Math.max(this.#highestSent, until - 1);
  }

  acknowledged(
    { match, stream }: Progress,
    log: Log,
    nowMs: number,
    counting: Counting,
    all: Histogram,
  ): void {
    this.#follow(stream);
    if (match <= this.#match) return;
    // What it held before this leader sent it anything was not replicated by this one.
    const before = Math.max(this.#match, this.#lowestSent - 1, log.base.index);
    this.#match = match;
    this.owingSinceMs = match < this.#highestSent ? nowMs : Number.POSITIVE_INFINITY;
    this.#marks.reach(match, nowMs, this.replicationMs, all);
    if (match <= before) return;
    counting.replicatedEntries += match - before;
    counting.replicatedBytes += bytesOf(log, before + 1, match + 1);
  }

  /** A follower that has lost entries will acknowledge them a second time. */
  refused({ match }: Progress): void {
    this.#match = Math.min(this.#match, match);
  }

  #follow(stream: number): void {
    if (stream === this.#stream) return;
    this.#stream = stream;
    this.#marks.clear();
  }
}
