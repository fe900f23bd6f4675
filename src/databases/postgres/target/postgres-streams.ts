// The tables in which a target in PostgreSQL keeps its cursors and its rejected rows.
import type { Batch, ColumnValue } from '../../../contracts/index.ts';
import type { SqlConnection, SqlParameter, SqlResult } from '../../shared/sql-database.ts';
import { hashText, quoteText, SCHEMA } from '../../shared/sql-text.ts';
import type { StoredCursor, StoredRejection, StreamStore } from '../../sink/dialect.ts';
import { toAscii } from '../../sink/registry.ts';
import type { CursorRows } from '../../sink/schema.ts';
import { tryQuery } from './postgres-attempt.ts';

/** Runs a statement for each row of a list, and returns those for which it fails. */
const TRY_ROWS = `
create or replace function ${SCHEMA}.try_rows(statement text, items json)
  returns table (n int, code text, message text) language plpgsql as $body$
declare
  item json;
begin
  n := 0;
  for item in select json_array_elements(items) loop
    n := n + 1;
    begin
      execute statement using item;
    exception when data_exception or integrity_constraint_violation or with_check_option_violation
        or program_limit_exceeded or raise_exception then
      code := sqlstate;
      message := sqlerrm;
      return next;
    end;
  end loop;
end $body$`;

export const STREAM_TABLES: readonly string[] = [
  `create schema if not exists ${SCHEMA}`,
  `create table if not exists ${SCHEMA}.cursor (
  stream text primary key,
  cursor text,
  progress text,
  fence bigint not null,
  updated_at timestamptz not null default now())`,
  `create table if not exists ${SCHEMA}.rejected (
  stream text not null,
  tab text not null,
  key text not null,
  code text not null,
  message text not null,
  since timestamptz not null default now(),
  primary key (stream, tab, key))`,
  TRY_ROWS,
];

export const LOCK_SCHEMA: string = `select pg_advisory_xact_lock(hashtext('${SCHEMA}'))`;

export async function installStreams(connection: SqlConnection): Promise<void> {
  await connection.query(LOCK_SCHEMA);
  // Even `if not exists` needs the right to create a schema.
  const { count } = await connection.query(`select from pg_namespace where nspname = '${SCHEMA}'`);
  await connection.query(STREAM_TABLES.slice(count).join(';'));
}

/** Unlike `to_regclass`, it needs no right on the schema. */
const IS_INSTALLED = `
  select from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where n.nspname = '${SCHEMA}' and c.relname = 'cursor'`;

/** An entry of an index holds about 2,700 bytes. Longer names and keys are stored as hashes. */
const MAX_STREAM_BYTES = 2000;
const MAX_ENTRY_BYTES = 2600;
const HASHED = 'hashed';

const ADD_REJECTED = `
  with added as (
    insert into ${SCHEMA}.rejected (stream, tab, key, code, message)
    select $1, $2, * from unnest($3::text[], $4::text[], $5::text[])
    on conflict (stream, tab, key) do update set code = excluded.code, message = excluded.message
    returning key)
  select count(*) from added a where not exists (
    select from ${SCHEMA}.rejected r where r.stream = $1 and r.tab = $2 and r.key = a.key
    offset 0)`;

/** With a join, a planner that expects few rejected rows compares each of them with each key. */
const REMOVE_REJECTED = `
  delete from ${SCHEMA}.rejected where ctid = any (array(
    select r.ctid from unnest($3::text[]) x(key), lateral (
      select ctid from ${SCHEMA}.rejected where stream = $1 and tab = $2 and key = x.key
      offset 0) r))`;

export class PostgresStreams implements StreamStore {
  readonly #connection: SqlConnection;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
  }

  /** The name under which the stream is stored is the parameter $1. */
  async #query(text: string, stream: string, ...rest: SqlParameter[]): Promise<SqlResult> {
    return this.#connection.query(text, [await this.#storedName(stream), ...rest]);
  }

  /** Earlier builds have stored a long name whole if the server could compress it enough. */
  async #storedName(stream: string): Promise<string> {
    if (Buffer.byteLength(stream) <= MAX_STREAM_BYTES) return stream;
    const text = `select from ${SCHEMA}.cursor where stream = $1`;
    const { count } = await this.#connection.query(text, [stream]);
    return count > 0 ? stream : shortName(stream);
  }

  async isInstalled(): Promise<boolean> {
    return (await this.#connection.query(IS_INSTALLED)).count > 0;
  }

  async readCursors(): Promise<CursorRows> {
    const text = `select stream, progress from ${SCHEMA}.cursor`;
    return cursorRows((await this.#connection.query(text)).rows);
  }

  async readCursor(stream: string, isLocked: boolean): Promise<StoredCursor | undefined> {
    const text = `select fence, cursor, progress from ${SCHEMA}.cursor where stream = $1`;
    const [row] = (await this.#query(isLocked ? `${text} for update` : text, stream)).rows;
    if (row === undefined) return undefined;
    return { fence: Number(row[0]), cursor: row[1] ?? undefined, progress: row[2] ?? undefined };
  }

  async addCursor(stream: string): Promise<void> {
    const text = `insert into ${SCHEMA}.cursor (stream, fence) values ($1, 0)
      on conflict do nothing`;
    await this.#query(text, stream);
  }

  async setFence(stream: string, fence: number): Promise<void> {
    const text = `update ${SCHEMA}.cursor set fence = $2::text::bigint where stream = $1`;
    await this.#query(text, stream, String(fence));
  }

  async setProgress(stream: string, progress: string): Promise<void> {
    const text = `update ${SCHEMA}.cursor set progress = $2 where stream = $1`;
    await this.#query(text, stream, progress);
  }

  async moveCursor(stream: string, fence: number, { from, progress, to }: Batch): Promise<boolean> {
    const text = `update ${SCHEMA}.cursor set cursor = $4, progress = $5, updated_at = now()
      where stream = $1 and fence = $2::text::bigint and cursor is not distinct from $3`;
    // The progress is JSON, and has the key of a row, which may not fit the encoding.
    const stored = await this.#encode(progress);
    return (await this.#query(text, stream, String(fence), from ?? null, to, stored)).count === 1;
  }

  async #encode(text: string): Promise<string> {
    const ascii = toAscii(text);
    return ascii === text || (await this.#isUnicode()) ? text : ascii;
  }

  async #isUnicode(): Promise<boolean> {
    return (await this.#connection.query('show server_encoding')).rows[0]?.[0] === 'UTF8';
  }

  async removeStream(stream: string): Promise<void> {
    await this.#query(`delete from ${SCHEMA}.rejected where stream = $1`, stream);
    await this.#query(`delete from ${SCHEMA}.cursor where stream = $1`, stream);
  }

  async uninstall(): Promise<void> {
    const tables = `drop table ${SCHEMA}.cursor, ${SCHEMA}.rejected`;
    await tryQuery(this.#connection, `${tables}; drop function if exists ${SCHEMA}.try_rows`);
  }

  async countRejected(stream: string): Promise<SqlResult['rows']> {
    const text = `select tab, count(*) from ${SCHEMA}.rejected where stream = $1 group by tab`;
    return (await this.#query(text, stream)).rows;
  }

  async readRejected(stream: string): Promise<SqlResult['rows']> {
    const text = `select tab, key, code, message, extract(epoch from since) * 1000
      from ${SCHEMA}.rejected where stream = $1 order by since, tab, key`;
    const { rows } = await this.#query(text, stream);
    return rows.map((row) => {
      const [table = null, key, code = null, message, since = null] = row;
      if (!key?.startsWith(`["${HASHED}", `)) return row;
      const [whole = null, ...lines] = message?.split('\n') ?? [];
      return [table, whole, code, lines.join('\n'), since];
    });
  }

  async removeRejected(stream: string, table: string, keys?: readonly string[]): Promise<number> {
    const text = `delete from ${SCHEMA}.rejected where stream = $1 and tab = $2`;
    if (keys === undefined) return (await this.#query(text, stream, table)).count;
    // Earlier builds have stored each key as it is.
    const plain = (await this.#isUnicode()) ? keys : keys.map(toAscii);
    const all = plain.concat(plain.filter(isLong(stream, table)).map(hashKey));
    return (await this.#query(REMOVE_REJECTED, stream, table, all)).count;
  }

  /** A key that is stored as a hash is the first line of the message. */
  async addRejected(
    stream: string,
    table: string,
    rows: readonly StoredRejection[],
  ): Promise<number> {
    const encode = (await this.#isUnicode()) ? String : toAscii;
    const stored = rows.map(({ code, key, message }) => {
      const plain = { code, key: encode(key), message: encode(message) };
      if (!isLong(stream, table)(plain.key)) return plain;
      return { code, key: hashKey(plain.key), message: `${plain.key}\n${plain.message}` };
    });
    const columns = (['key', 'code', 'message'] as const).map((name) =>
      stored.map((row) => row[name]),
    );
    return Number((await this.#query(ADD_REJECTED, stream, table, ...columns)).rows[0]?.[0]);
  }
}

function shortName(stream: string): string {
  return `${toAscii(stream.slice(0, 200))}... ${hashText(stream)}`;
}

export function proposeForget(stream: string): string {
  const isShort = Buffer.byteLength(stream) <= MAX_STREAM_BYTES;
  const names = isShort ? [stream] : [stream, shortName(stream)];
  return `delete from ${SCHEMA}.cursor where stream in (${names.map(quoteText).join(', ')})`;
}

export function cursorRows(rows: readonly (readonly ColumnValue[])[]): CursorRows {
  return new Map(rows.map(([stream, progress]) => [String(stream), progress ?? undefined]));
}

function isLong(stream: string, table: string): (key: string) => boolean {
  const used = Math.min(MAX_STREAM_BYTES, Buffer.byteLength(stream)) + Buffer.byteLength(table);
  return (key) => used + Buffer.byteLength(key) > MAX_ENTRY_BYTES;
}

/** It is JSON, as earlier builds expect. No real key has a space after a comma. */
function hashKey(key: string): string {
  return `["${HASHED}", "${hashText(key)}"]`;
}
