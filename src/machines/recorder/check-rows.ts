// Checks that a whole state keeps the rules for rows, before a version begins with that state.
import { isReadOnly } from '../../encoding/msgpackr/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { decodeEntryValue, decodeKey } from '../values/large-map/entry-codec.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import type { Page } from '../values/large-map/page.ts';
import { checkedFlatKeys, MAX_FLAT_BYTES } from '../values/slices/flat-records.ts';
import { StateWalk } from '../values/slices/state-walk.ts';
import { checkTable } from './change-collector.ts';
import { Copies } from './copies.ts';
import { checkedCopy, copyOf, storedCopy } from './copy.ts';
import {
  checkKey,
  MAX_DEPTH,
  RowError,
  sharedObject,
  TOO_DEEP,
  USE_PLAIN_DATA,
  unchangeableRow,
} from './refusals.ts';
import { findObjectTable } from './separate-rows.ts';
import {
  type Fields,
  isShareable,
  pathOfRow,
  pathOfTable,
  type Shape,
  setField,
  shapeOf,
  type TableType,
  tableShapeOf,
} from './shapes.ts';
import { mayHoldNaN, pageMayHoldNaN, refuseNaNRow } from './stored-nan.ts';

type CheckSteps<R = void> = Generator<undefined, R, undefined>;

/** Checking this many values and keys takes a few ms. */
const SLICE_ITEMS = 8192;
/** The search in the bytes of a page takes as long as this many of those. */
const PAGE_ITEMS = 8;
/** The buffer of a longer row is not kept for the next one. */
const LARGE_ROW_BYTES = 64 * 1024;
/** A larger Map blocks the event loop for too long when it grows. */
const HOLDERS_PER_MAP = 2 ** 20;

type DateListener = (path: string, other: string) => void;

/** A row. A table is a row of the state. */
type Holder = readonly [field: string | null, shape: Shape, key: unknown];

/**
 * Yields every few ms. Throws `RowError`, also for a row over `maxRowBytes`.
 *
 * It replaces some parts of the state by equal copies: a row that shares a Date or a frozen object
 * with another row, and a table that is frozen or read-only. A snapshot keeps objects shared but
 * not frozen, so the next version would otherwise be refused. `partsDate` hears of each such Date.
 */
export function* checkRows(
  state: unknown,
  maxRowBytes: number = Number.POSITIVE_INFINITY,
  refusesNaN: boolean = false,
  partsDate?: DateListener,
): Generator<undefined, void, undefined> {
  const check = new RowCheck(maxRowBytes, refusesNaN, partsDate);
  if (isObject(state)) yield* check.state(state);
  else copyOf(state, 'state');
}

class RowCheck {
  readonly #holders: Map<object, Holder | null>[] = [new Map()];
  #walk = this.#newWalk();
  #items = 0;
  #row: Holder = [null, 'record', ''];
  #value: unknown;
  #isRowShared = false;
  readonly #maxBytes: number;
  readonly #refusesNaN: boolean;
  readonly #partsDate: DateListener | undefined;

  constructor(maxBytes: number, refusesNaN: boolean, partsDate: DateListener | undefined) {
    this.#partsDate = partsDate;
    this.#refusesNaN = refusesNaN;
    this.#maxBytes = maxBytes;
  }

  *state(state: object): CheckSteps {
    const shape = tableShapeOf(state);
    if ((shape === undefined && shapeOf(state) !== 'record') || isLocked(state)) {
      throw new RowError(
        'state must be a plain object, an array, a Map, a Set or a LargeMap, and cannot be ' +
          'frozen; put it into a field of a plain object',
      );
    }
    this.#claim(state, null);
    if (shape !== undefined) return yield* this.#table(null, shape, state);
    for (const key of Reflect.ownKeys(state)) {
      const property = Object.getOwnPropertyDescriptor(state, key) as PropertyDescriptor;
      if (typeof key === 'symbol' || !property.enumerable || property.writable === undefined) {
        // This throws the usual refusal.
        copyOf(Object.defineProperty({}, key, property), 'state');
      }
      yield* this.#field(state as Fields, key as string);
    }
  }

  *#field(state: Fields, field: string): CheckSteps {
    const value = state[field];
    const shape = tableShapeOf(value);
    if (isObject(value) && shapeOf(value) === 'record' && (yield* findObjectTable(value))) {
      return yield* this.#object(state, field);
    }
    if (shape === undefined) {
      yield* this.#rows(null, 'record', [[field, state[field]]], (_, copy) =>
        setField(state, field, copy),
      );
      return;
    }
    if (shape !== 'largeMap' && isLocked(state[field] as object)) {
      checkTable(pathOfTable(field), shape, state[field] as object);
      setField(state, field, unlocked(shape, state[field] as Iterable<never>));
    }
    this.#claim(state[field] as object, [null, 'record', field]);
    yield* this.#table(field, shape, state[field] as object);
  }

  *#object(state: Fields, field: string): CheckSteps {
    let table = state[field] as Fields;
    if (isLocked(table)) {
      table = Object.setPrototypeOf({ ...table }, Object.getPrototypeOf(table));
      setField(state, field, table);
    }
    this.#claim(table, [null, 'record', field]);
    yield* this.#rows(field, 'object', Object.entries(table), (key, copy) =>
      setField(table, key as string, copy),
    );
  }

  *#table(field: string | null, shape: TableType, table: object): CheckSteps {
    checkTable(pathOfTable(field), shape, table);
    if (shape === 'largeMap') return yield* this.#entries(field, table);
    const map = table as Map<unknown, unknown>;
    yield* this.#rows(field, shape, map.entries(), (key, copy) => {
      if (Array.isArray(table)) table[key as number] = copy;
      else map.set(key, copy);
    });
  }

  *#rows(
    field: string | null,
    shape: Shape,
    rows: Iterable<readonly [unknown, unknown]>,
    replace: (key: unknown, copy: unknown) => void,
  ): CheckSteps {
    const tablePath = pathOfTable(field);
    // A flat record is never large, and so needs no walk. A field of the state may have too many
    // keys to list them twice.
    const skipsFlat = shape !== 'record' && this.#maxBytes >= MAX_FLAT_BYTES;
    for (const [key, row] of rows) {
      checkKey(tablePath, key);
      this.#row = [field, shape, key];
      this.#value = row;
      this.#isRowShared = false;
      const keys = skipsFlat ? checkedFlatKeys(row) : undefined;
      if (keys !== undefined) {
        this.#claim(row as object, this.#row);
        if (this.#isRowShared) replace(key, { ...(row as object) });
        if (this.#refusesNaN) refuseNaNRow(field, shape, key, row);
        if (this.#isSliceOver(1 + 2 * keys.length)) yield;
        continue;
      }
      const walk = this.#walk;
      const path = () => pathOfRow(field, shape, key);
      walk.items = 0;
      walk.add(row);
      while (!walk.advance(Number.POSITIVE_INFINITY)) yield;
      const fault = walk.faultText(path);
      if (fault !== undefined) throw new RowError(`${fault}; ${USE_PLAIN_DATA}`);
      if (this.#isRowShared) replace(key, storedCopy(row as object, new Copies()));
      const bytes = walk.writer.length;
      if (bytes > this.#maxBytes) throw unchangeableRow(path(), bytes, this.#maxBytes);
      // The search in a large row could not be done in slices.
      if (bytes > LARGE_ROW_BYTES) this.#walk = this.#newWalk();
      else {
        const mayHold = this.#refusesNaN && mayHoldNaN(walk.writer.peek(), bytes);
        if (mayHold) refuseNaNRow(field, shape, key, row);
        walk.reset();
      }
      if (this.#isSliceOver(walk.items + (bytes >>> 6))) yield;
    }
  }

  /** The entries of a LargeMap were checked when they were set. */
  *#entries(field: string | null, map: object): CheckSteps {
    for (const page of (LargeMap.storeOf(map) as EntryStore).pages) {
      for (let slot = 0; page.liveBytes > this.#maxBytes && slot < page.count; slot++) {
        if (page.lengthOf(slot) <= this.#maxBytes) continue;
        const key = decodeKey(page.bytes, page.startOf(slot));
        const path = pathOfRow(field, 'largeMap', key);
        throw unchangeableRow(path, page.lengthOf(slot), this.#maxBytes);
      }
      this.#searchForNaN(field, page);
      if (this.#isSliceOver(PAGE_ITEMS)) yield;
    }
  }

  #searchForNaN(field: string | null, page: Page): void {
    const { bytes, count } = page;
    if (!this.#refusesNaN || !pageMayHoldNaN(bytes)) return;
    for (let slot = 0; slot < count; slot++) {
      const start = page.startOf(slot);
      if (!mayHoldNaN(bytes.subarray(start, start + page.lengthOf(slot)))) continue;
      const row = decodeEntryValue(bytes, start, false);
      refuseNaNRow(field, 'largeMap', decodeKey(bytes, start), row);
    }
  }

  #newWalk(): StateWalk {
    const visit = (value: object, depth: number) => {
      if (depth >= MAX_DEPTH) throw new RowError(`${pathOfRow(...this.#row)} ${TOO_DEEP}`);
      this.#claim(value, this.#row);
    };
    const embed = (value: object): undefined => {
      if (shapeOf(value) !== 'largeMap') return;
      // A copy of the row finds the whole path, and throws the usual refusal.
      checkedCopy(this.#value, new Copies(), () => pathOfRow(...this.#row));
    };
    return new StateWalk({ isValue: true, embed, visit, allowsGuards: () => true });
  }

  /** The holder null is the state itself. */
  #claim(object: object, holder: Holder | null): void {
    for (const holders of this.#holders) {
      const other = holders.get(object);
      if (other === undefined) continue;
      if (!isShareable(object)) throw sharedObject(pathOf(holder), pathOf(other));
      if (shapeOf(object) === 'date') this.#partsDate?.(pathOf(holder), pathOf(other));
      this.#isRowShared = true;
      return;
    }
    if (this.#holders[0]?.size === HOLDERS_PER_MAP) this.#holders.unshift(new Map());
    this.#holders[0]?.set(object, holder);
  }

  #isSliceOver(items: number): boolean {
    this.#items += items;
    if (this.#items < SLICE_ITEMS) return false;
    this.#items = 0;
    return true;
  }
}

function pathOf(holder: Holder | null): string {
  return holder === null ? 'state' : pathOfRow(...holder);
}

function isLocked(value: object): boolean {
  return !Object.isExtensible(value) || isReadOnly(value);
}

function unlocked(shape: TableType, table: Iterable<never>): object {
  if (shape === 'array') return [...table];
  return shape === 'map' ? new Map(table) : new Set(table);
}
