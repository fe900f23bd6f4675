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

export interface DatabaseProbe {
  /** Undefined if the database cannot compute checksums for this table. */
  openRanges(table: ProbedTable, signal: AbortSignal): Promise<KeyRanges | undefined>;
  readSequences(table: ProbedTable, signal: AbortSignal): Promise<SequenceValues>;
  /**
   * Moves each sequence of the table past its rows, and past `used`. None moves backwards. Returns
   * where they stand.
   */
  advanceSequences(
    table: ProbedTable,
    used: SequenceValues,
    signal: AbortSignal,
  ): Promise<SequenceValues>;
  /** Whether a transaction that has written to the table is still open, as far as can be seen. */
  hasOpenWrites(table: ProbedTable, signal: AbortSignal): Promise<boolean>;
}

/** The largest of the numbers that are given; undefined if none is. */
export function maxOf(values: readonly (bigint | string | null | undefined)[]): bigint | undefined {
  const numbers = values.flatMap((value) => (/^-?\d+$/.test(`${value}`) ? BigInt(`${value}`) : []));
  return numbers.reduce<bigint | undefined>(
    (max, each) => (max === undefined || each > max ? each : max),
    undefined,
  );
}
