// The table in which each database keeps the versions of its rows, and the query that reads them.
import type { ColumnValue, Row } from '../../contracts/index.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list, quoteName, quoteText, SCHEMA, unnest } from '../shared/sql-text.ts';
import type { RowState } from './row-version.ts';

export const VERSIONS: string = `${SCHEMA}.row_version`;

/** A key may be longer than an entry of an index can be, so its hash is stored. */
export const CREATE_VERSIONS: string = `create table if not exists ${VERSIONS} (
  tab text not null,
  key_hash bytea not null,
  major bigint not null default 0,
  minor bigint not null default 0,
  primary key (tab, key_hash))`;

/** `key` is an expression for an array of texts, as the change records have it. */
export function hashKey(key: string): string {
  return `sha256(convert_to(${key}::text, getdatabaseencoding()))`;
}

export interface VersionedTable {
  /** Quoted, with its schema. */
  readonly sql: string;
  readonly key: readonly { readonly name: string; readonly type: string }[];
}

/** Parts of statements about some keys of a table, which are passed as the rows `x`. */
export interface KeyClauses {
  readonly from: string;
  readonly values: readonly (readonly ColumnValue[])[];
  /** Expressions for the name of the table, and for the key as a change record has it. */
  readonly tab: string;
  readonly key: string;
  /**
   * Subqueries for the row of the table, and for its version. In a join, the planner would compare
   * each key with each version as long as it takes the table of versions for small.
   */
  readonly row: string;
  readonly version: string;
}

/** `extra` has more columns for `x`, which follow those of the key. */
export function keyClauses(
  table: VersionedTable,
  rows: readonly Row[],
  extra: KeyClauses['values'] = [],
): KeyClauses {
  const values = [...table.key.map(({ name }) => rows.map((row) => row[name] ?? null)), ...extra];
  const casts = table.key.map(({ type }, at) => `x.c${at}::${type}`);
  const tab = quoteText(table.sql);
  const key = `array[${list(casts, (cast) => `${cast}::text`)}]`;
  const isRow = list(table.key, ({ name }, at) => `t.${quoteName(name)} = ${casts[at]}`, ' and ');
  return {
    from: unnest(values.length),
    values,
    tab,
    key,
    row: `select from ${table.sql} t where ${isRow} offset 0`,
    version: `select major, minor from ${VERSIONS}
      where tab = ${tab} and key_hash = ${hashKey(key)} offset 0`,
  };
}

/** Returns the state of each row, in the same order. All are read from one snapshot. */
export async function readRowStates(
  connection: SqlConnection,
  table: VersionedTable,
  rows: readonly Row[],
): Promise<readonly RowState[]> {
  if (rows.length === 0) return [];
  const { from, row, values, version } = keyClauses(table, rows);
  const text = `select v.major, v.minor, exists (${row})
    from ${from} left join lateral (${version}) v on true order by x.n`;
  return (await connection.query(text, values)).rows.map(([major, minor, isPresent]) => ({
    major: BigInt(major ?? 0),
    minor: BigInt(minor ?? 0),
    isPresent: isPresent === 't',
  }));
}
