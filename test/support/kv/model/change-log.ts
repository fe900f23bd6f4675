// The change log: the latest writes, by revision. Watchers and peers read it, and its floor is the
// oldest revision at which the whole state can be read.
import { CoxswainError } from '../../../../src/errors.ts';
import type { StateHash } from '../../../../src/kv/state/state-hash.ts';
import { Deque } from '../../../../src/lib/deque.ts';
import type { Version } from '../../../../src/versions/index.ts';
import type { KeyHistory } from './history.ts';
import { type FirstHistoryHash, HistoryHashes } from './history-hashes.ts';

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
  readonly #written = new Deque<KeyHistory>();
  /** For each of these revisions, the last one of its transaction. */
  readonly #ends = new Deque<number>();
  /** Caches the transaction that was read last. Watchers and peers mostly read the same one. */
  #read: Transaction | undefined;
  readonly #hash: StateHash;
  #floor: number;
  #hashes: HistoryHashes | undefined;

  constructor(hash: StateHash, floor: number = 0) {
    this.#hash = hash;
    this.#floor = floor;
  }

  /** All writes after this revision are known. */
  get floor(): number {
    return this.#floor;
  }

  /** Undefined before machine version 3. */
  get hashes(): HistoryHashes | undefined {
    return this.#hashes;
  }

  /** Starts the history hashes, or recomputes those after the first one. */
  hashFrom(first: FirstHistoryHash): void {
    this.#hashes = new HistoryHashes(first);
    this.rehashAfter(first.revision);
  }

  /** Recomputes the history hashes after `revision`, because those versions have changed. */
  rehashAfter(revision: number): void {
    this.#read = undefined;
    const hashes = this.#hashes;
    if (hashes === undefined) return;
    hashes.cutAfter(revision);
    const first = Math.max(revision, hashes.first.revision) + 1;
    for (let at = first; at <= this.#floor + this.#written.length; at++) {
      const version = this.#versionAt(at);
      if (version !== undefined) hashes.push(version);
    }
  }

  /**
   * Records that the next revision wrote this version of a key, in a transaction that ends at
   * `end`.
   */
  push(history: KeyHistory, version: Version, end: number): void {
    this.#written.push(history);
    this.#hashes?.push(version);
    const revision = this.#floor + this.#written.length;
    this.#ends.push(end);
    if (end !== revision) this.#hash.end(1, revision, end);
  }

  /** Drops the first revision, if its whole transaction is at or before `revision`. */
  shiftUpTo(revision: number): KeyHistory | undefined {
    const first = this.#floor + 1;
    if (first > revision || this.endOf(first) > revision) return undefined;
    const history = this.#written.shift();
    if (history === undefined) return undefined;
    const end = this.#ends.shift() ?? first;
    if (end !== first) this.#hash.end(-1, first, end);
    this.#read = undefined;
    this.#floor = first;
    this.#hashes?.shiftUpTo(first);
    return history;
  }

  /** The last revision of the transaction that wrote `revision`. */
  endOf(revision: number): number {
    return this.#ends.at(revision - this.#floor - 1) ?? revision;
  }

  /** Lists each revision that is not the last of its transaction, with that last revision. */
  ends(): readonly (readonly [revision: number, end: number])[] {
    const ends = this.#ends.slice(0, this.#ends.length);
    const all = ends.map((end, at) => [this.#floor + at + 1, end] as const);
    return all.filter(([revision, end]) => revision !== end);
  }

  /** The first transaction that ends after `revision`. Throws ERR_COMPACTED if it was compacted. */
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

  skipOthers(revision: number): number {
    return revision;
  }

  #versionAt(revision: number): Version | undefined {
    return this.#written.at(revision - this.#floor - 1)?.after(revision - 1);
  }
}

function compacted(revision: number, floor: number): CoxswainError {
  const message = `revision ${revision} is no longer stored; the oldest one is ${floor}`;
  return new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
}
