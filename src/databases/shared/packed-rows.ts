// Rows that pass from one PostgreSQL server to another as one text for each column. JavaScript does
// not look at them, which would take longer than both servers need. They are only unpacked if the
// target refuses one of them, or is something else.
import type { Change, ColumnValue, Row } from '../../contracts/index.ts';
import type { SqlParameter } from './sql-database.ts';

export interface PackedRows {
  /** The table, by the name that the host gave to it. */
  readonly table: string;
  /** For `delete`, there are only the columns of the key. */
  readonly type: 'put' | 'delete';
  readonly count: number;
  readonly names: readonly string[];
  /** For each name, all values: as a list, or as PostgreSQL writes an array of texts. */
  readonly columns: readonly SqlParameter[];
}

/** Rows in the text format of PostgreSQL's COPY: each is a line. */
export interface CopiedRows {
  readonly table: string;
  readonly count: number;
  readonly names: readonly string[];
  readonly lines: Uint8Array;
}

/** A page of a table; `last` is the key of its last row. */
export interface CopiedPage {
  readonly rows: CopiedRows;
  readonly last: Row | undefined;
}

/**
 * The rows that pass from a PostgreSQL source to a PostgreSQL target in addition to the changes of
 * a batch. They are applied after those changes.
 */
export interface PackedBatch {
  readonly packed?: readonly PackedRows[] | undefined;
  /** A page of a table that may be new in the target. */
  readonly copied?: CopiedRows | undefined;
}

export function countPacked({ copied, packed = [] }: PackedBatch): number {
  return packed.reduce((sum, { count }) => sum + count, copied?.count ?? 0);
}

/** No other rows are counted in `count`, so all columns have as many values. */
function unpackRows({ columns }: PackedRows): readonly (readonly ColumnValue[])[] {
  return columns.map((values) =>
    typeof values === 'string' ? parseTexts(values) : (values as readonly ColumnValue[]),
  );
}

/** `keyNames` are the columns of the key. */
export function unpackChanges(keyNames: readonly string[], rows: PackedRows): readonly Change[] {
  const columns = unpackRows(rows);
  const { count, names, table, type } = rows;
  return Array.from({ length: count }, (_, at): Change => {
    // Not a literal with computed names: a column may be called __proto__.
    const row: Row = Object.fromEntries(
      names.map((name, column) => [name, columns[column]?.[at] ?? null]),
    );
    const key: Row = Object.fromEntries(keyNames.map((name) => [name, row[name] ?? null]));
    return type === 'put' ? { type, table, key, row } : { type, table, key };
  });
}

/** Parses a PostgreSQL array of texts with one dimension, such as `{a,"b c",NULL}`. */
export function parseTexts(array: string): readonly ColumnValue[] {
  const values: ColumnValue[] = [];
  const end = array.length - 1;
  let at = 1;
  while (at < end) {
    if (array.charCodeAt(at) !== QUOTE) {
      const comma = array.indexOf(',', at);
      const next = comma === -1 ? end : comma;
      const value = array.slice(at, next);
      // The text itself is written with quotes.
      values.push(value === 'NULL' ? null : value);
      at = next + 1;
      continue;
    }
    const close = findQuote(array, at + 1);
    const value = array.slice(at + 1, close);
    values.push(value.includes('\\') ? value.replace(/\\(.)/gs, '$1') : value);
    at = close + 2;
  }
  return values;
}

/** Joins arrays that PostgreSQL has written. `null` is one without values. */
export function joinTexts(arrays: readonly ColumnValue[]): string {
  const items = arrays.flatMap((array) => (array === null ? [] : [array.slice(1, -1)]));
  return `{${items.join(',')}}`;
}

const QUOTE = 34;
const BACKSLASH = 92;

/** Returns the index of the next quote that is not escaped. */
function findQuote(text: string, from: number): number {
  let at = text.indexOf('"', from);
  for (;;) {
    let escapes = 0;
    while (text.charCodeAt(at - 1 - escapes) === BACKSLASH && at - escapes > from) escapes++;
    if (escapes % 2 === 0) return at;
    at = text.indexOf('"', at + 1);
  }
}
