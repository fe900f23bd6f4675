// Reads rows of PostgreSQL in forms that another PostgreSQL server takes as they are.
import type { Change, PageQuery, Row } from '../../../contracts/index.ts';
import { type CopiedPage, joinTexts, type PackedRows } from '../../shared/packed-rows.ts';
import { bytesOf } from '../../shared/page-size.ts';
import type { SqlConnection, SqlCopy, SqlParameter } from '../../shared/sql-database.ts';
import { list, quoteName, SCHEMA, unnest } from '../../shared/sql-text.ts';
import { keyOrder, keyRange } from '../key-range.ts';
import { parseLine } from '../target/copied-rows.ts';
import { usualText } from '../usual-text.ts';
import { columnValue } from './row-reader.ts';
import type { PostgresSourceTable } from './source-table.ts';

/**
 * The number of rows that the server aggregates into one list. With more, a query needs so much
 * memory that the server frees it afterwards, and allocating it again takes longer than the query.
 */
const LISTED = 50;
/** Longer lists are not sent, and rows of a page after that are dropped: they are read again. */
const MAX_BYTES = 16 * 1024 * 1024;
/** `copy` may write other types in another way than `usualText`, such as t for true. */
const SAME_AS_TEXT =
  /^(smallint|integer|bigint|numeric|text|character varying|uuid|date|timestamp.*|jsonb?|bytea)$/;

/**
 * The present rows with these keys, each once, and the keys without a row. There is one parameter
 * for each column of the key. Returns undefined if the rows are too long to be read at once.
 */
export async function readPacked(
  connection: SqlConnection,
  table: PostgresSourceTable,
  keys: readonly SqlParameter[],
): Promise<{ readonly rows: readonly PackedRows[]; readonly bytes: number } | undefined> {
  const { columns, key, shape } = table;
  const { rows } = await connection.query(packedText(table), keys);
  const sum = (at: number) => rows.reduce((total, row) => total + Number(row[at]), 0);
  const bytes = sum(0);
  const deletes = sum(1);
  const puts = sum(2);
  if (rows.some(([, , , isSent]) => isSent !== 't')) return undefined;
  const lists = (from: number, count: number) =>
    Array.from({ length: count }, (_, at) => joinTexts(rows.map((row) => row[from + at] ?? null)));
  const parts: PackedRows[] = [
    {
      table: shape.name,
      type: 'delete',
      count: deletes,
      names: shape.key,
      columns: lists(FIRST_LIST, key.length),
    },
    {
      table: shape.name,
      type: 'put',
      count: puts,
      names: columns.map(({ name }) => name),
      columns: lists(FIRST_LIST + key.length, columns.length),
    },
  ];
  return { rows: parts.filter(({ count }) => count > 0), bytes };
}

/** The cost of planning the query of `readPacked` grows with the square of the columns. */
export const MAX_PACKED_COLUMNS = 64;

/** As `readPacked` returns them, for rows that were read one by one. */
export function packChanges(
  { shape }: PostgresSourceTable,
  changes: readonly Change[],
): { readonly rows: readonly PackedRows[]; readonly bytes: number } {
  const deletes = changes.flatMap((change) => (change.type === 'delete' ? [change.key] : []));
  const puts = changes.flatMap((change) => (change.type === 'put' ? [change.row] : []));
  const parts = [
    { type: 'delete', names: shape.key, rows: deletes },
    { type: 'put', names: shape.columns.map(({ name }) => name), rows: puts },
  ] as const;
  const packed = parts.map(({ names, rows, type }): PackedRows => {
    const columns = names.map((name) => rows.map((row) => row[name] ?? null));
    return { table: shape.name, type, count: rows.length, names, columns };
  });
  return { rows: packed.filter(({ count }) => count > 0), bytes: bytesOf(changes) };
}

/** The index of the first list in a row of the result. */
const FIRST_LIST = 4;

function packedText({ columns, key, rows }: PostgresSourceTable): string {
  const names = list(key, (_, at) => `c${at}`);
  // A key may be captured several times, and in several spellings: 1.0 and 1.00.
  const typed = list(key, ({ type }, at) => `x.c${at}::${type} as c${at}`);
  const keys = `select ${names}, min(n) / ${LISTED} as part
    from (select ${typed}, x.n from ${unnest(key.length)}) k group by ${names} order by part`;
  const isSame = list(key, ({ name }, at) => `t.${quoteName(name)} = x.c${at}`, ' and ');
  const texts = [
    ...key.map(({ type }, at) => `${usualText(type, `x.c${at}`)} as k${at}`),
    ...columns.map((column, at) => `${usualText(column.type, columnValue(column))} as r${at}`),
  ];
  const isGone = `t.${quoteName(key[0]?.name ?? '')} is null`;
  const found = `select x.part, ${isGone} as gone, ${texts.join(', ')}
    from (${keys}) x left join ${rows} t on ${isSame}`;
  const lists = [...key.map((_, at) => `k${at}`), ...columns.map((_, at) => `r${at}`)];
  const aggregates = list(lists, (name) => {
    const isOwn = name.startsWith('k') ? 'gone' : 'not gone';
    return `(array_agg(${name}) filter (where ${isOwn}))::text as ${name}`;
  });
  const bytes = list(lists, (name) => `coalesce(octet_length(${name}), 0)`, ' + ');
  const sent = list(lists, (name) => `case when is_sent then ${name} end`);
  return `select bytes, deletes, puts, is_sent, ${sent} from (
    select *, bytes <= ${MAX_BYTES} or deletes + puts = 1 as is_sent from (
      select *, ${bytes} as bytes from (
        select count(*) filter (where gone) as deletes, count(*) filter (where not gone) as puts,
          ${aggregates} from (${found}) f group by part) a) b) c`;
}

/** The rows after a key, in the order of their keys. */
export async function readCopiedPage(
  connection: SqlConnection,
  copy: SqlCopy,
  { columns, key, rows, shape }: PostgresSourceTable,
  { after, limit, until }: PageQuery,
): Promise<CopiedPage> {
  // The statement `copy` takes no parameters.
  const setting = (at: number) => `'${SCHEMA}.bound_${at}'`;
  const valuesOf = (row?: Row) => row && key.map(({ name }) => row[name] ?? null);
  const parameter = (at: number) => `current_setting(${setting(at)})`;
  const range = keyRange(key, valuesOf(after), valuesOf(until), parameter);
  if (range.values.length > 0) {
    const set = list(range.values, (_, at) => `set_config(${setting(at)}, $${at + 1}, true)`);
    await connection.query(`select ${set}`, range.values);
  }
  const values = list(columns, (column) => {
    const value = columnValue(column);
    return SAME_AS_TEXT.test(column.type) ? value : usualText(column.type, value);
  });
  const text = `copy (select ${values} from ${rows} t where ${range.text}
    ${keyOrder(key)} limit ${limit}) to stdout`;
  const { count, last, lines } = await copy.read(text, MAX_BYTES);
  const sources = columns.map(({ name }) => name);
  const end = last === undefined ? undefined : parseLine(Buffer.from(last).toString());
  const row = shape.key.map((name) => [name, end?.[sources.indexOf(name)] ?? null]);
  return {
    rows: { table: shape.name, count, names: sources, lines },
    last: end === undefined ? undefined : Object.fromEntries(row),
  };
}
