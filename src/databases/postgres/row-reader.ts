// Reads the present rows of a PostgreSQL table, by key or page by page.
import type {
  Change,
  ColumnValue,
  PageQuery,
  Row,
  SourceDescription,
  TableShape,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isAboutValue } from '../shared/database-error.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list, quoteName, unnest } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { type CatalogColumn, type CatalogTable, readTable } from './catalog.ts';

/** The values of a key, in the order of its columns. */
export type KeyValues = readonly ColumnValue[];

export interface SourceTable {
  readonly shape: TableShape;
  readonly catalog: CatalogTable;
  readonly columns: readonly CatalogColumn[];
  readonly key: readonly CatalogColumn[];
  /** The condition for a row `t` that is not marked as deleted; undefined if none can be. */
  readonly isAlive: string | undefined;
}

const IDENTITY = `
  select system_identifier::text || '/' || current_database() from pg_control_system()`;

/** Must run in a transaction. */
export async function readDescription(
  connection: SqlConnection,
  database: string,
  mappings: readonly TableMapping[],
): Promise<{ readonly tables: readonly SourceTable[]; readonly description: SourceDescription }> {
  const identity = String((await connection.query(IDENTITY)).rows[0]?.[0]);
  const tables: SourceTable[] = [];
  for (const mapping of mappings) {
    const catalog = await readTable(connection, database, mapping.name);
    tables.push(describe(mapping, catalog, database));
  }
  const description = { database: identity, tables: tables.map(({ shape }) => shape) };
  return { tables, description };
}

function describe(
  { columns: chosen, deletedColumn, name }: TableMapping,
  catalog: CatalogTable | undefined,
  database: string,
): SourceTable {
  const refuse = (reason: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${name} ${reason}`);
  if (catalog === undefined) throw refuse('does not exist, or is not in the search path');
  const { key, sql } = catalog;
  if (key.length === 0) {
    const sample = quoteName(catalog.columns[0]?.name ?? 'id');
    throw refuse(`has no primary key; add one: alter table ${sql} add primary key (${sample})`);
  }
  const wanted = chosen === undefined ? undefined : new Set([...key, ...chosen.keys()]);
  const columns = catalog.columns.filter((column) => wanted?.has(column.name) ?? true);
  const missing = [...(wanted ?? [])].find(
    (each) => !columns.some((column) => column.name === each),
  );
  if (missing !== undefined) throw refuse(`has no column ${missing}`);
  const hidden = columns.find(({ canRead }) => !canRead);
  if (hidden !== undefined) {
    throw refuse(`cannot be read by this role: grant select on ${sql} to current_user`);
  }
  const shape = {
    ...{ name, fullName: sql, key },
    columns: columns.map((each) => ({
      ...{ name: each.name, type: each.fullType, isNullable: each.isNullable },
    })),
  };
  const keyColumns = key.flatMap((each) => columns.filter((column) => column.name === each));
  const mark = catalog.columns.find((column) => column.name === deletedColumn);
  if (deletedColumn !== undefined && mark === undefined) {
    throw refuse(`has no column ${deletedColumn}, which should mark deleted rows`);
  }
  const isAlive = mark === undefined ? undefined : aliveCondition(mark);
  return { shape, catalog, columns, key: keyColumns, isAlive };
}

function aliveCondition({ name, type }: CatalogColumn): string {
  return `t.${quoteName(name)} ${type === 'boolean' ? 'is not true' : 'is null'}`;
}

function select(columns: readonly CatalogColumn[]): string {
  return list(columns, ({ name }) => `t.${quoteName(name)}::text`);
}

/** The rows after a key, in the order of their keys. */
export async function readPage(
  connection: SqlConnection,
  { catalog, columns, isAlive, key, shape }: SourceTable,
  { after, limit }: PageQuery,
): Promise<readonly Change[]> {
  const names = list(key, ({ name }) => `t.${quoteName(name)}`);
  const values = key.map(({ name }) => after?.[name] ?? null);
  const bounds = list(key, ({ type }, at) => `$${at + 1}::text::${type}`);
  const start = after === undefined ? 'true' : `(${names}) > (${bounds})`;
  const text = `select ${select(columns)} from ${catalog.sql} t
    where ${start} and ${isAlive ?? 'true'}
    order by ${names} limit ${limit}`;
  const { rows } = await connection.query(text, after === undefined ? [] : values);
  return rows.map((row) => putOf(shape, row));
}

/** Each row is returned once, although a key may be written in several ways: 1.0 and 1.00. */
export async function readByKeys(
  connection: SqlConnection,
  table: SourceTable,
  keys: readonly KeyValues[],
): Promise<readonly Change[]> {
  if (keys.length === 0) return [];
  const { columns, shape } = table;
  const text = `select x.n, ${isMissing(table)}, ${select(columns)} from ${joinKeys(table)}`;
  const { rows } = await connection.query(text, columnsOf(table, keys));
  const changes = new Map<string, Change>();
  for (const [number, isGone, ...row] of rows) {
    const change: Change =
      isGone === 't' ? deleteOf(shape, keys[Number(number) - 1] ?? []) : putOf(shape, row);
    changes.set(JSON.stringify(Object.values(change.key)), change);
  }
  return [...changes.values()];
}

/** A `delete` for each key without a row. */
export async function findMissing(
  connection: SqlConnection,
  table: SourceTable,
  keys: readonly KeyValues[],
): Promise<readonly Change[]> {
  const text = `select x.n from ${joinKeys(table)} where ${isMissing(table)}`;
  const { rows } = await connection.query(text, columnsOf(table, keys));
  const { shape } = table;
  return rows.map(([number]) => deleteOf(shape, keys[Number(number) - 1] ?? []));
}

/** The keys, as the table x, and the rows that they belong to, as t. */
function joinKeys({ catalog, isAlive, key }: SourceTable): string {
  const same = list(
    key,
    ({ name, type }, at) => `t.${quoteName(name)} = x.c${at}::${type}`,
    ' and ',
  );
  return `${unnest(key.length)} left join ${catalog.sql} t
    on ${same} and ${isAlive ?? 'true'}`;
}

function isMissing({ key: [first] }: SourceTable): string {
  return `t.${quoteName(first?.name ?? '')} is null`;
}

function columnsOf({ key }: SourceTable, keys: readonly KeyValues[]): readonly KeyValues[] {
  return key.map((_, at) => keys.map((each) => each[at] ?? null));
}

type ReadKeys = typeof readByKeys;

/**
 * Calls `read` with keys that another database has. One that the type of this table refuses cannot
 * exist here.
 */
export async function withForeignKeys(
  read: ReadKeys,
  connection: SqlConnection,
  table: SourceTable,
  keys: readonly KeyValues[],
): Promise<readonly Change[]> {
  if (keys.length === 0) return [];
  await connection.query('savepoint keys');
  try {
    return await read(connection, table, keys);
  } catch (error) {
    if (!isAboutValue(error)) throw error;
    await connection.query('rollback to savepoint keys');
    const [only = []] = keys;
    if (keys.length === 1) return [deleteOf(table.shape, only)];
    const half = keys.length >> 1;
    const first = await withForeignKeys(read, connection, table, keys.slice(0, half));
    return [...first, ...(await withForeignKeys(read, connection, table, keys.slice(half)))];
  }
}

function deleteOf(shape: TableShape, values: KeyValues): Change & { type: 'delete' } {
  return { type: 'delete', table: shape.name, key: keyRow(shape, values) };
}

function keyRow({ key }: TableShape, values: KeyValues): Row {
  return Object.fromEntries(key.map((name, at) => [name, values[at] ?? null]));
}

function putOf(shape: TableShape, values: readonly ColumnValue[]): Change & { type: 'put' } {
  // Not a literal with computed names: a column may be called __proto__.
  const row: Row = Object.fromEntries(
    shape.columns.map(({ name }, at) => [name, values[at] ?? null]),
  );
  const key: Row = Object.fromEntries(shape.key.map((name) => [name, row[name] ?? null]));
  return { type: 'put', table: shape.name, key, row };
}
