// Reads the present rows of a PostgreSQL table, by key or page by page.
import type { Change, PageQuery, Row } from '../../../contracts/index.ts';
import { reasonOf } from '../../../lib/error-helpers.ts';
import { sqlStateOf } from '../../shared/database-error.ts';
import {
  deleteOf,
  type KeyTuple,
  numberIn,
  putOf,
  textSpellings,
} from '../../shared/key-spellings.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';
import { list, quoteName, unnest } from '../../shared/sql-text.ts';
import {
  isAboutValues,
  MAX_VALUE_CHARACTERS,
  type UnreadableRows,
} from '../../shared/unreadable-rows.ts';
import type { CatalogColumn } from '../catalog.ts';
import { keyOrder, keyRange } from '../key-range.ts';
import { usualText } from '../usual-text.ts';
import type { PostgresSourceTable } from './source-table.ts';

const TOO_LONG = /"(a value of \d+ bytes is too long for a string)"/;

/**
 * The column of the row `t`. A value that no string can hold makes the query fail, because the
 * driver would end the process. The length is known without reading the value.
 */
export function columnValue({ fullType, name, type }: CatalogColumn): string {
  const value = `t.${quoteName(name)}`;
  if (type !== 'text' && type !== 'bytea' && fullType !== 'character varying') return value;
  const length = `octet_length(${value})`;
  const fail = `('a value of ' || ${length} || ' bytes is too long for a string')::int`;
  const limit = MAX_VALUE_CHARACTERS / (type === 'bytea' ? 2 : 1);
  return `(case when ${length} > ${limit} then substr(${value}, ${fail}) else ${value} end)`;
}

function select(columns: readonly CatalogColumn[]): string {
  return list(columns, (column) => usualText(column.type, columnValue(column)));
}

/** The rows after a key, in the order of their keys. */
export async function readPage(
  connection: SqlConnection,
  table: PostgresSourceTable,
  query: PageQuery,
): Promise<readonly Change[]> {
  const rows = await selectPage(connection, table, table.columns, table.rows, query);
  return rows.map((row) => putOf(table.shape, row));
}

async function selectPage(
  connection: SqlConnection,
  { key }: PostgresSourceTable,
  columns: readonly CatalogColumn[],
  from: string,
  { after, limit, until }: PageQuery,
): Promise<readonly KeyTuple[]> {
  const valuesOf = (row?: Row) => row && key.map(({ name }) => row[name] ?? null);
  const range = keyRange(key, valuesOf(after), valuesOf(until));
  const text = `select ${select(columns)} from ${from} t where ${range.text}
    ${keyOrder(key)} limit ${limit}`;
  return (await connection.query(text, range.values)).rows;
}

/** It ignores the option `where`, which could make it read the whole table. */
export async function readLastKey(
  connection: SqlConnection,
  { catalog, key, shape }: PostgresSourceTable,
): Promise<Row | undefined> {
  const text = `select ${select(key)} from ${catalog.sql} t ${keyOrder(key, 'desc')} limit 1`;
  const [last] = (await connection.query(text)).rows;
  return last && deleteOf(shape, last).key;
}

/** As `readPage`, but it leaves out the rows that cannot be read, and lists them. */
export async function readPageAround(
  reading: KeyReading,
  query: PageQuery,
): Promise<readonly Change[]> {
  const { connection, table } = reading;
  for (let { after } = query; ;) {
    const page = { ...query, after };
    const keys = await selectPage(connection, table, table.key, table.catalog.sql, page);
    const last = keys.at(-1);
    const puts = (await readAround(reading, keys)).filter(({ type }) => type === 'put');
    if (last === undefined || puts.length > 0) return puts;
    after = deleteOf(table.shape, last).key;
  }
}

export interface KeyReading {
  readonly connection: SqlConnection;
  readonly table: PostgresSourceTable;
  readonly unreadable: UnreadableRows;
  /** Whether only deletes are wanted. */
  readonly isMissing?: boolean;
  /**
   * Whether the keys are from change records. One that the type of the key refuses was recorded
   * before that type was altered, and is skipped. One from a target cannot exist here.
   */
  readonly isRecorded?: boolean;
}

/** The rows with these keys. If the query fails, it finds the keys or rows that are to blame. */
export async function readAround(
  reading: KeyReading,
  keys: readonly KeyTuple[],
): Promise<readonly Change[]> {
  const { connection, isRecorded = false, table, unreadable } = reading;
  const [first] = keys;
  if (first === undefined) return [];
  const read = await attempt(connection, () => readByKeys(reading, keys));
  if ('result' in read) return read.result;
  if (keys.length > 1) {
    const half = keys.length >> 1;
    const before = await readAround(reading, keys.slice(0, half));
    return before.concat(await readAround(reading, keys.slice(half)));
  }
  const casts = list(table.key, ({ type }, at) => `$${at + 1}::text::${type}`);
  const cast = await attempt(connection, () => connection.query(`select ${casts}`, first));
  const gone = deleteOf(table.shape, first);
  if ('error' in cast) return isRecorded ? [] : [gone];
  const message = reasonOf(read.error);
  const tooLong = TOO_LONG.exec(message)?.[1];
  // The target keeps such a row, and a sweep has nothing to list.
  if (reading.isMissing) return [];
  unreadable.add(gone, tooLong ? '54000' : String(sqlStateOf(read.error)), tooLong ?? message);
  return [];
}

async function attempt<T>(
  connection: SqlConnection,
  work: () => Promise<T>,
): Promise<{ readonly result: T } | { readonly error: unknown }> {
  await connection.query('savepoint keys');
  try {
    return { result: await work() };
  } catch (error) {
    if (!isAboutValues(error)) throw error;
    await connection.query('rollback to savepoint keys');
    return { error };
  }
}

/** Each row is returned once, although a key may be written in several ways: 1.0 and 1.00. */
async function readByKeys(
  { connection, isMissing = false, table }: KeyReading,
  keys: readonly KeyTuple[],
): Promise<readonly Change[]> {
  const { columns, key, shape } = table;
  const names = key.map(({ name }) => `t.${quoteName(name)}`);
  const same = list(key, ({ type }, at) => `${names[at]} = x.c${at}::${type}`, ' and ');
  // A lookup of 'a', which no longer exists, also finds the row 'A'.
  const other = key.flatMap(({ isLoose, type }, at) => {
    const text = usualText(type, names[at] ?? '');
    // Earlier releases wrote a host's address with its mask, and targets may still have that key.
    if (type === 'inet') return [` or ${names[at]}::text = x.c${at} and ${text} <> x.c${at}`];
    return isLoose ? [` or ${text} collate "C" <> x.c${at}`] : [];
  });
  const isGone = `${names[0]} is null${other.join('')}`;
  // With `offset`, a condition that may fail is only tested on the requested rows.
  const join =
    table.mapping.where === undefined
      ? `${table.rows} t on ${same}`
      : `lateral (select * from ${table.rows} t where ${same} offset 0) t on true`;
  const from = `from ${unnest(key.length)} left join ${join}`;
  const text = isMissing
    ? `select x.n, true, false ${from} where ${isGone}`
    : `select x.n, ${isGone}, ${names[0]}::text is not null, ${select(columns)} ${from}`;
  const values = key.map((_, at) => keys.map((each) => each[at] ?? null));
  const { rows } = await connection.query(text, values);
  const changes = new Map<string, Change>();
  const add = (change: Change & { readonly key: object }) =>
    changes.set(JSON.stringify(Object.values(change.key)), change);
  for (const [n, isDeleted, isFound, ...row] of rows.toSorted(
    ([a], [b]) => Number(a) - Number(b),
  )) {
    if (isDeleted === 't') add(deleteOf(shape, keys[Number(n) - 1] ?? []));
    if (isFound === 't') add(putOf(shape, row));
  }
  return [...changes.values()];
}

/** Returns the values that a string from any database may stand for in a key column. */
export function spellPostgresKey({ type }: CatalogColumn, text: string): readonly string[] {
  if (/^(text|character varying|bpchar)$|\.citext$/.test(type)) return textSpellings(text);
  if (/^(smallint|integer|bigint)$/.test(type)) {
    const number = /^-?\d+$/.test(text) ? text : numberIn(text);
    return number === undefined || number.includes('.') ? [] : [number];
  }
  return [type === 'numeric' || type === 'boolean' ? (numberIn(text) ?? text) : text];
}
