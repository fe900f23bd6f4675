// Follows tables of MariaDB and MySQL. Triggers note the key of each changed row, and this source
// reads the rows with these keys as they are now.
//
// The notes are a queue: those that were read are deleted once the sink has the rows. To remember
// the last number instead would skip transactions, because they commit in another order than they
// take their numbers.
import { randomBytes } from 'node:crypto';
import type {
  Change,
  ChangedRows,
  ChangeSource,
  Clock,
  OpenedSource,
  PageQuery,
  Row,
  RowKey,
  SourceDescription,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { PageSize } from '../shared/page-size.ts';
import { Pause } from '../shared/pause.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { withConnection } from '../shared/transaction.ts';
import {
  asText,
  fromText,
  type MysqlTable,
  quoteMysqlName,
  readMysqlTable,
} from './mysql-catalog.ts';
import { boundsOf, isAfter } from './mysql-keys.ts';
import { MYSQL_TABLES, readLayouts, readTriggers, triggersOf } from './mysql-triggers.ts';

interface MysqlCursor {
  readonly mysqlReader: string;
  /** How many batches of notes this reader has deleted when the sink has everything up to here. */
  readonly done: number;
  /** For each table, since when its changes have been noted, and with which columns. */
  readonly layouts: Readonly<Record<string, string>>;
}

export interface MysqlSourceOptions {
  readonly database: SqlDatabase;
  readonly tables: readonly TableMapping[];
  readonly clock: Clock;
}

const TRIES = 8;
const SILENT = 'seen_at < now() - interval 7 day';

export class MysqlSource implements ChangeSource {
  readonly #options: MysqlSourceOptions;
  #tables: readonly MysqlTable[] = [];
  readonly #size = new PageSize();
  #cursor: MysqlCursor | undefined;
  /** The notes of the last batch, and what follows. The sink has their rows at the next call. */
  #taken: { readonly ids: readonly string[]; readonly next: MysqlCursor } | undefined;

  constructor(options: MysqlSourceOptions) {
    this.#options = options;
  }

  async describe(signal: AbortSignal): Promise<SourceDescription> {
    this.#tables = await this.#readTables(signal);
    const { label } = this.#options.database;
    return { database: label, tables: this.#tables.map(({ shape }) => shape) };
  }

  #readTables(signal: AbortSignal): Promise<readonly MysqlTable[]> {
    const { database, tables } = this.#options;
    return withConnection(database, signal, async (connection) => {
      const found: MysqlTable[] = [];
      for (const mapping of tables) {
        found.push(await readMysqlTable(connection, database.label, mapping));
      }
      return found;
    });
  }

  async open(
    cursor: string | undefined,
    stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    const known = cursor === undefined ? undefined : readCursor(cursor);
    if (cursor !== undefined && known === undefined) throw this.#lost('another source wrote it');
    const reader = known?.mysqlReader ?? randomBytes(8).toString('hex');
    const done = await withConnection(this.#options.database, signal, async (connection) => {
      for (const statement of MYSQL_TABLES) await connection.query(statement);
      await this.#removeSilent(connection);
      if (known !== undefined) return this.#resume(connection, known);
      const text = 'insert into coxswain_reader (id, stream) values (?, ?)';
      await connection.query(text, [reader, stream]);
      return 0;
    });
    if (typeof done === 'string') throw this.#lost(done);
    for (const table of this.#tables) await this.#createTriggers(table, reader, signal);
    const layouts = await withConnection(this.#options.database, signal, (connection) =>
      readLayouts(connection, this.#tables, reader),
    );
    const incomplete = Object.keys(layouts).filter(
      (name) => known?.layouts[name] !== layouts[name],
    );
    this.#cursor = { mysqlReader: reader, done, layouts };
    this.#taken = undefined;
    this.#size.reset();
    return { cursor: JSON.stringify(this.#cursor), incomplete };
  }

  /** Returns the number of deleted batches, or the reason if changes have been lost. */
  async #resume(connection: SqlConnection, known: MysqlCursor): Promise<number | string> {
    const done = await readDone(connection, known.mysqlReader);
    if (done === undefined) return 'this reader was removed, or this is another database';
    if (done > known.done) return 'the target was restored to an older state';
    // The sink may have stored a batch whose notes are still here. They are read again.
    if (done < known.done - 1) return 'the database was restored to an older state';
    return done;
  }

  /** A trigger is only created when no transaction uses the table: all later changes are noted. */
  async #createTriggers(table: MysqlTable, reader: string, signal: AbortSignal): Promise<void> {
    const { clock, database } = this.#options;
    const triggers = triggersOf(table, reader);
    for (let tries = 1; ; tries++) {
      try {
        return await withConnection(database, signal, async (connection) => {
          const present = await readTriggers(connection, reader, table.shape.name);
          const missing = triggers.filter(({ name }) => !present.includes(name));
          // A table that was renamed has taken its triggers along, and their names are needed.
          const all = await readTriggers(connection, reader);
          const strays = missing.map(({ name }) => name).filter((name) => all.includes(name));
          const outdated = present.filter((name) => !triggers.some((each) => each.name === name));
          for (const name of [...strays, ...outdated]) {
            await connection.query(`drop trigger ${quoteMysqlName(name)}`);
          }
          for (const { statement } of missing) await connection.query(statement);
        });
      } catch (error) {
        // The table is in use.
        const isBusy = error instanceof CoxswainError && /lock wait timeout/i.test(error.message);
        if (!isBusy || tries === TRIES) throw error;
        const delayMs = retryDelayMs(tries, { firstMs: 200, mostMs: 2000 }, Math.random());
        await new Pause(clock).wait(delayMs, signal);
      }
    }
  }

  async read(signal: AbortSignal): Promise<ChangedRows> {
    const { database } = this.#options;
    const limit = this.#size.rows;
    return withConnection(database, signal, async (connection) => {
      const cursor = await this.#deleteTaken(connection);
      // All queries see the same state, so a transaction arrives whole if it fits into a batch.
      await connection.query('set transaction isolation level repeatable read');
      await connection.query('start transaction read only');
      const text = `select cast(id as char), tab, row_key,
          cast(timestampdiff(microsecond, at, now(6)) / 1000 as char)
        from coxswain_change where reader = ? order by id limit ${limit + 1}`;
      const noted = (await connection.query(text, [cursor.mysqlReader])).rows;
      const rows = noted.slice(0, limit);
      const changes: (readonly Change[])[] = [];
      for (const table of this.#tables) {
        const own = rows.filter(([, tab]) => tab === table.shape.name);
        const keys = [...new Set(own.map(([, , key]) => String(key)))];
        changes.push(await readByKeys(connection, table, keys, false));
      }
      await connection.query('commit');
      const all = changes.flat();
      this.#size.learn(all);
      // A batch without changes is not stored by the sink, and so is not counted.
      const next = { ...cursor, done: cursor.done + (all.length > 0 ? 1 : 0) };
      if (rows.length > 0) this.#taken = { ids: rows.map(([id]) => String(id)), next };
      return {
        ...{ changes: all, to: JSON.stringify(next) },
        ...{ isComplete: noted.length <= limit, ageMs: Number(rows[0]?.[3] ?? 0) },
      };
    });
  }

  async #deleteTaken(connection: SqlConnection): Promise<MysqlCursor> {
    const { done, mysqlReader } = this.#opened();
    // A server that was restored between two questions has broken no connection that was in use.
    const stored = await readDone(connection, mysqlReader);
    if (stored !== done) throw this.#stale('the database is not as this reader has left it');
    if (this.#taken === undefined) return this.#opened();
    const { ids, next } = this.#taken;
    // Otherwise this could also lock the places where the application adds notes.
    await connection.query('set transaction isolation level read committed');
    await connection.query('start transaction');
    await connection.query(`delete from coxswain_change where id in (${ids.join()})`);
    // A leader that was replaced may come late.
    const text = `update coxswain_reader
      set done = greatest(done, cast(? as signed)), seen_at = now() where id = ?`;
    await connection.query(text, [String(next.done), next.mysqlReader]);
    await connection.query('commit');
    this.#taken = undefined;
    this.#cursor = next;
    return next;
  }

  readPage(
    { after, limit, table: name }: PageQuery,
    signal: AbortSignal,
  ): Promise<readonly Change[]> {
    const table = this.#tables.find(({ shape }) => shape.name === name);
    if (table === undefined) return Promise.resolve([]);
    const { columns, key, sql } = table;
    const names = list(key, (column) => `t.${quoteMysqlName(column.name)}`);
    const start = after === undefined ? '' : `where ${isAfter(key)}`;
    const text = `select ${select(columns)} from ${sql} t ${start}
      order by ${names} limit ${limit}`;
    const values = after && boundsOf(key.map((column) => after[column.name] ?? null));
    return withConnection(this.#options.database, signal, async (connection) => {
      const { rows } = await connection.query(text, values ?? []);
      return rows.map((row) => putOf(table, row));
    });
  }

  readRows(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#lookUp(keys, false, signal);
  }

  findMissing(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#lookUp(keys, true, signal);
  }

  #lookUp(
    keys: readonly RowKey[],
    isMissing: boolean,
    signal: AbortSignal,
  ): Promise<readonly Change[]> {
    return withConnection(this.#options.database, signal, async (connection) => {
      const changes: (readonly Change[])[] = [];
      for (const table of this.#tables) {
        const own = keys.filter((each) => each.table === table.shape.name);
        const texts = own.map(({ key }) =>
          JSON.stringify(table.shape.key.map((name) => key[name])),
        );
        changes.push(await readByKeys(connection, table, texts, isMissing));
      }
      return changes.flat();
    });
  }

  async release(cursor: string, signal: AbortSignal): Promise<string> {
    const tables = await this.#readTables(signal);
    const { layouts, mysqlReader } = this.#opened();
    await withConnection(this.#options.database, signal, async (connection) => {
      const now = await readLayouts(connection, tables, mysqlReader);
      if (Object.keys(now).some((name) => now[name] !== layouts[name])) {
        throw this.#stale('a table or its triggers have been altered');
      }
      await this.#deleteTaken(connection);
      const text = 'update coxswain_reader set seen_at = now() where id = ?';
      await connection.query(text, [mysqlReader]);
    });
    return cursor;
  }

  /** `open` finds out what that means. */
  #stale(reason: string): CoxswainError {
    const message = `${this.#options.database.label}: ${reason}`;
    return new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  /** Readers that nobody has used for a week must copy again, and no longer collect notes. */
  async #removeSilent(connection: SqlConnection): Promise<void> {
    const { rows } = await connection.query(`select id from coxswain_reader where ${SILENT}`);
    for (const [reader] of rows) await this.#remove(connection, String(reader));
  }

  async #remove(connection: SqlConnection, reader: string): Promise<void> {
    for (const name of await readTriggers(connection, reader)) {
      await connection.query(`drop trigger ${quoteMysqlName(name)}`);
    }
    await connection.query('delete from coxswain_change where reader = ?', [reader]);
    await connection.query('delete from coxswain_reader where id = ?', [reader]);
  }

  forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    const reader = cursor === undefined ? undefined : readCursor(cursor)?.mysqlReader;
    return withConnection(this.#options.database, signal, async (connection) => {
      if (reader !== undefined) await this.#remove(connection, reader);
      const { rows } = await connection.query('select id from coxswain_reader limit 1');
      if (rows.length === 0) await connection.query('drop table coxswain_change, coxswain_reader');
    });
  }

  /** Each reader has triggers of its own, so they are known once the stream is open. */
  ddl(): Promise<string> {
    const { mysqlReader } = this.#opened();
    const triggers = this.#tables.flatMap((table) => triggersOf(table, mysqlReader));
    const statements = [...MYSQL_TABLES, ...triggers.map(({ statement }) => statement)];
    return Promise.resolve(`delimiter //\n${statements.join('//\n')}//\ndelimiter ;\n`);
  }

  #lost(reason: string): CoxswainError {
    const message = `${this.#options.database.label}: changes since the last batch are lost`;
    return new CoxswainError('ERR_COMPACTED', `${message}: ${reason}`);
  }

  #opened(): MysqlCursor {
    if (this.#cursor !== undefined) return this.#cursor;
    throw new CoxswainError('ERR_REJECTED', 'the stream has not been started');
  }
}

function readCursor(text: string): MysqlCursor | undefined {
  const cursor: Partial<MysqlCursor> = JSON.parse(text);
  return cursor.mysqlReader === undefined ? undefined : (cursor as MysqlCursor);
}

function select(columns: MysqlTable['columns']): string {
  return list(columns, (column) => asText(column, `t.${quoteMysqlName(column.name)}`));
}

/** How many batches of notes a reader has deleted; undefined if there is no such reader. */
async function readDone(connection: SqlConnection, reader: string): Promise<number | undefined> {
  const { rows } = await connection.query('select done from coxswain_reader where id = ?', [
    reader,
  ]);
  return rows[0] && Number(rows[0][0]);
}

/** `keys` are lists of values, as JSON. With `isMissing`, only deletes are returned. */
async function readByKeys(
  connection: SqlConnection,
  table: MysqlTable,
  keys: readonly string[],
  isMissing: boolean,
): Promise<readonly Change[]> {
  if (keys.length === 0) return [];
  const { columns, key, shape, sql } = table;
  const nameOf = (column: MysqlTable['key'][number]) => `t.${quoteMysqlName(column.name)}`;
  const read = isMissing ? key : columns;
  const paths = list(key, (_, at) => `c${at} longtext path '$[${at}]'`);
  const same = list(key, (each, at) => `${nameOf(each)} = ${fromText(each, `x.c${at}`)}`, ' and ');
  const text = `select cast(x.n as char), ${select(read)}
    from json_table(?, '$[*]' columns (n for ordinality, ${paths})) x
      left join ${sql} t on ${same}`;
  const { rows } = await connection.query(text, [`[${keys.join()}]`]);
  return rows.flatMap(([n, ...row]): readonly Change[] => {
    const asked: readonly (string | null)[] = JSON.parse(keys[Number(n) - 1] ?? '[]');
    const put = putOf({ ...table, columns: read }, row);
    const found = shape.key.map((name) => put.key[name] ?? null);
    // The server also finds the row 'A' if it is asked for 'a', which does not exist any more.
    const isSame = found.every((value, at) => value === asked[at]);
    const gone: Row = Object.fromEntries(shape.key.map((name, at) => [name, asked[at] ?? null]));
    const deletes: readonly Change[] = isSame
      ? []
      : [{ type: 'delete', table: shape.name, key: gone }];
    return isMissing || found.includes(null) ? deletes : [...deletes, put];
  });
}

function putOf(
  { columns, shape }: MysqlTable,
  values: readonly (string | null)[],
): Change & { readonly type: 'put' } {
  const row: Row = Object.fromEntries(columns.map(({ name }, at) => [name, values[at] ?? null]));
  const key: Row = Object.fromEntries(shape.key.map((name) => [name, row[name] ?? null]));
  return { type: 'put', table: shape.name, key, row };
}
