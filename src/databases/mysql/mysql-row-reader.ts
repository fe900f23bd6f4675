// Reads the present rows of a table of MariaDB or MySQL, by key or page by page.
import type { Change, PageQuery, Row } from '../../contracts/index.ts';
import { deleteOf, findInAnySpelling, type KeyValues, putOf } from '../shared/key-spellings.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import { fromText, type MysqlColumn, quoteMysqlName, selectValue } from './mysql-catalog.ts';
import { pageClauses, spellMysqlKey } from './mysql-keys.ts';
import type { MysqlTable } from './mysql-source-table.ts';

/** The keys of one query must fit into a packet, which may be as small as 1 MiB. */
const MAX_KEY_CHARACTERS = 256 * 1024;

function nameOf({ name }: MysqlColumn): string {
  return `t.${quoteMysqlName(name)}`;
}

function select(columns: readonly MysqlColumn[]): string {
  return list(columns, (column) => selectValue(column, nameOf(column)));
}

export async function readMysqlPage(
  connection: SqlConnection,
  table: MysqlTable,
  { after, limit }: PageQuery,
): Promise<readonly Change[]> {
  const { columns, key, shape } = table;
  const page = pageClauses(key, after && key.map(({ name }) => after[name] ?? null));
  const text = `select ${select(columns)} from ${table.rows} t ${page.text} limit ${limit}`;
  const { rows } = await connection.query(text, page.values);
  return rows.map((row) => putOf(shape, row));
}

/** `records` are lists of values, as JSON. */
export function readRecorded(
  connection: SqlConnection,
  table: MysqlTable,
  records: readonly string[],
): Promise<readonly Change[]> {
  const { key } = table;
  const fits = (column: MysqlColumn, text: unknown) =>
    typeof text === 'string' &&
    (column.text !== undefined || spellMysqlKey(column, text).length > 0);
  // Others were recorded before the key was altered. The copy that follows finds their rows.
  const keys = [...new Set(records)]
    .map((record): KeyValues => JSON.parse(record))
    .filter((values) => values.length === key.length && key.every((c, at) => fits(c, values[at])));
  return readByKeys(connection, table, keys, false);
}

/** For keys as any target writes them. With `isMissing`, only deletes are returned. */
export function lookUpMysql(
  connection: SqlConnection,
  table: MysqlTable,
  keys: readonly Row[],
  isMissing: boolean,
): Promise<readonly Change[]> {
  const spell = (text: string, at: number) => {
    const column = table.key[at];
    return column === undefined ? [] : spellMysqlKey(column, text);
  };
  const find = (values: readonly KeyValues[]) => readByKeys(connection, table, values, isMissing);
  return findInAnySpelling({ shape: table.shape, spell, find }, keys);
}

async function readByKeys(
  connection: SqlConnection,
  table: MysqlTable,
  keys: readonly KeyValues[],
  isMissing: boolean,
): Promise<readonly Change[]> {
  if (keys.length === 0) return [];
  const parameter = JSON.stringify(keys);
  if (parameter.length > MAX_KEY_CHARACTERS && keys.length > 1) {
    const half = keys.length >> 1;
    const first = await readByKeys(connection, table, keys.slice(0, half), isMissing);
    return first.concat(await readByKeys(connection, table, keys.slice(half), isMissing));
  }
  const { columns, key, shape } = table;
  const read = isMissing ? key : columns;
  const paths = list(key, (_, at) => `c${at} longtext character set utf8mb4 path '$[${at}]'`);
  const same = list(key, (each, at) => `${nameOf(each)} = ${fromText(each, `x.c${at}`)}`, ' and ');
  const text = `select cast(x.n as char), ${select(read)}
    from json_table(?, '$[*]' columns (n for ordinality, ${paths})) x
      left join ${table.rows} t on ${same}`;
  const { rows } = await connection.query(text, [parameter]);
  const places = key.map((column) => read.indexOf(column));
  return rows.flatMap(([n, ...row]): readonly Change[] => {
    const asked = keys[Number(n) - 1] ?? [];
    const found = places.map((at) => row[at] ?? null);
    if (found.includes(null)) return [deleteOf(shape, asked)];
    // The server also finds the row 'A' if it is asked for 'a', which does not exist any more.
    const isSame = key.every((column, at) => column.text === undefined || found[at] === asked[at]);
    const deletes = isSame ? [] : [deleteOf(shape, asked)];
    return isMissing ? deletes : [...deletes, putOf(shape, row)];
  });
}
