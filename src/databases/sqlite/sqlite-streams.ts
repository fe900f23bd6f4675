// The tables in which a target in SQLite keeps its cursors and its rejected rows.
import type { Batch, ColumnValue } from '../../contracts/index.ts';
import type { StoredCursor, StoredRejection, StreamStore } from '../sink/dialect.ts';
import type { CursorRows } from '../sink/schema.ts';
import type { SqliteConnection, SqliteValue } from './from-sqlite.ts';

export const STREAM_TABLES: readonly string[] = [
  `create table if not exists coxswain_cursor (
  stream text primary key,
  position text,
  progress text,
  fence integer not null)`,
  `create table if not exists coxswain_rejected (
  stream text not null,
  tab text not null,
  row_key text not null,
  code text not null,
  message text not null,
  since real not null default (julianday('now')),
  primary key (stream, tab, row_key))`,
];

const OF_TABLE = 'from coxswain_rejected where stream = ? and tab = ?';

export class SqliteStreams implements StreamStore {
  readonly #connection: SqliteConnection;

  constructor(connection: SqliteConnection) {
    this.#connection = connection;
  }

  /** Returns the number of rows that the statement has changed. */
  #change(text: string, values: readonly SqliteValue[]): number {
    this.#connection.run(text, values);
    return Number(this.#connection.select('select changes() as c0')[0]?.[0]);
  }

  #selectTexts(text: string, values: readonly SqliteValue[]): readonly (readonly ColumnValue[])[] {
    const rows = this.#connection.select(text, values);
    return rows.map((row) => row.map((value) => (value === null ? null : String(value))));
  }

  isInstalled(): boolean {
    const text = "select 1 as c0 from sqlite_schema where name = 'coxswain_cursor'";
    return this.#connection.select(text).length > 0;
  }

  readCursors(): CursorRows {
    const rows = this.#selectTexts('select stream, progress from coxswain_cursor', []);
    return new Map(rows.map(([stream, progress]) => [String(stream), progress ?? undefined]));
  }

  readCursor(stream: string): StoredCursor | undefined {
    const text = 'select fence, position, progress from coxswain_cursor where stream = ?';
    const [row] = this.#selectTexts(text, [stream]);
    if (row === undefined) return undefined;
    return { fence: Number(row[0]), cursor: row[1] ?? undefined, progress: row[2] ?? undefined };
  }

  addCursor(stream: string): void {
    const text = 'insert or ignore into coxswain_cursor (stream, fence) values (?, 0)';
    this.#connection.run(text, [stream]);
  }

  setFence(stream: string, fence: number): void {
    const text = 'update coxswain_cursor set fence = ? where stream = ?';
    this.#connection.run(text, [BigInt(fence), stream]);
  }

  setProgress(stream: string, progress: string): void {
    const text = 'update coxswain_cursor set progress = ? where stream = ?';
    this.#connection.run(text, [progress, stream]);
  }

  moveCursor(stream: string, fence: number, { from, progress, to }: Batch): boolean {
    const text = `update coxswain_cursor set position = ?, progress = ?
      where stream = ? and fence = ? and position is ?`;
    return this.#change(text, [to, progress, stream, BigInt(fence), from ?? null]) === 1;
  }

  removeStream(stream: string): void {
    this.#connection.run('delete from coxswain_rejected where stream = ?', [stream]);
    this.#connection.run('delete from coxswain_cursor where stream = ?', [stream]);
  }

  uninstall(): void {
    this.#connection.execute('drop table coxswain_cursor; drop table coxswain_rejected');
  }

  countRejected(stream: string): readonly (readonly ColumnValue[])[] {
    const text = 'select tab, count(*) from coxswain_rejected where stream = ? group by tab';
    return this.#selectTexts(text, [stream]);
  }

  readRejected(stream: string): readonly (readonly ColumnValue[])[] {
    const text = `select tab, row_key, code, message, (since - 2440587.5) * 86400000 as ms
      from coxswain_rejected where stream = ? order by since, tab, row_key`;
    return this.#selectTexts(text, [stream]);
  }

  removeRejected(stream: string, table: string, keys?: readonly string[]): number {
    if (keys === undefined) return this.#change(`delete ${OF_TABLE}`, [stream, table]);
    const text = `delete ${OF_TABLE} and row_key = ?`;
    return keys.reduce((sum, key) => sum + this.#change(text, [stream, table, key]), 0);
  }

  addRejected(stream: string, table: string, rows: readonly StoredRejection[]): number {
    const update = `update coxswain_rejected set code = ?, message = ?
      where stream = ? and tab = ? and row_key = ?`;
    const insert = `insert into coxswain_rejected (code, message, stream, tab, row_key, since)
      values (?, ?, ?, ?, ?, ?)`;
    const now = this.#connection.select("select julianday('now') as c0")[0]?.[0] ?? null;
    let count = 0;
    for (const { code, key, message } of rows) {
      const values = [code, message, stream, table, key];
      if (this.#change(update, values) === 0) count += this.#change(insert, [...values, now]);
    }
    return count;
  }
}
