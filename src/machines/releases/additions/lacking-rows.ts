// Finds the committed rows of one table that lack a default.
//
// No row has a mark, and nothing records the progress. Each member walks the table once, a little
// ahead of the rewrite. The committed changes tell it which rows have gained the fields, and which
// ones a leader with an earlier build has stored without them.

import type { RowChange } from '../../recorder/change-format.ts';
import type { RowFiller } from '../../recorder/row-filler.ts';
import { tableShapeOf } from '../../recorder/shapes.ts';
import { decodeKey } from '../../values/large-map/entry-codec.ts';
import type { EntryStore } from '../../values/large-map/entry-store.ts';
import { LargeMap } from '../../values/large-map/large-map.ts';

/** The walk rests while it knows this many keys. */
export const ROWS_AHEAD = 256;
const ROWS_PER_SLICE = 1000;
/** Further keys are left to another walk. */
const MAX_KEYS = 4096;

export class LackingRows {
  readonly table: unknown;
  readonly store: EntryStore | undefined;
  readonly keys: Set<unknown> = new Set();
  readonly filler: RowFiller;
  /** Each step looks at one row. */
  #walk: Iterator<void> | undefined;

  /** Anything but a `Map` or a `LargeMap` has no such rows. */
  constructor(filler: RowFiller, table: unknown) {
    const shape = tableShapeOf(table);
    this.filler = filler;
    this.table = table;
    this.store = shape === 'largeMap' ? LargeMap.storeOf(table as object) : undefined;
    if (shape === 'map' || shape === 'largeMap') this.#walk = this.#rows();
  }

  /** True once it is known that no row lacks a default. */
  get isEmpty(): boolean {
    return this.#walk === undefined && this.keys.size === 0;
  }

  get isWalking(): boolean {
    return this.#walk !== undefined && this.keys.size < ROWS_AHEAD;
  }

  /** Walks for about a millisecond. Call it outside of a turn. */
  walk(): void {
    for (let left = ROWS_PER_SLICE; left > 0 && this.isWalking; left--) {
      if (this.#walk?.next().done) this.#walk = undefined;
    }
  }

  /** Call it if no row can lack a default. */
  skipWalk(): void {
    this.#walk = undefined;
  }

  /** Gets each committed change to the table. Returns true if that stores a lacking row. */
  note(change: RowChange): boolean {
    const isLacking =
      change.kind === 'putEntry'
        ? this.filler.isLackingInEntry(change.entry, 0)
        : change.kind === 'put' &&
          tableShapeOf(this.table) === 'map' &&
          this.filler.isLackingIn(change.row);
    if (change.kind === 'clear') this.keys.clear();
    if (!isLacking && this.keys.size === 0) return false;
    if (!('entry' in change || 'key' in change)) return false;
    const key = 'entry' in change ? decodeKey(change.entry, 0) : change.key;
    if (!isLacking) this.keys.delete(key);
    else if (this.keys.size < MAX_KEYS) this.keys.add(key);
    else this.#walk = this.#rows();
    return isLacking;
  }

  *#rows(): Generator<void> {
    const { keys, store } = this;
    for (const [key, row] of store ? [] : (this.table as Map<unknown, unknown>)) {
      if (this.filler.isLackingIn(row)) keys.add(key);
      yield;
    }
    for (let place = store?.from(0); place !== undefined;) {
      const { page, slot } = place;
      const [start, next] = [page.startOf(slot), page.sequenceAt(slot) + 1];
      if (this.filler.isLackingInEntry(page.bytes, start)) keys.add(decodeKey(page.bytes, start));
      yield;
      place = store?.from(next);
    }
  }
}
