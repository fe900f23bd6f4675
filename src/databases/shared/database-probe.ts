// The queries of `verify` and `cutOver` that differ between dialects. Each side has a probe.
import type { KeyTuple } from './key-spellings.ts';
import type { TableMapping } from './table-options.ts';

/** A replicated table, with the names that it has on one side. */
export interface ProbedTable {
  readonly name: string;
  readonly columns: readonly string[];
  readonly key: readonly string[];
  /** Only in the source, where it says which rows count. */
  readonly mapping?: TableMapping;
}

/** The keys after `after`, up to and including `last`. An undefined end is open. */
export interface KeyRange {
  readonly after: KeyTuple | undefined;
  readonly last: KeyTuple | undefined;
}

export interface RangeChecksum {
  readonly rows: number;
  readonly sum: string;
}

/** A table, divided by its keys. */
export interface KeyRanges {
  /** If two tables have the same signature, their ranges and checksums can be compared. */
  readonly signature: string;
  /** The key of the last of the first `rows` rows in the range; undefined if it has fewer. */
  findEnd(range: KeyRange, rows: number, signal: AbortSignal): Promise<KeyTuple | undefined>;
  checksum(range: KeyRange, signal: AbortSignal): Promise<RangeChecksum>;
  readKeys(range: KeyRange, limit: number, signal: AbortSignal): Promise<readonly KeyTuple[]>;
}

/** The last number that was given out, by column. */
export type SequenceValues = ReadonlyMap<string, bigint>;

/** Why a sequence cannot be moved, and the statement that changes that. */
export interface SequenceObstacle {
  readonly reason: string;
  readonly statement: string;
}

/** Where each sequence stands, or why it cannot be moved, by column. */
export type MovedSequences = ReadonlyMap<string, bigint | SequenceObstacle>;

/** The state of a sequence or a counter. */
export interface Numbering {
  /** The last number that was given out; undefined if there is none, or if it cannot be read. */
  readonly last: bigint | undefined;
  /** If the role may not read it: the statement that allows that. */
  readonly grant?: string | undefined;
}

export interface SchemaObject {
  readonly name: string;
  /** Undefined for the current schema. */
  readonly schema: string | undefined;
}

/** A sequence from which no column takes its default, so the application calls it itself. */
export interface FreeSequence extends Numbering, SchemaObject {}

export interface MaterializedView extends SchemaObject {
  /** Quoted. */
  readonly sql: string;
  /** `none`: it has never been refreshed, and cannot be read. */
  readonly content: 'none' | 'empty' | 'rows';
  /** A query that has one row if a refresh would change the view, and otherwise none. */
  readonly findStale: string;
}

/** A foreign key, with a query for the rows that break it. */
export interface ForeignKeyCheck {
  readonly child: string;
  readonly parent: string;
  readonly query: string;
}

export interface DatabaseProbe {
  /** Undefined if the database cannot compute checksums for this table. */
  openRanges(table: ProbedTable, signal: AbortSignal): Promise<KeyRanges | undefined>;
  /** Has an entry for each column that the database numbers. */
  readSequences(table: ProbedTable, signal: AbortSignal): Promise<ReadonlyMap<string, Numbering>>;
  /**
   * Moves each sequence of the table past its rows, and past `used`. None moves backwards. Returns
   * where they stand. With `isDryRun`, it makes the same checks, and moves nothing.
   */
  advanceSequences(
    table: ProbedTable,
    used: SequenceValues,
    isDryRun: boolean,
    signal: AbortSignal,
  ): Promise<MovedSequences>;
  readFreeSequences?(signal: AbortSignal): Promise<readonly FreeSequence[]>;
  /** Moves the sequence of that name forward. Returns the reason if that is not possible. */
  advanceFreeSequence?(
    sequence: FreeSequence,
    isDryRun: boolean,
    signal: AbortSignal,
  ): Promise<string | undefined>;
  readMaterializedViews?(signal: AbortSignal): Promise<readonly MaterializedView[]>;
  /** A checksum of the ids of the large objects. */
  readLargeObjects?(signal: AbortSignal): Promise<RangeChecksum>;
  /** The foreign keys from and to these tables. */
  readForeignKeys(
    tables: readonly ProbedTable[],
    signal: AbortSignal,
  ): Promise<readonly ForeignKeyCheck[]>;
  /** A cheap guess at the number of rows; undefined if the database has none. */
  estimateRows(table: string, signal: AbortSignal): Promise<number | undefined>;
  countRows(query: string, signal: AbortSignal): Promise<number>;
  /** Whether a transaction that has written to the table is still open, as far as can be seen. */
  hasOpenWrites(table: ProbedTable, signal: AbortSignal): Promise<boolean>;
  /** Replaces `hasOpenWrites` where all tables are checked at once. Describes the transaction. */
  findOpenWrite?(tables: readonly ProbedTable[], signal: AbortSignal): Promise<string | undefined>;
}

/** The largest of the numbers that are given; undefined if none is. */
export function maxOf(values: readonly (bigint | string | null | undefined)[]): bigint | undefined {
  const numbers = values.flatMap((value) => (/^-?\d+$/.test(`${value}`) ? BigInt(`${value}`) : []));
  return numbers.reduce<bigint | undefined>(
    (max, each) => (max === undefined || each > max ? each : max),
    undefined,
  );
}

export const NO_PERMISSION = 'this role lacks a permission';
export const NO_SUCH_SEQUENCE = 'the target has no such sequence';
