// Replays the writes of a log in order, as a store finds them when it loads. The result is the log
// as it is now.
import type { EntryKind, HardState, StoredLog } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { dropWhile, LogMap, type LogMapChange } from './log-map.ts';

/** Consecutive entries that only differ in index and body. */
export interface ReplayedRun {
  readonly from: number;
  readonly count: number;
  readonly term: number;
  readonly timeMs: number;
  readonly kind: EntryKind;
}

/** One write. */
export interface ReplayedWrite extends Omit<LogMapChange, 'last'> {
  readonly runs: readonly ReplayedRun[];
  /** The lengths of the bodies, in bytes. */
  readonly sizes: readonly number[];
}

export class LogReplay<Place> {
  readonly map: LogMap<Place> = new LogMap();
  /** The index of the entry that `#sizes` begins with. */
  #first = 1;
  readonly #sizes: number[] = [];
  readonly #configIndexes: number[] = [];
  /** The entries at which the time changes. */
  readonly #times: { from: number; timeMs: number }[] = [];

  /** `isNear` is explained at `LogMap.add`. */
  add({ base, from, runs, sizes }: ReplayedWrite, place: Place, isNear: boolean = false): void {
    // The entries before it were compacted or reset. If they were lost, the base will tell.
    if (from < this.#first || from > this.#first + this.#sizes.length) {
      this.#first = from;
      this.#sizes.length = 0;
    }
    this.#sizes.length = from - this.#first;
    for (const size of sizes) this.#sizes.push(size);
    dropWhile(this.#configIndexes, (index) => index >= from);
    dropWhile(this.#times, (time) => time.from >= from);
    for (const run of runs) {
      this.#times.push({ from: run.from, timeMs: run.timeMs });
      if (run.kind !== 'members') continue;
      for (let at = 0; at < run.count; at++) this.#configIndexes.push(run.from + at);
    }
    this.map.add({ base, from, last: from + sizes.length - 1 }, place, runs, isNear);
  }

  /** Throws ERR_STORE_CORRUPT if entries after the base are missing. */
  positions(): Omit<StoredLog, 'meta' | 'hardState'> {
    const { base, last, runs } = this.map;
    const sizes = this.#sizes.slice(base.index + 1 - this.#first);
    if (base.index + 1 < this.#first || sizes.length !== last.index - base.index) {
      throw corrupt(`the log does not begin after entry ${base.index}, as it should`);
    }
    const configIndexes = this.#configIndexes.filter((index) => index > base.index);
    const lastTimeMs = sizes.length === 0 ? 0 : (this.#times.at(-1)?.timeMs ?? 0);
    return { base, last, runs: [...runs], sizes, configIndexes, lastTimeMs };
  }
}

/**
 * Combines the vote file and the log. The vote file is written first, so it may be ahead of the
 * log. If it is behind, it is an old copy: throws ERR_STORE_CORRUPT.
 */
export function withVote(
  { commit, term, votedFor }: HardState,
  vote: Pick<HardState, 'term' | 'votedFor'>,
): HardState {
  const isAhead = vote.term > term || (vote.term === term && votedFor === undefined);
  if (!isAhead && (vote.term !== term || vote.votedFor !== votedFor)) {
    const known = `term ${vote.term} and a vote for ${vote.votedFor ?? 'nobody'}`;
    throw corrupt(`the vote file says ${known}, the log ${term} and ${votedFor ?? 'nobody'}`);
  }
  return { ...vote, commit };
}

/** What a new store returns when it is loaded. */
export const EMPTY_LOG: StoredLog = {
  meta: undefined,
  hardState: { term: 0, votedFor: undefined, commit: 0 },
  base: { index: 0, term: 0 },
  last: { index: 0, term: 0 },
  runs: [],
  sizes: [],
  configIndexes: [],
  lastTimeMs: 0,
};

function corrupt(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', message);
}
