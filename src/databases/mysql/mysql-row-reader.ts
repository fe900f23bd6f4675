// Reads the present rows of a table of MariaDB or MySQL, by key or page by page.
import type { Change, ColumnValue, PageQuery, Row } from '../../contracts/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import { deleteOf, findInAnySpelling, type KeyTuple, putOf } from '../shared/key-spellings.ts';
import type { SqlConnection, SqlResult } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import {
  isAboutValues,
  MAX_VALUE_CHARACTERS,
  type UnreadableRows,
} from '../shared/unreadable-rows.ts';
import {
  fromText,
  isBinary,
  type MysqlColumn,
  quoteMysqlName,
  selectValue,
} from './mysql-catalog.ts';
import { keyOrder, keyRange, spellMysqlKey } from './mysql-keys.ts';
import type { MysqlTable } from './mysql-source-table.ts';

export interface MysqlReading {
  readonly connection: SqlConnection;
  readonly table: MysqlTable;
  readonly unreadable: UnreadableRows;
  /** Whether only deletes are wanted. */
  readonly isMissing?: boolean;
}

/** The keys of one query must fit into a packet, which may be as small as 1 MiB. */
const MAX_KEY_CHARACTERS = 256 * 1024;

function nameOf({ name }: MysqlColumn): string {
  return `t.${quoteMysqlName(name)}`;
}

/**
 * Selects columns of the rows `t`, and then `last`. It fails for a value that no string can hold.
 */
async function select(
  connection: SqlConnection,
  columns: readonly MysqlColumn[],
  last: string,
  from: string,
  values: readonly ColumnValue[],
): Promise<SqlResult['rows']> {
  const tests = columns.map((column) => {
    const limit = MAX_VALUE_CHARACTERS / (isBinary(column.type) ? 2 : 1);
    return /^(long|json)/.test(column.type) ? [`octet_length(${nameOf(column)}) > ${limit}`] : [];
  });
  const items = list(columns, (column, at) => {
    const [test] = tests[at] ?? [];
    return selectValue(column, test ? `if(${test}, null, ${nameOf(column)})` : nameOf(column));
  });
  const isTooLong = [...tests.flat(), 'false'].join(' or ');
  const text = `select ${items}, ${last}, if(${isTooLong}, 'yes', null) from ${from}`;
  const { rows } = await connection.query(text, values);
  if (rows.every((row) => row.at(-1) === null)) return rows;
  throw Object.assign(new Error('a value is too long for a string'), { code: '54000' });
}

/** It leaves out the rows that cannot be read, and lists them. */
export async function readMysqlPage(
  reading: MysqlReading,
  { after, limit, until }: PageQuery,
): Promise<readonly Change[]> {
  const { connection, table } = reading;
  const { columns, key, shape } = table;
  const valuesOf = (row?: Row): KeyTuple | undefined =>
    row && key.map(({ name }) => row[name] ?? null);
  const selectPage = (read: readonly MysqlColumn[], from: string, start?: KeyTuple) => {
    const { text, values } = keyRange(key, start, valuesOf(until));
    const rest = `where ${text} ${keyOrder(key)} limit ${limit}`;
    return select(connection, read, 'null', `${from} t ${rest}`, values);
  };
  let start = valuesOf(after);
  try {
    return (await selectPage(columns, table.rows, start)).map((row) => putOf(shape, row));
  } catch (error) {
    if (!isAboutValues(error)) throw error;
  }
  for (;;) {
    const keys = (await selectPage(key, table.sql, start)).map((row) => row.slice(0, key.length));
    const puts = (await readAround(reading, keys)).filter(({ type }) => type === 'put');
    if (keys.length === 0 || puts.length > 0) return puts;
    start = keys.at(-1);
  }
}

/** It ignores the option `where`, which could make it read the whole table. */
export async function readLastMysqlKey(
  connection: SqlConnection,
  { key, shape, sql }: MysqlTable,
): Promise<Row | undefined> {
  const from = `${sql} t ${keyOrder(key, 'desc')} limit 1`;
  const [last] = await select(connection, key, 'null', from, []);
  return last && deleteOf(shape, last.slice(0, key.length)).key;
}

/** `records` are lists of values, as JSON. */
export function readRecorded(
  reading: MysqlReading,
  records: readonly string[],
): Promise<readonly Change[]> {
  const { key } = reading.table;
  const fits = (column: MysqlColumn, text: unknown) =>
    typeof text === 'string' &&
    (column.text !== undefined || spellMysqlKey(column, text).length > 0);
  // Others were recorded before the key was altered. The copy that follows finds their rows.
  const keys = [...new Set(records)]
    .map((record): KeyTuple => JSON.parse(record))
    .filter((values) => values.length === key.length && key.every((c, at) => fits(c, values[at])));
  return readAround(reading, keys);
}

/** For keys as any target writes them. */
export function lookUpMysql(
  reading: MysqlReading,
  keys: readonly Row[],
): Promise<readonly Change[]> {
  const { key, shape } = reading.table;
  const spell = (text: string, at: number) => {
    const column = key[at];
    return column === undefined ? [] : spellMysqlKey(column, text);
  };
  return findInAnySpelling({ shape, spell, find: (values) => readAround(reading, values) }, keys);
}

/** The rows with these keys. If the query fails, it finds the rows that are to blame. */
async function readAround(
  reading: MysqlReading,
  keys: readonly KeyTuple[],
): Promise<readonly Change[]> {
  const [first] = keys;
  if (first === undefined) return [];
  try {
    const isShort = keys.length === 1 || JSON.stringify(keys).length <= MAX_KEY_CHARACTERS;
    if (isShort) return await readByKeys(reading, keys);
  } catch (error) {
    if (!isAboutValues(error)) throw error;
    if (keys.length === 1) {
      const row = deleteOf(reading.table.shape, first);
      // The target keeps such a row, and a sweep has nothing to list.
      if (!reading.isMissing) reading.unreadable.add(row, `${sqlStateOf(error)}`, reasonOf(error));
      return [];
    }
  }
  const half = keys.length >> 1;
  const before = await readAround(reading, keys.slice(0, half));
  return before.concat(await readAround(reading, keys.slice(half)));
}

async function readByKeys(
  { connection, isMissing = false, table }: MysqlReading,
  keys: readonly KeyTuple[],
): Promise<readonly Change[]> {
  const { columns, key, shape } = table;
  const read = isMissing ? key : columns;
  const paths = list(key, (_, at) => `c${at} longtext character set utf8mb4 path '$[${at}]'`);
  const same = list(key, (each, at) => `${nameOf(each)} = ${fromText(each, `x.c${at}`)}`, ' and ');
  const from = `json_table(?, '$[*]' columns (n for ordinality, ${paths})) x
    left join ${table.byKey} on ${same}`;
  const rows = await select(connection, read, 'cast(x.n as char)', from, [JSON.stringify(keys)]);
  const numberOf = (row: KeyTuple) => Number(row[read.length]);
  const indexes = key.map((column) => read.indexOf(column));
  const sorted = rows.toSorted((one, other) => numberOf(one) - numberOf(other));
  return sorted.flatMap((row): readonly Change[] => {
    const wanted = keys[numberOf(row) - 1] ?? [];
    const found = indexes.map((at) => row[at] ?? null);
    if (found.includes(null)) return [deleteOf(shape, wanted)];
    // A lookup of 'a', which no longer exists, also finds the row 'A'.
    const isSame = key.every((column, at) => column.text === undefined || found[at] === wanted[at]);
    const deletes = isSame ? [] : [deleteOf(shape, wanted)];
    return isMissing ? deletes : [...deletes, putOf(shape, row)];
  });
}
