// Watches the objects that one LargeMap has copied during a step. The map stores neither a later
// change to such an object, nor what the callback of `update` returns.
import { shownKey } from '../../encoding/msgpackr/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import {
  type ObservedUpdate,
  refusedWrite,
  type WriteObserver,
} from '../values/large-map/index-scope.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { DRAFT } from '../values/slices/state-walk.ts';
import { RowError } from './refusals.ts';
import { pathOfRow } from './shapes.ts';
import { UpdateWatch } from './update-watch.ts';
import { partsIn, WatchedValue } from './watched-value.ts';

export interface UpdateTracker {
  isTracked(key: string): boolean;
  /** Returns false if the function cannot run again. */
  trackNextTime(key: string): boolean;
}

interface GivenRow {
  readonly key: string;
  readonly method: 'set' | 'update';
  readonly watched: WatchedValue;
}

/** A shorter list of rows is not worth thinning out. */
const MIN_THINNED = 4096;

export class GivenRows implements WriteObserver {
  readonly #tracker: UpdateTracker;
  /** Undefined unless the map is a draft. */
  readonly #field: string | null | undefined;
  readonly #window: number;
  #rows: GivenRow[] = [];
  /** The position in `#rows` of each key's last `set`, which replaces all earlier writes. */
  #lastSets: Map<string, number> | undefined;
  #thinAt = MIN_THINNED;
  /** The first key whose update has returned an object that is no part of the row. */
  #returnedKey: string | undefined;
  /** The first key whose update has returned a number, and has assigned nothing. */
  #unassignedKey: string | undefined;

  /** The first `window` objects are watched to the end, and others for at least so many writes. */
  constructor(tracker: UpdateTracker, field: string | null | undefined, window?: number) {
    this.#tracker = tracker;
    this.#field = field;
    this.#window = window ?? Number.POSITIVE_INFINITY;
  }

  wasSet(key: string, value: unknown): void {
    this.#lastSets ??= new Map();
    this.#lastSets.set(key, this.#rows.length);
    this.#watch({ key, method: 'set', watched: new WatchedValue(value) });
  }

  wasUpdated(key: string, row: object): void {
    this.#watch({ key, method: 'update', watched: new WatchedValue(row) });
  }

  runUpdate(update: ObservedUpdate, change: (row: object) => unknown): unknown {
    const { draft: row, key } = update;
    const tracker = this.#tracker;
    const isTracked = tracker.isTracked(key);
    const watch = new UpdateWatch(row, isTracked);
    const result = watch.originalOf(change(watch.shown));
    const isDoubtful = update.written === undefined && watch.mayHaveDropped(result);
    if (!isDoubtful || tracker.trackNextTime(key)) return result;
    // Without tracking, a value in the row may be from an assignment.
    if (isTracked || !partsIn(row).includes(result)) this.#unassignedKey ??= key;
    return result;
  }

  checkNestedWrite(key: string): void {
    const message =
      `${this.#pathOf(key)} was written inside its own update, so one write could overwrite the ` +
      'other. Make the second write after update has returned';
    throw refusedWrite(new RowError(message));
  }

  checkResult(key: string, row: object, result: unknown): void {
    // `set` and `add` return their table, which is not a row.
    if (!isObject(result) || result instanceof LargeMap) return;
    if (result === row || partsIn(row).includes(result)) return;
    if (!(DRAFT in result)) this.#returnedKey ??= key;
  }

  /** Reports the lost writes. `field` is where the map is at the end of the step. */
  finish(field: string | null, map: LargeMap<unknown>): void {
    if (this.#unassignedKey !== undefined) {
      const message =
        `the callback of update for ${pathOfRow(field, 'largeMap', this.#unassignedKey)} has ` +
        'assigned nothing, and has returned a number, which is not stored. Assign to the row, as ' +
        'in row.cents += 1. If nothing is to change, let the callback return nothing';
      throw new RowError(message);
    }
    if (this.#returnedKey !== undefined) {
      const message =
        `the callback of update for ${pathOfRow(field, 'largeMap', this.#returnedKey)} has ` +
        'returned an object that is not stored. Change the row in place and put the body of the ' +
        'callback in braces, or use set';
      throw new RowError(message);
    }
    const lost = this.#rows.find(
      (row, at) => row.watched.isChanged && !this.#isReplaced(row, at) && map.has(row.key),
    );
    if (lost !== undefined) this.#reportChange(field, lost);
  }

  #watch(row: GivenRow): void {
    const count = this.#rows.push(row);
    if (count < this.#thinAt) return;
    const window = this.#window;
    // A changed object stays, because it may yet be set again.
    this.#rows = this.#rows.filter(
      (old, at) =>
        !this.#isReplaced(old, at) &&
        (at < window || at >= count - window || old.watched.isChanged),
    );
    this.#lastSets = undefined;
    this.#thinAt = Math.max(MIN_THINNED, 2 * this.#rows.length);
  }

  #isReplaced({ key }: GivenRow, at: number): boolean {
    return at < (this.#lastSets?.get(key) ?? 0);
  }

  #reportChange(field: string | null, { key, method }: GivenRow): void {
    const advice =
      method === 'set'
        ? 'Call set after the last change, or give set a copy that shares no array, date or object'
        : 'Make the change inside the callback, or change a copy';
    const message =
      `the object for ${pathOfRow(field, 'largeMap', key)} was changed after ${method}, and a ` +
      `LargeMap does not store such a change. ${advice}`;
    throw new RowError(message);
  }

  #pathOf(key: string): string {
    if (this.#field === undefined) return `the key ${shownKey(key)}`;
    return pathOfRow(this.#field, 'largeMap', key);
  }
}
