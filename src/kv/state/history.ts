// The stored versions of each key, as objects. Version numbers have no gaps, so a lookup by number
// takes constant time.
import type { SiteId, Version } from '../../versions/index.ts';
import type { KeyName } from '../commands/commands.ts';
import { contextFilter } from './rows/context-filter.ts';
import { NO_KEY } from './rows/hash-index.ts';
import type { RowCursor } from './rows/row.ts';
import type { RowStore } from './rows/row-store.ts';

/** Skipping this many rows takes about as long as decoding one, so a caller can count its work. */
const MAX_SKIPPED = 15;

export class Histories {
  readonly #rows: RowStore;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  get(name: string): KeyHistory | undefined {
    const id = this.#rows.findName(name);
    return id === NO_KEY ? undefined : new KeyHistory(this.#rows, id);
  }

  /** Like `get`, and faster, because it joins no strings. */
  find(name: KeyName): KeyHistory | undefined {
    const id = this.#rows.find(name);
    return id === NO_KEY ? undefined : new KeyHistory(this.#rows, id);
  }

  /** The histories from a name on, in ascending order. No key may be added or removed meanwhile. */
  *values(from: string = ''): Generator<KeyHistory, void, undefined> {
    for (const id of this.#rows.idsFrom(from)) yield new KeyHistory(this.#rows, id);
  }

  /** See `SiteLog.highestBehind`. Rows with equal attributes have one namespace and one writer. */
  *highestFrom(from: string): Generator<KeyHistory, void, undefined> {
    const rows = this.#rows;
    let [highest, dot, attributes, room] = [NO_KEY, 0, -1, 0];
    for (const id of rows.idsFrom(from)) {
      const row = rows.latest(id);
      if (room-- > 0 && row.isPlain && row.attributesNumber === attributes) {
        if (row.dot > dot) highest = id;
        dot = Math.max(dot, row.dot);
        continue;
      }
      const last = highest;
      highest = id;
      dot = row.dot;
      attributes = row.attributesNumber;
      room = row.isPlain && row.attributes.kind === 'write' ? MAX_SKIPPED : 0;
      if (last !== NO_KEY) yield new KeyHistory(rows, last);
    }
    if (highest !== NO_KEY) yield new KeyHistory(rows, highest);
  }

  /** See `SiteLog.mentioning`. */
  *mentioningFrom(site: SiteId, from: string): Generator<KeyHistory, void, undefined> {
    const rows = this.#rows;
    const mentions = contextFilter(site, 0);
    let skipped = 0;
    for (const id of rows.idsFrom(from)) {
      if (skipped++ < MAX_SKIPPED && !mentions(rows.latest(id))) continue;
      skipped = 0;
      yield new KeyHistory(rows, id);
    }
  }

  /** The keys that know a write of `site` after `revision`. It decodes hardly any other key. */
  knowingAfter(site: SiteId, revision: number): readonly KeyHistory[] {
    const rows = this.#rows;
    const isKnowing = contextFilter(site, revision);
    // A key's context only grows, so its latest version decides.
    const ids = rows.allIds().filter((id) => isKnowing(rows.latest(id)));
    return Array.from(ids, (id) => new KeyHistory(rows, id));
  }

  /** Like `values`, with their names. */
  *entriesFrom(from: string): Generator<readonly [string, KeyHistory], void, undefined> {
    for (const history of this.values(from)) yield [this.#rows.latest(history.id).name, history];
  }

  /** Jumps from one namespace to the next in the index: `0` is the character after `/`. */
  *namespacesAfter(after: string | undefined): Generator<string, void, undefined> {
    for (let last = after; ;) {
      const [first] = this.entriesFrom(last === undefined ? '' : `${last}0`);
      if (first === undefined) return;
      last = first[0].slice(0, first[0].indexOf('/'));
      yield last;
    }
  }

  /** Like `entriesFrom`, but it may leave out keys that do not exist at `revision`, or now. */
  *candidatesFrom(
    from: string,
    revision: number | undefined,
  ): Generator<readonly [string, KeyHistory], void, undefined> {
    let count = 0;
    for (const id of this.#rows.undeletedFrom(from, revision)) {
      const isLater = revision !== undefined && this.#rows.row(id, 0).revision > revision;
      // Reading a name takes longest. The caller needs one now and then, to see its prefix end.
      if (isLater && ++count % 64 !== 0) continue;
      yield [this.#rows.latest(id).name, new KeyHistory(this.#rows, id)];
    }
  }
}

/** A handle, valid until its key is removed. Compare histories by `id`, never by identity. */
export class KeyHistory {
  readonly #rows: RowStore;
  readonly id: number;

  constructor(rows: RowStore, id: number) {
    this.#rows = rows;
    this.id = id;
  }

  get length(): number {
    return this.#rows.table.count(this.id);
  }

  get latest(): Version {
    return this.#rows.latest(this.id).version();
  }

  /** The revision of the latest version. */
  get revision(): number {
    return this.#rows.latest(this.id).revision;
  }

  get oldest(): Version {
    return this.#rows.row(this.id, 0).version();
  }

  get(number: number): Version | undefined {
    return this.#at(this.length - 1 - this.#rows.latest(this.id).number + number);
  }

  /** The versions with lower numbers than `before`, the newest first. */
  *newestFirst(before: number = Number.POSITIVE_INFINITY): Generator<Version, void, undefined> {
    const last = Math.min(this.#rows.latest(this.id).number, before - 1);
    for (let number = last; ; number--) {
      const version = this.get(number);
      if (version === undefined) return;
      yield version;
    }
  }

  /** The version that was current at `revision`. */
  at(revision: number): Version | undefined {
    return this.#at(this.#countUpTo(revision) - 1);
  }

  /** The first version that was written after `revision`. */
  after(revision: number): Version | undefined {
    return this.#at(this.#countUpTo(revision));
  }

  /** The number of versions that were written after `revision`. */
  countAfter(revision: number): number {
    return this.length - this.#countUpTo(revision);
  }

  /** The deletions after `revision`, the oldest first. */
  *deletionsAfter(revision: number): Generator<Version, void, undefined> {
    for (let at = this.#countUpTo(revision); at < this.length; at++) {
      const row = this.#rows.row(this.id, at);
      if (row.isDeletion) yield row.version();
    }
  }

  /** The row that `revision` wrote, which must be stored. */
  rowOf(revision: number): RowCursor {
    return this.#rows.row(this.id, this.#countUpTo(revision - 1));
  }

  /** Replaces each version that was written after `revision`. */
  replaceAfter(revision: number, replace: (version: Version) => Version): void {
    for (let at = this.#countUpTo(revision); at < this.length; at++) {
      this.#rows.replace(this.id, at, replace(this.#rows.row(this.id, at).version()));
    }
  }

  #at(position: number): Version | undefined {
    const exists = position >= 0 && position < this.length;
    return exists ? this.#rows.row(this.id, Math.floor(position)).version() : undefined;
  }

  #countUpTo(revision: number): number {
    let low = 0;
    let high = this.length;
    // Readers of the change log usually want the latest version. A search would visit older ones.
    if (this.revision === revision + 1) return high - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#rows.row(this.id, middle).revision <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
