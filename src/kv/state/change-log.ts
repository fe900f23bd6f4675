// The latest writes, revision by revision. Watchers read them, and they decide how far back the
// whole state is known.
import { CoxswainError } from '../../errors.ts';
import { Deque } from '../../lib/deque.ts';
import type { Version } from '../../versions/index.ts';
import type { History } from './history.ts';
import { type FirstMark, Marks } from './marks.ts';
import type { StateHash } from './state-hash.ts';

/** Writes that happened together: a contiguous range of revisions, which is never split. */
export interface Transaction {
  /** The revision of the last write. */
  readonly revision: number;
  readonly versions: readonly Version[];
}

export class ChangeLog {
  /**
   * For each revision after the floor, the history of the key that was written. It holds the
   * version.
   */
  readonly #written = new Deque<History>();
  /** For each of these revisions, the last one of its transaction. */
  readonly #ends = new Deque<number>();
  /** The transaction that was read last. All watchers and peers ask for the same one. */
  #read: Transaction | undefined;
  readonly #hash: StateHash;
  #floor: number;
  #marks: Marks | undefined;

  constructor(hash: StateHash, floor: number = 0) {
    this.#hash = hash;
    this.#floor = floor;
  }

  /** All writes after this revision are known. */
  get floor(): number {
    return this.#floor;
  }

  /** Undefined before machine version 3. */
  get marks(): Marks | undefined {
    return this.#marks;
  }

  /** Begins with the marks, or computes those after the first one again. */
  markFrom(first: FirstMark): void {
    this.#marks = new Marks(first);
    this.markAgain(first.revision);
  }

  /** Computes the marks after `revision` again, because the versions there have changed. */
  markAgain(revision: number): void {
    this.#read = undefined;
    const marks = this.#marks;
    if (marks === undefined) return;
    marks.cutAfter(revision);
    const first = Math.max(revision, marks.first.revision) + 1;
    for (let at = first; at <= this.#floor + this.#written.length; at++) {
      const version = this.#versionAt(at);
      if (version !== undefined) marks.push(version);
    }
  }

  /**
   * Records that the next revision wrote this version of a key, in a transaction that ends at
   * `end`.
   */
  push(history: History, version: Version, end: number): void {
    this.#written.push(history);
    this.#marks?.push(version);
    const revision = this.#floor + this.#written.length;
    this.#ends.push(end);
    if (end !== revision) this.#hash.end(1, revision, end);
  }

  /** Forgets the first revision, if its whole transaction is at or before `revision`. */
  shiftUpTo(revision: number): History | undefined {
    const first = this.#floor + 1;
    if (first > revision || this.endOf(first) > revision) return undefined;
    const history = this.#written.shift();
    if (history === undefined) return undefined;
    const end = this.#ends.shift() ?? first;
    if (end !== first) this.#hash.end(-1, first, end);
    this.#read = undefined;
    this.#floor = first;
    this.#marks?.shiftUpTo(first);
    return history;
  }

  /** The last revision of the transaction that wrote `revision`. */
  endOf(revision: number): number {
    return this.#ends.at(revision - this.#floor - 1) ?? revision;
  }

  /** All revisions whose transaction ends at a later one, each with that one. */
  ends(): readonly (readonly [revision: number, end: number])[] {
    const ends = this.#ends.slice(0, this.#ends.length);
    const all = ends.map((end, at) => [this.#floor + at + 1, end] as const);
    return all.filter(([revision, end]) => revision !== end);
  }

  /** The first transaction that ends after `revision`. Throws ERR_COMPACTED if it was forgotten. */
  after(revision: number): Transaction | undefined {
    if (revision < this.#floor) throw compacted(revision, this.#floor);
    const end = this.endOf(revision + 1);
    if (this.#read?.revision === end) return this.#read;
    let first = revision + 1;
    while (this.endOf(first - 1) === end) first--;
    const versions: Version[] = [];
    for (let at = first; at <= end; at++) {
      const version = this.#versionAt(at);
      if (version !== undefined) versions.push(version);
    }
    if (versions.length === 0) return undefined;
    this.#read = { revision: end, versions };
    return this.#read;
  }

  #versionAt(revision: number): Version | undefined {
    return this.#written.at(revision - this.#floor - 1)?.after(revision - 1);
  }
}

export function compacted(revision: number, floor: number): CoxswainError {
  const message = `revision ${revision} is no longer stored; the oldest one is ${floor}`;
  return new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
}
