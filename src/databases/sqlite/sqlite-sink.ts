// Writes changed rows into SQLite. The cursor of the source is a row beside them, which is moved in
// the same transaction, and only by whoever claimed the stream last.
import type {
  Batch,
  ChangeSink,
  Clock,
  PageQuery,
  RejectedRow,
  Row,
  SourceDescription,
  StreamPosition,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { rejectedRows } from '../shared/rejected-rows.ts';
import { list } from '../shared/sql-text.ts';
import { keyText, planSteps } from '../shared/steps.ts';
import type { TableMapping } from '../shared/table-options.ts';
import type { SqliteConnection, SqliteDatabase } from './from-sqlite.ts';
import { inSqlite } from './sqlite-error.ts';
import { isAfter, selectFields, textOf } from './sqlite-keys.ts';
import { matchSqliteTable, type SqliteTarget } from './sqlite-target.ts';
import { readExact } from './sqlite-values.ts';
import { type SqliteRefusal, writeSteps } from './sqlite-writing.ts';

export interface SqliteSinkOptions {
  readonly database: SqliteDatabase;
  readonly tables: readonly TableMapping[];
  /** Whether missing tables are created. */
  readonly install: boolean;
  /** Takes the stream from whoever has claimed it with a larger token. */
  readonly takeOver: boolean;
  readonly clock: Clock;
  /** Whether the source is SQLite as well, and writes values in the exact form. */
  readonly isExact: boolean;
}

/** More refused rows than this stop the stream: then not the rows are wrong, but the table. */
const MOST_REJECTED = 100;

const TABLES: readonly string[] = [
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

const FIND = `select fence as c0, position as c1, progress as c2 from coxswain_cursor
  where stream = ?`;
const IS_INSTALLED = `select 1 as c0 from sqlite_schema where name = 'coxswain_cursor'`;

export class SqliteSink implements ChangeSink {
  readonly #options: SqliteSinkOptions;
  #tables: readonly SqliteTarget[] = [];
  #stream = '';
  #fence = 0;

  constructor(options: SqliteSinkOptions) {
    this.#options = options;
  }

  #run<T>(
    mode: 'read' | 'load',
    signal: AbortSignal,
    work: (connection: SqliteConnection) => T,
  ): Promise<T> {
    const { clock, database } = this.#options;
    return inSqlite(database, mode, { clock, signal }, work);
  }

  async prepare(source: SourceDescription, signal: AbortSignal): Promise<readonly string[]> {
    const { database, isExact, tables } = this.#options;
    this.#tables = await this.#run('read', signal, (connection) =>
      source.tables.flatMap((shape) => {
        const mapping = tables.find(({ name }) => name === shape.name);
        if (mapping === undefined) return [];
        return [matchSqliteTable(connection, database.label, shape, mapping, isExact)];
      }),
    );
    for (const [at, { name, target }] of this.#tables.entries()) {
      const fullName = `${database.label}.${target}`;
      const isTaken = this.#tables.findIndex((each) => each.target === target) !== at;
      if (!isTaken && !source.tables.some((each) => each.fullName === fullName)) continue;
      const reason = isTaken ? 'is the target of two tables' : 'is itself a source';
      const message = `syncTables: the target of ${name}, ${fullName}, ${reason}`;
      throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
    }
    return this.#tables.map(({ name }) => name);
  }

  async open(
    stream: string,
    fencingToken: number | undefined,
    signal: AbortSignal,
  ): Promise<StreamPosition> {
    const { database, install, takeOver } = this.#options;
    const position = await this.#run('load', signal, (connection): StreamPosition => {
      if (!install && connection.select(IS_INSTALLED).length === 0) {
        const message = `${database.label} has no table coxswain_cursor`;
        throw new CoxswainError('ERR_SCHEMA', `${message}; run the statements of ddl().target`);
      }
      if (install) connection.execute(TABLES.join(';'));
      const [stored] = connection.select(FIND, [stream]);
      const [fence = 0n, cursor, progress] = stored ?? [];
      const token = fencingToken ?? Number(fence) + 1;
      if (token < Number(fence) && !takeOver) throw this.#fenced(stream, Number(fence), token);
      const claim = `insert into coxswain_cursor (stream, fence) values (?, ?)
        on conflict (stream) do update set fence = excluded.fence`;
      connection.run(claim, [stream, BigInt(token)]);
      return {
        ...{ fencingToken: token, rejected: countRejected(connection, stream) },
        cursor: typeof cursor === 'string' ? cursor : undefined,
        progress: typeof progress === 'string' ? progress : undefined,
      };
    });
    this.#stream = stream;
    this.#fence = position.fencingToken;
    return position;
  }

  #fenced(stream: string, stored: number, token: number): CoxswainError {
    const message = `${this.#options.database.label}: stream ${stream} was claimed with the token`;
    return new CoxswainError('ERR_FENCED', `${message} ${stored}, which is larger than ${token}`);
  }

  apply(batch: Batch, signal: AbortSignal): Promise<number> {
    const steps = planSteps(this.#tables, batch.changes);
    return this.#run('load', signal, (connection) => {
      this.#move(connection, batch);
      return this.#keep(connection, batch, writeSteps(connection, steps));
    });
  }

  #move(connection: SqliteConnection, { from, progress, to }: Batch): void {
    const [fence, position] = connection.select(FIND, [this.#stream])[0] ?? [];
    if (Number(fence) !== this.#fence) throw this.#fenced(this.#stream, Number(fence), this.#fence);
    if ((position ?? undefined) !== from) {
      const message = `${this.#options.database.label}: the cursor of ${this.#stream} has moved`;
      throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
    }
    const text = 'update coxswain_cursor set position = ?, progress = ? where stream = ?';
    connection.run(text, [to, progress, this.#stream]);
  }

  /** Forgets rejected rows that were written since, and keeps the new ones. */
  #keep(
    connection: SqliteConnection,
    { changes }: Batch,
    refusals: readonly SqliteRefusal[],
  ): number {
    const known = countRejected(connection, this.#stream);
    if (known === 0 && refusals.length === 0) return 0;
    const forget = 'delete from coxswain_rejected where stream = ? and tab = ?';
    for (const change of changes) {
      const table = this.#tables.find(({ name }) => name === change.table);
      if (table === undefined) continue;
      if (change.type === 'truncate') connection.run(forget, [this.#stream, table.name]);
      else {
        const values = [this.#stream, table.name, keyText(table, change.key)];
        connection.run(`${forget} and row_key = ?`, values);
      }
    }
    const reject = `insert or replace into coxswain_rejected (stream, tab, row_key, code, message)
      values (?, ?, ?, ?, ?)`;
    for (const { code, message, row, table } of refusals) {
      const values = [this.#stream, table.name, keyText(table, row), code, message];
      connection.run(reject, values);
    }
    const count = countRejected(connection, this.#stream);
    if (refusals.length === 0 || count <= MOST_REJECTED) return count;
    const message = `${this.#options.database.label} has refused more than ${MOST_REJECTED} rows`;
    throw new CoxswainError('ERR_DATABASE', `${message}: ${refusals[0]?.message}`);
  }

  readKeys({ after, limit, table: name }: PageQuery, signal: AbortSignal): Promise<readonly Row[]> {
    const table = this.#tables.find((each) => each.name === name);
    if (table === undefined) return Promise.resolve([]);
    const { key, sql } = table;
    return this.#run('read', signal, (connection) => {
      const texts = after && key.map(({ source }) => after[source] ?? null);
      const start = texts && isAfter(connection, table, texts);
      const text = `select ${selectFields(table, key)} from ${sql} t where ${start?.text ?? 'true'}
        order by ${list(key, (field) => `t.${field.sql}`)} limit ${limit}`;
      return connection
        .select(text, start?.values)
        .map((row) =>
          Object.fromEntries(
            key.map((field, at) => [field.source, textOf(field, readExact(row[at]))]),
          ),
        );
    });
  }

  readRejected(stream: string, signal: AbortSignal): Promise<readonly RejectedRow[]> {
    const text = `select tab as c0, row_key as c1, code as c2, message as c3,
        (since - 2440587.5) * 86400000 as c4
      from coxswain_rejected where stream = ? order by since, tab, row_key`;
    return this.#run('read', signal, (connection) => {
      if (connection.select(IS_INSTALLED).length === 0) return [];
      const rows = connection.select(text, [stream]);
      return rejectedRows(
        this.#tables,
        rows.map((row) => row.map(String)),
      );
    });
  }

  /** The statements that prepare this database. */
  ddl(): Promise<string> {
    return Promise.resolve(`${TABLES.join(';\n')};\n`);
  }

  forget(stream: string, signal: AbortSignal): Promise<string | undefined> {
    return this.#run('load', signal, (connection) => {
      if (connection.select(IS_INSTALLED).length === 0) return undefined;
      const cursor = connection.select(FIND, [stream])[0]?.[1];
      connection.run('delete from coxswain_rejected where stream = ?', [stream]);
      connection.run('delete from coxswain_cursor where stream = ?', [stream]);
      const isLast = connection.select('select 1 as c0 from coxswain_cursor limit 1').length === 0;
      if (isLast) connection.execute('drop table coxswain_cursor; drop table coxswain_rejected');
      return typeof cursor === 'string' ? cursor : undefined;
    });
  }
}

function countRejected(connection: SqliteConnection, stream: string): number {
  const text = 'select count(*) as c0 from coxswain_rejected where stream = ?';
  return Number(connection.select(text, [stream])[0]?.[0]);
}
