// Finds out whether a query reads a row that a logged change set is going to change. If it reads
// none, it would take the same path and give the same answer after that change set.
import { isObject } from '../../lib/check-arguments.ts';
import type { TouchedRows } from '../abilities/index.ts';
import { hashOfKey } from '../values/large-map/sequence-index.ts';
import { decodeChanges, type RowChange } from './change-format.ts';

/** Stands for all keys of a table. */
export const ANY_KEY: unique symbol = Symbol('any key');

/** The watch of the query that `readsNone` is about to run. */
let offered: ReadWatch | undefined;
/** The same watch, also after the query has taken it. */
let running: ReadWatch | undefined;

export class ReadWatch {
  isTaken = false;
  isTouched = false;
  readonly #written: readonly TouchedRows[];

  constructor(written: readonly TouchedRows[]) {
    this.#written = written;
  }

  note(field: string | null, key: unknown): void {
    for (const rows of this.#written) {
      const keys = rows.get(field);
      if (keys === undefined) continue;
      if (keys === true || key === ANY_KEY || keys.has(key)) this.isTouched = true;
    }
  }
}

/** A query that takes the watch must report all its reads to it. */
export function takeReadWatch(): ReadWatch | undefined {
  const watch = offered;
  offered = undefined;
  if (watch !== undefined) watch.isTaken = true;
  return watch;
}

/** False also for a query that takes no watch, such as one from another copy of this library. */
export function readsNone(written: readonly TouchedRows[], ask: () => void): boolean {
  const watch = new ReadWatch(written);
  offered = watch;
  running = watch;
  try {
    ask();
    return watch.isTaken && !watch.isTouched;
  } finally {
    offered = undefined;
    running = undefined;
  }
}

/** True if the present query has read an outdated row, so that nobody will get its outcome. */
export function isRunDiscarded(): boolean {
  return running?.isTouched === true;
}

/** Takes lists of changes in their stored form. Throws ERR_FRAME. */
export function touchedRowsOf(lists: readonly Uint8Array[]): TouchedRows {
  const written = new Map<string | null, Set<unknown> | true>();
  for (const list of lists) {
    for (const change of decodeChanges(list)) {
      const keys = written.get(change.field) ?? new Set();
      if (keys === true) continue;
      const key = keyOf(change);
      written.set(change.field, key === ANY_KEY || isObject(key) ? true : keys.add(key));
    }
  }
  return written;
}

/** A `LargeMap` reports the hashes of its keys. */
function keyOf(change: RowChange): unknown {
  switch (change.kind) {
    case 'put':
    case 'delete':
    case 'create':
      return change.key;
    case 'putEntry':
    case 'deleteEntry':
      return hashOfKey(change.entry, 0);
    default:
      return ANY_KEY;
  }
}
