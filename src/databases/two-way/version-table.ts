// The table in which each database keeps the versions of its rows, and the query that reads them.
import type { ColumnValue, Row } from '../../contracts/index.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list, quoteName, quoteText, SCHEMA, unnest } from '../shared/sql-text.ts';
import { TWO_WAY_PREFIX } from '../sink/registry.ts';
import type { RowState } from './row-version.ts';

export const VERSIONS: string = `${SCHEMA}.row_version`;

/** A key may be longer than an entry of an index can be, so its hash is stored. */
const CREATE_TABLE = `create table if not exists ${VERSIONS} (
  tab text not null,
  key_hash bytea not null,
  major bigint not null default 0,
  minor bigint not null default 0,
  primary key (tab, key_hash))`;

/** Selects the tables that two-way streams read. */
export const FOLLOWED_TABLES: string = `select unnest(tables) from ${SCHEMA}.reader
  where starts_with(stream, ${quoteText(TWO_WAY_PREFIX)})`;

/**
 * The columns after the number `width` are undecided, and so are those that `undecided` lists.
 *
 * Each table has an entry without a hash. It has the `width` of the keys that lack one, and the
 * `pairs` of column-pairs.ts. 0.8.0 has made the rows of its tables equal without recording that,
 * so for those tables the entry also has the origin of all keys.
 */
const ADD_ORIGINS = `do $$ begin
  if not exists (select from pg_attribute
      where attrelid = '${VERSIONS}'::regclass and attname = 'origin') then
    alter table ${VERSIONS} add origin bigint default 0, add width smallint, add undecided jsonb,
      add reused_in_primary bigint not null default 0,
      add reused_in_secondary bigint not null default 0, add pairs jsonb;
    insert into ${VERSIONS} (tab, key_hash) select distinct tab, ''::bytea
      from (${FOLLOWED_TABLES}) followed (tab);
  end if; end $$`;

export const CREATE_VERSIONS: readonly string[] = [CREATE_TABLE, ADD_ORIGINS];

/** `tab` is an expression for the name of a table. */
export function widthOf(tab: string): string {
  return `(select relnatts from pg_class where oid = to_regclass(${tab}))`;
}

/** The column with the last reuse of a key in that database. */
export function reuseColumn(isPrimary: boolean): string {
  return isPrimary ? 'reused_in_primary' : 'reused_in_secondary';
}

/** An expression for a column of the table's own entry. */
function ofTable(tab: string, column: string): string {
  return `(select ${column} from ${VERSIONS} where tab = ${tab} and key_hash = '')`;
}

/** An expression that aggregates the undecided columns of a row, from its `version`. */
export function overUndecided(aggregate: string, tab: string, version: string): string {
  const width = `coalesce(${version}.width, ${ofTable(tab, 'width')})`;
  return `case when ${width} < ${widthOf(tab)} or ${version}.undecided is not null then (
    select ${aggregate} from pg_attribute
    where attrelid = to_regclass(${tab}) and not attisdropped and attgenerated = ''
      and (attnum > ${width} or ${version}.undecided ? attname::text)) end`;
}

/** `key` is an expression for an array of texts, as the change records have it. */
export function hashKey(key: string): string {
  return `sha256(convert_to(${key}::text, getdatabaseencoding()))`;
}

export interface VersionedTable {
  /** Quoted, with its schema. */
  readonly sql: string;
  /** `source` is the name of the column in incoming rows. */
  readonly key: readonly { readonly name: string; readonly type: string; source?: string }[];
}

/** Parts of statements about some keys of a table, which are passed as the rows `x`. */
export interface KeyClauses {
  readonly from: string;
  readonly values: readonly (readonly ColumnValue[])[];
  /** Expressions for the name of the table, and for the key as a change record has it. */
  readonly tab: string;
  readonly key: string;
  /** The condition for the row `t` that has the key. */
  readonly isRow: string;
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
  const keys = table.key.map(({ name, source = name }) => rows.map((row) => row[source] ?? null));
  const values = [...keys, ...extra];
  const casts = table.key.map(({ type }, at) => `x.c${at}::${type}`);
  const tab = quoteText(table.sql);
  const key = `array[${list(casts, (cast) => `${cast}::text`)}]`;
  const isRow = list(table.key, ({ name }, at) => `t.${quoteName(name)} = ${casts[at]}`, ' and ');
  return {
    from: unnest(values.length),
    values,
    tab,
    key,
    isRow,
    row: `select from ${table.sql} t where ${isRow} offset 0`,
    version: `select * from ${VERSIONS}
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
  const { from, row, tab, values, version } = keyClauses(table, rows);
  const text = `select v.major, v.minor, exists (${row}), v.origin, ${ofTable(tab, 'origin')},
      v.reused_in_primary, v.reused_in_secondary, ${overUndecided('json_agg(attname)', tab, 'v')}
    from ${from} left join lateral (${version}) v on true order by x.n`;
  const { rows: found } = await connection.query(text, values);
  return found.map(([major, minor, isPresent, own, shared, primary, secondary, undecided]) => {
    const origin = own ?? shared ?? undefined;
    return {
      major: BigInt(major ?? 0),
      minor: BigInt(minor ?? 0),
      isPresent: isPresent === 't',
      origin: origin === undefined ? undefined : BigInt(origin),
      isRecorded: own !== null,
      reuses: [BigInt(primary ?? 0), BigInt(secondary ?? 0)],
      undecided: JSON.parse(undecided ?? '[]'),
    };
  });
}
