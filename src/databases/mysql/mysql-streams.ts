// The tables in which a target in MariaDB or MySQL keeps its cursors and its rejected rows.

import type { Batch } from '../../contracts/index.ts';
import { splitBySize } from '../../lib/split-by-size.ts';
import type { SqlConnection, SqlResult } from '../shared/sql-database.ts';
import { hashText } from '../shared/sql-text.ts';
import type { StoredCursor, StoredRejection, StreamStore } from '../sink/dialect.ts';
import type { CursorRows } from '../sink/schema.ts';
import { queryIfAllowed } from './mysql-server.ts';

/** The names of streams and the keys of rows may be longer than those of an index. */
export const STREAM_TABLES: readonly string[] = [
  `create table if not exists coxswain_cursor (
  id char(16) character set ascii primary key,
  stream longtext character set utf8mb4 not null,
  position longtext character set utf8mb4,
  progress longtext character set utf8mb4,
  fence bigint not null) engine = InnoDB`,
  `create table if not exists coxswain_rejected (
  id char(16) character set ascii not null,
  tab varchar(255) character set utf8mb4 collate utf8mb4_bin not null,
  key_id char(16) character set ascii not null,
  row_key longtext character set utf8mb4 not null,
  code varchar(16) not null,
  message longtext character set utf8mb4 not null,
  since timestamp(3) not null default current_timestamp(3),
  primary key (id, tab, key_id)) engine = InnoDB`,
];

const IS_INSTALLED = `
  select 1 from information_schema.tables where table_schema = database()
    and table_name in ('coxswain_cursor', 'coxswain_rejected')`;

/** Parameters: the hashes of keys, the stream and the table. */
const LISTED = `
  json_table(?, '$[*]' columns (key_id char(16) character set ascii path '$')) x
  straight_join coxswain_rejected r force index (primary)
    on r.id = ? and r.tab = ? and r.key_id = x.key_id`;

const ADD_REJECTED = `
  insert into coxswain_rejected (id, tab, key_id, row_key, code, message)
  select ?, ?, x.c0, x.c1, x.c2, x.c3 from json_table(?, '$[*]' columns (
    c0 char(16) character set ascii path '$[0]', c1 longtext character set utf8mb4 path '$[1]',
    c2 varchar(16) path '$[2]', c3 longtext character set utf8mb4 path '$[3]')) x
  on duplicate key update code = values(code), message = values(message)`;

/** It fits into the smallest usual `max_allowed_packet`, even if most characters are escaped. */
const MAX_CHARACTERS = 150_000;
const MAX_CODE_LENGTH = 16;

export class MysqlStreams implements StreamStore {
  readonly #connection: SqlConnection;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
  }

  async isInstalled(): Promise<boolean> {
    return (await this.#connection.query(IS_INSTALLED)).count === STREAM_TABLES.length;
  }

  async readCursors(): Promise<CursorRows> {
    const { rows } = await this.#connection.query('select stream, progress from coxswain_cursor');
    return new Map(rows.map(([stream, progress]) => [String(stream), progress ?? undefined]));
  }

  async readCursor(stream: string, isLocked: boolean): Promise<StoredCursor | undefined> {
    const text = `select cast(fence as char), position, progress from coxswain_cursor
      where id = ? ${isLocked ? 'for update' : ''}`;
    const [row] = (await this.#connection.query(text, [hashText(stream)])).rows;
    if (row === undefined) return undefined;
    return { fence: Number(row[0]), cursor: row[1] ?? undefined, progress: row[2] ?? undefined };
  }

  /** `insert ignore` would take a shared lock, and two claims would deadlock. */
  async addCursor(stream: string): Promise<void> {
    const text = `insert into coxswain_cursor (id, stream, fence) values (?, ?, 0)
      on duplicate key update fence = fence`;
    await this.#connection.query(text, [hashText(stream), stream]);
  }

  async setFence(stream: string, fence: number): Promise<void> {
    const text = 'update coxswain_cursor set fence = ? where id = ?';
    await this.#connection.query(text, [String(fence), hashText(stream)]);
  }

  async setProgress(stream: string, progress: string): Promise<void> {
    const text = 'update coxswain_cursor set progress = ? where id = ?';
    await this.#connection.query(text, [progress, hashText(stream)]);
  }

  /** The number of rows that an update reports depends on the flags of the pool. */
  async moveCursor(stream: string, fence: number, { from, progress, to }: Batch): Promise<boolean> {
    const stored = await this.readCursor(stream, true);
    if (stored?.fence !== fence || stored.cursor !== from) return false;
    const text = 'update coxswain_cursor set position = ?, progress = ? where id = ?';
    await this.#connection.query(text, [to, progress, hashText(stream)]);
    return true;
  }

  async removeStream(stream: string): Promise<void> {
    await this.#connection.query('delete from coxswain_rejected where id = ?', [hashText(stream)]);
    await this.#connection.query('delete from coxswain_cursor where id = ?', [hashText(stream)]);
  }

  async uninstall(): Promise<void> {
    await queryIfAllowed(this.#connection, 'drop table coxswain_cursor, coxswain_rejected');
  }

  async countRejected(stream: string): Promise<SqlResult['rows']> {
    const text = `select convert(tab using utf8mb4), cast(count(*) as char) from coxswain_rejected
      where id = ? group by tab`;
    return (await this.#connection.query(text, [hashText(stream)])).rows;
  }

  async readRejected(stream: string): Promise<SqlResult['rows']> {
    const text = `select tab, row_key, code, message, cast(unix_timestamp(since) * 1000 as char)
      from coxswain_rejected where id = ? order by since, tab, key_id`;
    return (await this.#connection.query(text, [hashText(stream)])).rows;
  }

  async removeRejected(stream: string, table: string, keys?: readonly string[]): Promise<number> {
    const owner = [hashText(stream), table];
    if (keys === undefined) {
      const text = 'delete from coxswain_rejected where id = ? and tab = ?';
      return (await this.#connection.query(text, owner)).count;
    }
    let count = 0;
    for (const part of splitBySize(keys.map(hashText), ({ length }) => length, MAX_CHARACTERS)) {
      const values = [JSON.stringify(part), ...owner];
      count += (await this.#connection.query(`delete r from ${LISTED}`, values)).count;
    }
    return count;
  }

  async addRejected(
    stream: string,
    table: string,
    rows: readonly StoredRejection[],
  ): Promise<number> {
    const owner = [hashText(stream), table];
    const all = rows.map(({ code, key, message }) => [
      hashText(key),
      key,
      code.slice(0, MAX_CODE_LENGTH),
      message,
    ]);
    let count = rows.length;
    for (const part of splitBySize(all, (row) => row.join().length, MAX_CHARACTERS)) {
      const hashes = JSON.stringify(part.map(([hash]) => hash));
      count -= (await this.#connection.query(`select 1 from ${LISTED}`, [hashes, ...owner])).count;
      await this.#connection.query(ADD_REJECTED, [...owner, JSON.stringify(part)]);
    }
    return count;
  }
}
