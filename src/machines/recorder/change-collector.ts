// Collects and encodes the changes of a transaction, once its function has returned. It refuses
// what the log could not bring back, such as an object that two rows hold.
import { isDense, shownKey, strayKeyOf } from '../../encoding/msgpackr/index.ts';
import { SmallMap } from '../../lib/small-map.ts';
import { copyEntry } from '../values/large-map/entry-codec.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { checkedFlatKeys } from '../values/slices/flat-records.ts';
import { DRAFT } from '../values/slices/state-walk.ts';
import { ChangeWriter, type RowChange } from './change-format.ts';
import { Copies } from './copies.ts';
import { checkedCopy, isStorablePrimitive } from './copy.ts';
import type { DraftRow } from './draft-row.ts';
import { checkKey, holes, sharedObject, strayProperty } from './refusals.ts';
import { isShareable, pathOfRow, pathOfTable, type Shape, type TableType } from './shapes.ts';
import type { StateAccess } from './state-access.ts';

/** What the user's code gets in place of the state or a table. */
export interface TableDraft {
  readonly shown: object;
  /** Adds the changes that were made through the draft. */
  finish(changes: ChangeCollector): void;
  /**
   * Adds what turns the stored table into `next`, which has replaced the draft. Returns false, and
   * adds nothing, if it is better to log `next` whole.
   */
  finishAs?(changes: ChangeCollector, next: object): boolean;
}

/** Paths are only computed for errors. */
type PathOfHolder = () => string;

/** Rows of one table that were copied, and have not changed. */
interface UnchangedRows {
  readonly field: string | null;
  readonly shape: Shape;
  readonly keys: unknown[];
  readonly rows: DraftRow[];
}

export class ChangeCollector {
  readonly all: RowChange[] = [];
  /** The changes that the turn has yet to see. The journal already has the others. */
  readonly unseen: RowChange[] = [];
  readonly #access: StateAccess;
  #writer: ChangeWriter | undefined;
  /** The holder of each table, and of each object in a changed row. */
  readonly #holders = new SmallMap<object, PathOfHolder>();
  readonly #unchanged: UnchangedRows[] = [];

  constructor(access: StateAccess) {
    this.#access = access;
  }

  add(change: RowChange, isInJournal: boolean = false, shape: Shape = 'largeMap'): void {
    this.#writer ??= new ChangeWriter();
    this.#writer.add(change);
    const { length } = this.#writer;
    const isField = shape === 'record' && 'key' in change;
    this.#access.checkSize(isField ? (change.key as string) : change.field, length);
    this.all.push(change);
    if (!isInJournal) this.unseen.push(change);
  }

  /** Adds a row that was read or written, if it has changed. */
  addRow(field: string | null, shape: Shape, key: unknown, row: DraftRow): void {
    if (row.isChanged) return this.#put(field, shape, key, row.now);
    if (row.copy === undefined) return;
    let table = this.#unchanged.at(-1);
    if (table?.field !== field || table.shape !== shape) {
      table = { field, shape, keys: [], rows: [] };
      this.#unchanged.push(table);
    }
    table.keys.push(key);
    table.rows.push(row);
  }

  /** Refuses a table that anything else holds too. */
  claim(field: string | null, table: object): void {
    this.#claim(table, () => pathOfTable(field));
  }

  /** Adds a table that is new, or comes from another field, with all its rows. */
  addTable(field: string, shape: TableType, table: object): void {
    const path = pathOfTable(field);
    checkTable(path, shape, table);
    this.#access.lostWrites?.finish(field, table);
    this.claim(field, table);
    this.add({ kind: 'create', field: null, key: field, shape });
    if (shape === 'largeMap') return this.#addStore(field, LargeMap.storeOf(table) as EntryStore);
    for (const [key, row] of (table as Map<unknown, unknown>).entries()) {
      checkKey(path, key);
      this.#put(field, shape, key, shape === 'set' ? undefined : row);
    }
  }

  /** Returns the bytes, or undefined if nothing has changed. */
  finish(): Uint8Array | undefined {
    if (this.#writer === undefined) return undefined;
    for (const table of this.#unchanged) {
      for (let at = 0; at < table.rows.length; at++) {
        const { copy, copies } = table.rows[at] as DraftRow;
        this.#checkUnchanged(copy as object, table, at);
        // The first pair is the row itself.
        for (let part = 3; copies !== undefined && part < copies.pairs.length; part += 2) {
          this.#checkUnchanged(copies.pairs[part] as object, table, at);
        }
      }
    }
    return this.#writer.finish();
  }

  /** Refuses an object of an unchanged row if a changed row holds that object too. */
  #checkUnchanged(copy: object, table: UnchangedRows, at: number): void {
    if (this.#holders.get(copy) !== undefined) this.#claim(copy, pathIn(table, at));
  }

  #put(field: string | null, shape: Shape, key: unknown, value: unknown): void {
    let row = value;
    if (!isStorablePrimitive(value)) {
      row = this.#claimedCopy(value as object, () => pathOfRow(field, shape, key));
      if (shape !== 'object') row = this.#access.filled(field, row);
    }
    this.add({ kind: 'put', field, key, row }, false, shape);
  }

  #claimedCopy(value: object, path: PathOfHolder): unknown {
    if (checkedFlatKeys(value) !== undefined) {
      this.#claim(value, path);
      return { ...value };
    }
    const copies = new Copies();
    const row = checkedCopy(value, copies, path);
    const { pairs } = copies;
    for (let at = 0; at < pairs.length; at += 2) this.#claim(pairs[at] as object, path);
    return row;
  }

  #addStore(field: string, store: EntryStore): void {
    for (let place = store.from(0); place !== undefined;) {
      const { page, slot } = place;
      this.add({ kind: 'putEntry', field, entry: copyEntry(page.bytes, page.startOf(slot)) });
      place = store.from(page.sequenceAt(slot) + 1);
    }
    for (const definition of store.indexes?.definitions ?? []) {
      // This finishes a deferred build, which throws at a duplicate.
      store.indexes?.find(definition[0]);
      this.add({ kind: 'addIndex', field, definition });
    }
  }

  #claim(object: object, path: PathOfHolder): void {
    const other = this.#holders.get(object);
    if (other === undefined) this.#holders.add(object, path);
    else if (!isShareable(object)) throw sharedObject(path(), other());
  }
}

function pathIn({ field, keys, shape }: UnchangedRows, at: number): PathOfHolder {
  return () => pathOfRow(field, shape, keys[at]);
}

/** Refuses a table that has anything besides its rows. */
export function checkTable(path: string, shape: TableType, table: object): void {
  if (shape === 'array') {
    if (!isDense(table as unknown[])) throw holes(path);
  } else {
    const key =
      shape === 'largeMap' || DRAFT in table ? Object.keys(table)[0] : strayKeyOf(table, true);
    if (key !== undefined) throw strayProperty(path, shownKey(key));
  }
}
