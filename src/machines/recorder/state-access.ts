// What the drafts of one transaction or query have in common: their lifetime and their limits.

import { isProxy } from 'node:util/types';
import { isObject } from '../../lib/check-arguments.ts';
import { Copies } from './copies.ts';
import { queryCopy, shallowCopy, storedCopy } from './copy.ts';
import { DraftRow } from './draft-row.ts';
import type { LostWrites } from './lost-writes.ts';
import type { OldEntries } from './old-entries.ts';
import { ANY_KEY, type ReadWatch } from './read-watch.ts';
import { RowError } from './refusals.ts';
import type { RunMode } from './reruns.ts';
import type { ShapeGuard } from './shape-guard.ts';
import { pathOfTable } from './shapes.ts';
import type { ShownTables } from './shown-table.ts';
import type { StoreJournal } from './store-journal.ts';

/** A transaction copies at most this many rows, which takes a few tenths of a second. */
const MAX_ROWS_READ = 100_000;

export const USUAL: RunMode = {};

export class StateAccess {
  isOpen = true;
  mode: RunMode = USUAL;
  /** False while some member could not apply a change to one key of a plain object. */
  hasObjectTables = true;
  /** True if the function has tried to freeze the draft of a plain object. */
  needsCopies = false;
  readonly journal: StoreJournal;
  /** Looks for writes that cannot be stored. A query has none. */
  lostWrites: LostWrites | undefined;
  /** A query has none. */
  readonly tables: ShownTables | undefined;
  /** Exists if the machine has constraints or invariants. */
  oldEntries: OldEntries | undefined;
  /** Is set while those rules run. It gets each row that a rule reads from the state. */
  onRuleRead: ((row: unknown) => void) | undefined;
  /** The error of an exceeded limit. The step fails, even if the user's code catches it. */
  exceeded: RowError | undefined;
  /** Exists if the machine creates what its `state` declares. */
  shape: ShapeGuard | undefined;
  /** The error for a declared field or index that is missing. Catching it does not help either. */
  missing: Error | undefined;
  /** Exists for a query that runs while change sets are logged but not applied. */
  watch: ReadWatch | undefined;
  /** Returns how many bytes the changes may take. A query has none. */
  readonly #room: (() => number) | undefined;
  #rowsRead = 0;
  #entryBytes = 0;
  /** The table of a write that has begun and not ended. */
  #writing: string | null | undefined;

  constructor(journal: StoreJournal, room: (() => number) | undefined, tables?: ShownTables) {
    this.journal = journal;
    this.tables = tables;
    this.#room = room;
  }

  get isQuery(): boolean {
    return this.#room === undefined;
  }

  /** Throws what `shape` has answered, if that is an error. */
  miss(error: Error | undefined): void {
    if (error === undefined) return;
    this.missing ??= error;
    // Whether something is missing depends on rows that the query does not read.
    if (this.watch !== undefined) this.watch.isTouched = true;
    throw error;
  }

  /** Each read passes here. Without a key, it may depend on all rows of the table. */
  checkOpen(field: string | null, key: unknown = ANY_KEY): void {
    this.watch?.note(field, key);
    if (this.isOpen) return;
    throw new RowError(
      `${pathOfTable(field)} was used after its command or query had ended; keep a copy of the ` +
        'rows instead',
    );
  }

  checkWritable(field: string | null): void {
    this.checkOpen(field);
    if (this.onRuleRead !== undefined) {
      throw new RowError(`a constraint or an invariant cannot change ${pathOfTable(field)}`);
    }
    if (this.#room !== undefined) return;
    throw new RowError(`a query cannot change ${pathOfTable(field)}; use a command, or a copy`);
  }

  /** Call it before a write of several steps, and `endWrite` afterwards. */
  beginWrite(field: string | null): void {
    this.checkComplete();
    this.#writing = field;
  }

  endWrite(): void {
    this.#writing = undefined;
  }

  /** The user's code may catch a stack overflow that has left a write half done. */
  checkComplete(): void {
    if (this.#writing === undefined) return;
    const path = pathOfTable(this.#writing);
    throw new RowError(`a stack overflow has interrupted a write to ${path}; use less recursion`);
  }

  /** Returns the value that the user's code gets for a row. */
  show({ now }: DraftRow): unknown {
    // A draft refuses a rule's write by itself, and watching it would read all its rows.
    if (this.onRuleRead !== undefined && !isProxy(now)) this.onRuleRead(now);
    return now;
  }

  /** Returns a checked row with the defaults of its table. */
  filled<R>(field: string | null, row: R): R {
    return this.shape?.defaultsOf(field)?.filler.row(row) ?? row;
  }

  /** Copies a stored row with its defaults, and counts it. */
  read(field: string | null, row: object): DraftRow {
    if (!this.isQuery && ++this.#rowsRead > MAX_ROWS_READ) {
      this.#exceed(
        `the command reads more than ${MAX_ROWS_READ} rows, the last in ${pathOfTable(field)}; ` +
          'do the work in several commands',
      );
    }
    return this.copy(this.filled(field, row));
  }

  copy(stored: object): DraftRow {
    if (this.isQuery) return new DraftRow(stored, queryCopy(stored));
    const shallow = shallowCopy(stored);
    if (shallow !== undefined) return new DraftRow(stored, shallow, shallow);
    const copies = new Copies();
    const copy = storedCopy(stored, copies) as object;
    return new DraftRow(stored, copy, copy, copies);
  }

  /** Counts a write to a LargeMap at once, so that a command cannot make millions of them. */
  spend(field: string | null, bytes: number): void {
    this.checkSize(field, this.#entryBytes + bytes);
    this.#entryBytes += bytes;
  }

  checkSize(field: string | null, bytes: number): void {
    const room = this.#room?.() ?? 0;
    if (bytes <= room) return;
    this.#exceed(
      `the changes take more than the ${Math.max(0, room)} bytes that maxCommandBytes leaves for ` +
        `them, the last in ${pathOfTable(field)}; change fewer or smaller rows in one command. ` +
        'A plain object is one row if it is nested, or if two of its keys hold the same object',
    );
  }

  #exceed(message: string): never {
    this.exceeded ??= new RowError(message, 'ERR_COMMAND_TOO_LARGE');
    throw this.exceeded;
  }
}

/** True for what an overlay returns for a row that has yet to be copied. */
export function needsCopy(slot: unknown): slot is object {
  return isObject(slot) && !(slot instanceof DraftRow);
}
