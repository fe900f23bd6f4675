// Writes changed rows into MariaDB. The cursor of the source is a row beside them, which is moved
// in the same transaction, and only by whoever claimed the stream last.
import type {
  Batch,
  Cascade,
  ChangeSink,
  PageQuery,
  RejectedRow,
  Row,
  SourceDescription,
  StreamPosition,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { orderTables, type Reference } from '../shared/order-tables.ts';
import { keyRow, rejectedRows } from '../shared/rejected-rows.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { hashText, list } from '../shared/sql-text.ts';
import { keyText, planSteps } from '../shared/steps.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { inTransaction, withConnection } from '../shared/transaction.ts';
import { readMysqlCascades } from './mysql-cascades.ts';
import { asText, quoteMysqlName } from './mysql-catalog.ts';
import { boundsOf, isAfter } from './mysql-keys.ts';
import {
  isAboutMysqlRow,
  type MysqlRefusal,
  runMysqlStep,
  runPossibleMysql,
} from './mysql-rows.ts';
import { type MysqlTargetTable, matchMysqlTable, refuseLooseKey } from './mysql-target.ts';

export interface MysqlSinkOptions {
  readonly database: SqlDatabase;
  readonly tables: readonly TableMapping[];
  /** Whether missing tables are created. */
  readonly install: boolean;
  /** Takes the stream from whoever has claimed it with a larger token. */
  readonly takeOver: boolean;
  /** Whether the source tells 'a' from 'A' in its keys. */
  readonly isExact: boolean;
}

/** More refused rows than this stop the stream: then not the rows are wrong, but the table. */
const MOST_REJECTED = 100;
const NO_PARENT = /foreign key constraint fails/i;

/** The names of streams and the keys of rows may be longer than those of an index. */
const TABLES: readonly string[] = [
  `create table if not exists coxswain_cursor (
  id char(16) character set ascii primary key,
  stream longtext character set utf8mb4 not null,
  position longtext character set utf8mb4,
  progress longtext character set utf8mb4,
  fence bigint not null)`,
  `create table if not exists coxswain_rejected (
  id char(16) character set ascii not null,
  tab varchar(255) character set utf8mb4 collate utf8mb4_bin not null,
  key_id char(16) character set ascii not null,
  row_key longtext character set utf8mb4 not null,
  code varchar(16) not null,
  message longtext character set utf8mb4 not null,
  since timestamp(3) not null default current_timestamp(3),
  primary key (id, tab, key_id))`,
];

const REFERENCES = `
  select table_name, referenced_table_name from information_schema.key_column_usage
  where table_schema = database() and referenced_table_schema = database()`;

const BEGIN = 'start transaction';

export class MysqlSink implements ChangeSink {
  readonly #options: MysqlSinkOptions;
  #tables: readonly MysqlTargetTable[] = [];
  #cascades: readonly Cascade[] = [];
  #id = '';
  #stream = '';
  #fence = 0;
  #rejected = 0;

  constructor(options: MysqlSinkOptions) {
    this.#options = options;
  }

  get cascades(): readonly Cascade[] {
    return this.#cascades;
  }

  async prepare(source: SourceDescription, signal: AbortSignal): Promise<readonly string[]> {
    const { database, isExact, tables } = this.#options;
    this.#tables = await inTransaction(database, BEGIN, signal, async (connection) => {
      const matched: MysqlTargetTable[] = [];
      for (const shape of source.tables) {
        const mapping = tables.find(({ name }) => name === shape.name);
        if (mapping === undefined) continue;
        const table = await matchMysqlTable(connection, database.label, shape, mapping);
        if (isExact) refuseLooseKey(table, shape, database.label);
        const isTaken = matched.some(({ oid }) => oid === table.oid);
        const fullName = `${database.label}.${table.oid}`;
        if (isTaken || source.tables.some((each) => each.fullName === fullName)) {
          const reason = isTaken ? 'is the target of two tables' : 'is itself a source';
          const message = `syncTables: the target of ${shape.name}, ${fullName}, ${reason}`;
          throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
        }
        matched.push(table);
      }
      this.#cascades = await readMysqlCascades(database, connection, matched);
      const { rows } = await connection.query(REFERENCES);
      const references = rows.map((row): Reference => [String(row[0]), String(row[1])]);
      return orderTables(matched, references);
    });
    return this.#tables.map(({ name }) => name);
  }

  async open(
    stream: string,
    fencingToken: number | undefined,
    signal: AbortSignal,
  ): Promise<StreamPosition> {
    const { database, install, takeOver } = this.#options;
    const id = hashText(stream);
    // Not within the transaction, which it would end.
    if (install) await this.#install(signal);
    return inTransaction(database, BEGIN, signal, async (connection) => {
      const create = 'insert ignore into coxswain_cursor (id, stream, fence) values (?, ?, 0)';
      await connection.query(create, [id, stream]);
      const [stored = []] = (await connection.query(LOCK, [id])).rows;
      const [fence, position, progress] = stored;
      const token = fencingToken ?? Number(fence) + 1;
      if (token < Number(fence) && !takeOver) throw this.#fenced(stream, Number(fence), token);
      const claim = 'update coxswain_cursor set fence = ? where id = ?';
      await connection.query(claim, [String(token), id]);
      this.#id = id;
      this.#stream = stream;
      this.#fence = token;
      this.#rejected = await this.#countRejected(connection);
      return {
        ...{ fencingToken: token, rejected: this.#rejected },
        ...{ cursor: position ?? undefined, progress: progress ?? undefined },
      };
    });
  }

  #install(signal: AbortSignal): Promise<void> {
    return withConnection(this.#options.database, signal, async (connection) => {
      for (const statement of TABLES) await connection.query(statement);
    });
  }

  #fenced(stream: string, stored: number, token: number): CoxswainError {
    const message = `${this.#options.database.label}: stream ${stream} was claimed with the token`;
    return new CoxswainError('ERR_FENCED', `${message} ${stored}, which is larger than ${token}`);
  }

  async apply(batch: Batch, signal: AbortSignal): Promise<number> {
    const steps = planSteps(this.#tables, batch.changes);
    const { database } = this.#options;
    try {
      await inTransaction(database, BEGIN, signal, async (connection) => {
        await this.#move(connection, batch);
        for (const step of steps) await runMysqlStep(connection, step);
        this.#rejected = await this.#keep(connection, batch, []);
      });
    } catch (error) {
      if (!isAboutMysqlRow(error instanceof CoxswainError ? error.cause : error)) throw error;
      await inTransaction(database, BEGIN, signal, async (connection) => {
        await this.#move(connection, batch);
        const refusals = await runPossibleMysql(connection, steps);
        this.#rejected = await this.#keep(connection, batch, refusals);
      });
    }
    return this.#rejected;
  }

  async #move(connection: SqlConnection, { from, progress, to }: Batch): Promise<void> {
    const [stored = []] = (await connection.query(LOCK, [this.#id])).rows;
    const [fence, position] = stored;
    if (Number(fence) !== this.#fence) throw this.#fenced(this.#stream, Number(fence), this.#fence);
    if ((position ?? undefined) !== from) {
      // An earlier batch was committed, but the answer was lost.
      const message = `${this.#options.database.label}: the cursor of ${this.#stream} has moved`;
      throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
    }
    const text = 'update coxswain_cursor set position = ?, progress = ? where id = ?';
    await connection.query(text, [to, progress, this.#id]);
  }

  /** Forgets rejected rows that were written since, and keeps the new ones. */
  async #keep(
    connection: SqlConnection,
    { changes }: Batch,
    refusals: readonly MysqlRefusal[],
  ): Promise<number> {
    if (this.#rejected === 0 && refusals.length === 0) return 0;
    for (const table of this.#tables) {
      const own = changes.filter((change) => change.table === table.name);
      const isTruncated = own.some(({ type }) => type === 'truncate');
      const keys = own.flatMap((each) =>
        'key' in each ? [hashText(keyText(table, each.key))] : [],
      );
      const text = `delete from coxswain_rejected
        where id = ? and tab = ? and (? = 'true' or json_contains(?, json_quote(key_id)))`;
      await connection.query(text, [
        this.#id,
        table.name,
        String(isTruncated),
        JSON.stringify(keys),
      ]);
    }
    for (const { code, message, step } of refusals) {
      const key = keyText(step.table, step.rows[0] ?? {});
      const text = `replace into coxswain_rejected (id, tab, key_id, row_key, code, message)
        values (?, ?, ?, ?, ?, ?)`;
      const values = [this.#id, step.table.name, hashText(key), key, code, message];
      await connection.query(text, values);
    }
    // In a copy, a parent may come later, so rows without one are not counted.
    const serious = refusals.filter(({ message }) => !NO_PARENT.test(message));
    const count = await this.#countRejected(connection);
    if (serious.length === 0 || count <= MOST_REJECTED) return count;
    const message = `${this.#options.database.label} has refused more than ${MOST_REJECTED} rows`;
    throw new CoxswainError('ERR_DATABASE', `${message}: ${serious[0]?.message}`);
  }

  async #countRejected(connection: SqlConnection): Promise<number> {
    const text = 'select cast(count(*) as char) from coxswain_rejected where id = ?';
    return Number((await connection.query(text, [this.#id])).rows[0]?.[0]);
  }

  readKeys({ after, limit, table: name }: PageQuery, signal: AbortSignal): Promise<readonly Row[]> {
    const table = this.#tables.find((each) => each.name === name);
    if (table === undefined) return Promise.resolve([]);
    const { key, sql } = table;
    const names = list(key, (column) => `t.${quoteMysqlName(column.name)}`);
    const columns = list(key, (column) => asText(column, `t.${quoteMysqlName(column.name)}`));
    const start = after === undefined ? '' : `where ${isAfter(key)}`;
    const text = `select ${columns} from ${sql} t ${start} order by ${names} limit ${limit}`;
    const values = after && boundsOf(key.map(({ source }) => after[source] ?? null));
    return inTransaction(this.#options.database, BEGIN, signal, async (connection) => {
      const { rows } = await connection.query(text, values ?? []);
      return rows.map((row) => keyRow(table, row));
    });
  }

  async readRejected(stream: string, signal: AbortSignal): Promise<readonly RejectedRow[]> {
    if (this.#id === '') await this.#install(signal);
    const text = `select tab, row_key, code, message, cast(unix_timestamp(since) * 1000 as char)
      from coxswain_rejected where id = ? order by since, tab, key_id`;
    return inTransaction(this.#options.database, BEGIN, signal, async (connection) => {
      const { rows } = await connection.query(text, [hashText(stream)]);
      return rejectedRows(this.#tables, rows);
    });
  }

  /** The statements that prepare this database. */
  ddl(): Promise<string> {
    return Promise.resolve(`${TABLES.join(';\n')};\n`);
  }

  /** Forgets the stream. Returns its last cursor. */
  async forget(stream: string, signal: AbortSignal): Promise<string | undefined> {
    const id = hashText(stream);
    await this.#install(signal);
    return inTransaction(this.#options.database, BEGIN, signal, async (connection) => {
      const [stored = []] = (await connection.query(LOCK, [id])).rows;
      await connection.query('delete from coxswain_rejected where id = ?', [id]);
      await connection.query('delete from coxswain_cursor where id = ?', [id]);
      const { rows } = await connection.query('select id from coxswain_cursor limit 1');
      if (rows.length === 0)
        await connection.query('drop table coxswain_cursor, coxswain_rejected');
      return stored[1] ?? undefined;
    });
  }
}

const LOCK = `
  select cast(fence as char), position, progress from coxswain_cursor where id = ? for update`;
