// Reads a table's definition, and this role's rights on it, from PostgreSQL's catalog.
import type { ColumnValue } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { hashText, list, quoteName } from '../shared/sql-text.ts';
import { readTableName } from './table-name.ts';

export interface CatalogColumn {
  readonly name: string;
  /** Its number in the table, which a rename keeps. */
  readonly number: number;
  /**
   * The type without a length or precision, to which values are cast. A cast to `varchar(5)` would
   * truncate a string that is too long; without the length, the column refuses it. For the same
   * reason, a domain has its base type.
   */
  readonly type: string;
  /** The type as it was declared. */
  readonly fullType: string;
  readonly isNullable: boolean;
  readonly hasDefault: boolean;
  readonly isGenerated: boolean;
  /** An identity column that only takes its own numbers. */
  readonly isAlwaysIdentity: boolean;
  readonly canRead: boolean;
  readonly canWrite: boolean;
  /** Whether texts that differ may be equal, as 'a' and 'A' are in `citext`. */
  readonly isLoose: boolean;
  /**
   * The transaction that has altered the column last. `alter column … using` changes every value
   * without running a trigger, and need not change the type.
   */
  readonly version: string;
}

export interface CatalogTable {
  readonly oid: string;
  /** Quoted, with its schema. */
  readonly sql: string;
  readonly schema: string;
  readonly name: string;
  readonly isOwned: boolean;
  readonly canTrigger: boolean;
  readonly canDelete: boolean;
  /** Whether a foreign key of some table refers to this one. */
  readonly isReferenced: boolean;
  /** Those that enforce foreign keys count too. It may stay true after the last one was dropped. */
  readonly hasTriggers: boolean;
  readonly isPartitioned: boolean;
  readonly columns: readonly CatalogColumn[];
  /** Columns of the primary key, in its order; empty if there is none. */
  readonly key: readonly string[];
  /** The columns of each index that `on conflict` can use. */
  readonly uniques: readonly (readonly string[])[];
}

const KINDS: Readonly<Record<string, string>> = {
  v: 'a view',
  m: 'a materialized view',
  f: 'a foreign table',
};

const FIND = `
  select c.oid, n.nspname, c.relname, c.relkind, pg_has_role(c.relowner, 'usage'),
    has_table_privilege(c.oid, 'trigger'), has_table_privilege(c.oid, 'delete'),
    exists (select from pg_constraint f where f.confrelid = c.oid and f.contype = 'f'),
    c.relhastriggers
  from unnest($1::text[], $2::text[]) with ordinality as x(schema, name, n)
    join pg_class c on c.relname = x.name and c.relkind in ('r', 'p', 'v', 'm', 'f')
    join pg_namespace n on n.oid = c.relnamespace
      and case when x.schema is null then pg_table_is_visible(c.oid) else n.nspname = x.schema end
  order by x.n limit 1`;

const COLUMNS = `
  select attname, (
      with recursive chain as (
        select oid, typbasetype from pg_type where oid = atttypid union all
        select t.oid, t.typbasetype from pg_type t join chain on t.oid = chain.typbasetype)
      select format_type(oid, -1) from chain where typbasetype = 0),
    format_type(atttypid, atttypmod), not attnotnull,
    atthasdef or attidentity <> '', attgenerated <> '', attidentity = 'a',
    has_column_privilege(attrelid, attnum, 'select'),
    has_column_privilege(attrelid, attnum, 'insert')
      and has_column_privilege(attrelid, attnum, 'update'),
    xmin, (select not collisdeterministic from pg_collation where oid = attcollation), attnum
  from pg_attribute where attrelid = $1::oid and attnum > 0 and not attisdropped order by attnum`;

/** One row for each column of each unique index, the primary key first. */
const INDEXES = `
  select i.indexrelid, i.indisprimary, a.attname, i.indimmediate
  from pg_index i, unnest(i.indkey) with ordinality as k(attnum, n), pg_attribute a
  where i.indrelid = $1::oid and i.indisunique and i.indisvalid
    and i.indpred is null and i.indexprs is null and k.n <= i.indnkeyatts
    and a.attrelid = i.indrelid and a.attnum = k.attnum
  order by i.indisprimary desc, i.indexrelid, k.n`;

/** Returns undefined if there is no such table. Must run in a transaction. */
export async function readTable(
  connection: SqlConnection,
  database: string,
  name: string,
): Promise<CatalogTable | undefined> {
  const found = await findTable(connection, database, name);
  return found && withoutSearchPath(connection, () => readColumns(connection, found));
}

/** Names in the results of `work` have their schemas, unless they are built in. */
export async function withoutSearchPath<T>(
  connection: SqlConnection,
  work: () => Promise<T>,
): Promise<T> {
  await connection.query("savepoint catalog; set local search_path = ''");
  const result = await work();
  await connection.query('rollback to savepoint catalog; release savepoint catalog');
  return result;
}

export type FoundTable = Omit<CatalogTable, 'columns' | 'key' | 'uniques'>;

/** Resolves a name by the search path. Returns undefined if there is no such table. */
export async function findTable(
  connection: SqlConnection,
  database: string,
  name: string,
): Promise<FoundTable | undefined> {
  const names = readTableName(name);
  const parameters = [names.map(({ schema }) => schema), names.map((each) => each.name)];
  const [found] = (await connection.query(FIND, parameters)).rows;
  if (found === undefined) return undefined;
  const [oid, schema, table, kind, ...rights] = found.map(String);
  const notTable = KINDS[kind ?? ''];
  if (notTable !== undefined) {
    const message = `${database}: ${name} is ${notTable}; only tables can be replicated`;
    throw new CoxswainError('ERR_SCHEMA', message);
  }
  const is = (at: number) => isTrue(rights[at]);
  return {
    oid: oid ?? '',
    sql: `${quoteName(schema ?? '')}.${quoteName(table ?? '')}`,
    schema: schema ?? '',
    name: table ?? '',
    isOwned: is(0),
    canTrigger: is(1),
    canDelete: is(2),
    isReferenced: is(3),
    hasTriggers: is(4),
    isPartitioned: kind === 'p',
  };
}

/** Must run in `withoutSearchPath`, so that types outside pg_catalog have their schemas. */
export async function readColumns(
  connection: SqlConnection,
  table: FoundTable,
): Promise<CatalogTable> {
  const { oid } = table;
  const columns = (await connection.query(COLUMNS, [oid])).rows.map(columnOf);
  const indexes = (await connection.query(INDEXES, [oid])).rows;
  const uniques = new Map<string, string[]>();
  for (const [index, , column, isImmediate] of indexes) {
    if (!isTrue(isImmediate)) continue;
    const known = uniques.get(String(index)) ?? [];
    uniques.set(String(index), [...known, String(column)]);
  }
  const primary = indexes.filter(([, isPrimary]) => isTrue(isPrimary));
  const key = primary.map(([, , column]) => String(column));
  return { ...table, columns, key, uniques: [...uniques.values()] };
}

function columnOf(row: readonly ColumnValue[]): CatalogColumn {
  const [name = '', type = '', fullType = ''] = row.slice(0, 3).map(String);
  const is = (at: number) => isTrue(row[at]);
  return {
    name,
    number: Number(row[11]),
    type,
    fullType,
    isNullable: is(3),
    hasDefault: is(4),
    isGenerated: is(5),
    isAlwaysIdentity: is(6),
    canRead: is(7),
    canWrite: is(8),
    version: String(row[9]),
    isLoose: is(10) || type.endsWith('.citext'),
  };
}

/** Returns a hash that changes when one of the columns is added, renamed or altered. */
export function layoutOf(columns: readonly CatalogColumn[]): string {
  return hashText(list(columns, ({ name, version }) => `${name} ${version}`, ','));
}

function isTrue(value: ColumnValue | undefined): boolean {
  return value === 't';
}
