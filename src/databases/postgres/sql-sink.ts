// Writes changed rows into PostgreSQL. The cursor of the source is a row beside them, which is
// moved in the same transaction, and only by whoever claimed the stream last.
import type {
  Batch,
  Cascade,
  Change,
  ChangeSink,
  PageQuery,
  RejectedRow,
  Row,
  SourceDescription,
  StreamPosition,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isAboutRow } from '../shared/database-error.ts';
import { orderTables, type Reference } from '../shared/order-tables.ts';
import { type CopiedRows, type PackedBatch, unpackChanges } from '../shared/packed-rows.ts';
import { keyRow, rejectedRows } from '../shared/rejected-rows.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, BEGIN_WRITING, list, quoteName, SCHEMA } from '../shared/sql-text.ts';
import { keyText, planSteps } from '../shared/steps.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { inTransaction } from '../shared/transaction.ts';
import { readTable } from './catalog.ts';
import { toPackedRows } from './copied-rows.ts';
import { NewRows } from './new-rows.ts';
import { readCascades } from './pg-cascades.ts';
import { matchTable, type TargetTable } from './target-table.ts';
import {
  canCopy,
  type Refusal,
  runPossible,
  runStep,
  TRY_ROWS,
  writeCopied,
  writePacked,
} from './write-rows.ts';

export interface SqlSinkOptions {
  readonly database: SqlDatabase;
  readonly tables: readonly TableMapping[];
  /** Whether missing tables of the schema `coxswain` are created. */
  readonly install: boolean;
  /** Takes the stream from whoever has claimed it with a larger token. */
  readonly takeOver: boolean;
}

/** More refused rows than this stop the stream: then not the rows are wrong, but the table. */
const MOST_REJECTED = 100;

const TABLES: readonly string[] = [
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

/** Parameters: the stream, the token, and whether to take over. */
const CLAIM = `
  insert into ${SCHEMA}.cursor as c (stream, fence) values ($1, coalesce($2::text::bigint, 1))
  on conflict (stream) do update set fence = coalesce($2::text::bigint, c.fence + 1)
    where $2 is null or c.fence <= $2::text::bigint or $3::text::boolean
  returning fence, cursor, progress,
    (select count(*) from ${SCHEMA}.rejected r where r.stream = $1)`;

const MOVE = `
  update ${SCHEMA}.cursor set cursor = $4, progress = $5, updated_at = now()
  where stream = $1 and fence = $2::text::bigint and cursor is not distinct from $3`;

const REJECT = `
  insert into ${SCHEMA}.rejected (stream, tab, key, code, message) values ($1, $2, $3, $4, $5)
  on conflict (stream, tab, key) do update set code = excluded.code, message = excluded.message`;

const REFERENCES = `
  select conrelid, confrelid from pg_constraint
  where contype = 'f' and conrelid = any ($1::oid[]) and confrelid = any ($1::oid[])`;

export class SqlSink implements ChangeSink {
  readonly #options: SqlSinkOptions;
  #tables: readonly TargetTable[] = [];
  #cascades: readonly Cascade[] = [];
  #stream = '';
  #fence = 0;
  #rejected = 0;
  readonly #newRows = new NewRows();

  constructor(options: SqlSinkOptions) {
    this.#options = options;
  }

  get cascades(): readonly Cascade[] {
    return this.#cascades;
  }

  async prepare(source: SourceDescription, signal: AbortSignal): Promise<readonly string[]> {
    const { database } = this.#options;
    this.#tables = await inTransaction(database, BEGIN_READING, signal, (connection) =>
      this.#match(connection, source),
    );
    return this.#tables.map(({ name }) => name);
  }

  open(
    stream: string,
    fencingToken: number | undefined,
    signal: AbortSignal,
  ): Promise<StreamPosition> {
    const { database, install } = this.#options;
    return inTransaction(database, BEGIN_WRITING, signal, async (connection) => {
      const isInstalled = await this.#isInstalled(connection);
      if (!isInstalled && !install) {
        const message = `${database.label} has no table ${SCHEMA}.cursor`;
        throw new CoxswainError('ERR_SCHEMA', `${message}; run the statements of ddl().target`);
      }
      if (!isInstalled) {
        await connection.query(`select pg_advisory_xact_lock(hashtext('${SCHEMA}'))`);
        await connection.query(TABLES.join(';'));
      }
      return this.#claim(connection, stream, fencingToken);
    });
  }

  async #isInstalled(connection: SqlConnection): Promise<boolean> {
    const { rows } = await connection.query(`select to_regclass('${SCHEMA}.cursor')`);
    return rows[0]?.[0] !== null;
  }

  async #match(
    connection: SqlConnection,
    source: SourceDescription,
  ): Promise<readonly TargetTable[]> {
    const { database, tables } = this.#options;
    const matched: TargetTable[] = [];
    for (const shape of source.tables) {
      const mapping = tables.find(({ name }) => name === shape.name);
      if (mapping === undefined) continue;
      const catalog = await readTable(connection, database.label, mapping.target);
      matched.push(matchTable(shape, mapping, catalog, database.label));
    }
    await this.#refuseItself(connection, source, matched);
    this.#cascades = await readCascades(database, connection, matched);
    const { rows } = await connection.query(REFERENCES, [matched.map(({ oid }) => oid)]);
    const references = rows.map((row): Reference => [String(row[0]), String(row[1])]);
    return orderTables(matched, references);
  }

  /** Two tables of the source would overwrite each other, and a table would follow itself. */
  async #refuseItself(
    connection: SqlConnection,
    source: SourceDescription,
    matched: readonly TargetTable[],
  ): Promise<void> {
    const text = `select system_identifier::text || '/' || current_database()
      from pg_control_system()`;
    const isSameDatabase = (await connection.query(text)).rows[0]?.[0] === source.database;
    for (const [at, { name, sql }] of matched.entries()) {
      const isItself = isSameDatabase && source.tables.some(({ fullName }) => fullName === sql);
      const isTaken = matched.findIndex((other) => other.sql === sql) !== at;
      if (!isItself && !isTaken) continue;
      const reason = isItself ? 'is itself a source' : 'is the target of two tables';
      const message = `syncTables: the target of ${name}, ${sql}, ${reason}`;
      throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
    }
  }

  async #claim(
    connection: SqlConnection,
    stream: string,
    fencingToken: number | undefined,
  ): Promise<StreamPosition> {
    const token = fencingToken === undefined ? null : String(fencingToken);
    const values = [stream, token, String(this.#options.takeOver)];
    const [row] = (await connection.query(CLAIM, values)).rows;
    if (row === undefined) throw await this.#fenced(connection, stream, fencingToken);
    const [fence, cursor, progress, rejected] = row;
    this.#stream = stream;
    this.#fence = Number(fence);
    this.#rejected = Number(rejected);
    return {
      ...{ fencingToken: this.#fence, rejected: this.#rejected },
      ...{ cursor: cursor ?? undefined, progress: progress ?? undefined },
    };
  }

  async #fenced(
    connection: SqlConnection,
    stream: string,
    token: number | undefined,
  ): Promise<CoxswainError> {
    const text = `select fence from ${SCHEMA}.cursor where stream = $1`;
    const stored = (await connection.query(text, [stream])).rows[0]?.[0];
    const message = `${this.#options.database.label}: stream ${stream} was claimed with the token`;
    return new CoxswainError('ERR_FENCED', `${message} ${stored}, which is larger than ${token}`);
  }

  async apply(batch: Batch & PackedBatch, signal: AbortSignal): Promise<number> {
    const { copied } = batch;
    if (copied === undefined) return this.#applyPacked(batch, signal);
    if (await this.#applyNew(batch, copied, signal)) return this.#rejected;
    return this.#applyPacked({ ...batch, packed: [toPackedRows(copied)] }, signal);
  }

  /** Returns false, and has written nothing, if the rows have to be written in the other way. */
  async #applyNew(batch: Batch, copied: CopiedRows, signal: AbortSignal): Promise<boolean> {
    const table = this.#tables.find(({ name }) => name === copied.table);
    if (table === undefined || copied.count === 0 || this.#rejected > 0) return false;
    if (!canCopy(table, copied) || !this.#newRows.areLikely(table.name)) return false;
    const { database } = this.#options;
    try {
      const isWritten = await inTransaction(database, BEGIN_WRITING, signal, async (connection) => {
        if (connection.copy === undefined) return false;
        await this.#move(connection, batch);
        await writeCopied(connection.copy, table, copied);
        return true;
      });
      if (isWritten) this.#newRows.learn(table.name, true);
      return isWritten;
    } catch (error) {
      if (!isAboutRow(error instanceof CoxswainError ? error.cause : error)) throw error;
      this.#newRows.learn(table.name, false);
      return false;
    }
  }

  async #applyPacked(batch: Batch & PackedBatch, signal: AbortSignal): Promise<number> {
    // Rows of both forms need one order: all deletes first, and parents before their children.
    const isMixed = batch.packed !== undefined && batch.changes.some(({ type }) => type === 'put');
    const { changes, packed = [] } = isMixed ? { changes: this.#unpack(batch) } : batch;
    const steps = planSteps(this.#tables, changes);
    const { database } = this.#options;
    try {
      // A deferred constraint may still refuse the commit, so nothing is counted before it.
      this.#rejected = await inTransaction(database, BEGIN_WRITING, signal, async (connection) => {
        await this.#move(connection, batch);
        for (const step of steps) await runStep(connection, step);
        await writePacked(connection, this.#tables, packed);
        return this.#rejected === 0 ? 0 : this.#keep(connection, this.#unpack(batch), []);
      });
    } catch (error) {
      if (!isAboutRow(error instanceof CoxswainError ? error.cause : error)) throw error;
      await this.#applyPossible({ ...batch, changes: this.#unpack(batch) }, signal);
    }
    return this.#rejected;
  }

  #unpack({ changes, packed = [] }: Batch & PackedBatch): readonly Change[] {
    const unpacked = packed.flatMap((rows) => {
      const { key = [] } = this.#tables.find(({ name }) => name === rows.table) ?? {};
      return unpackChanges(
        key.map(({ source }) => source),
        rows,
      );
    });
    return [...changes, ...unpacked];
  }

  async #applyPossible(batch: Batch, signal: AbortSignal): Promise<void> {
    const steps = planSteps(this.#tables, batch.changes);
    await inTransaction(this.#options.database, BEGIN_WRITING, signal, async (connection) => {
      await this.#move(connection, batch);
      // Otherwise the last statement would fail, and not the one that is to blame.
      await connection.query('set constraints all immediate');
      const refusals = await runPossible(connection, steps, MOST_REJECTED);
      this.#rejected = await this.#keep(connection, batch.changes, refusals);
    });
  }

  async #move(connection: SqlConnection, { from, progress, to }: Batch): Promise<void> {
    const values = [this.#stream, String(this.#fence), from ?? null, to, progress];
    if ((await connection.query(MOVE, values)).count === 1) return;
    const text = `select fence from ${SCHEMA}.cursor where stream = $1`;
    const [row] = (await connection.query(text, [this.#stream])).rows;
    if (row !== undefined && Number(row[0]) !== this.#fence) {
      throw await this.#fenced(connection, this.#stream, this.#fence);
    }
    // An earlier batch was committed, but the answer was lost.
    const message = `${this.#options.database.label}: the cursor of ${this.#stream} has moved`;
    throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  /** Forgets rejected rows that were written since, and keeps the new ones. */
  async #keep(
    connection: SqlConnection,
    changes: readonly Change[],
    refusals: readonly Refusal[],
  ): Promise<number> {
    if (this.#rejected === 0 && refusals.length === 0) return 0;
    for (const table of this.#tables) {
      const own = changes.filter((change) => change.table === table.name);
      const isTruncated = own.some(({ type }) => type === 'truncate');
      const keys = own.flatMap((change) => ('key' in change ? [keyText(table, change.key)] : []));
      const text = `delete from ${SCHEMA}.rejected
        where stream = $1 and tab = $2 and ($3::text::boolean or key = any ($4::text[]))`;
      await connection.query(text, [this.#stream, table.name, String(isTruncated), keys]);
    }
    for (const { code, message, row, table } of refusals) {
      await connection.query(REJECT, [
        this.#stream,
        table.name,
        keyText(table, row),
        code,
        message,
      ]);
    }
    const text = `select count(*), count(*) filter (where code <> '23503')
      from ${SCHEMA}.rejected where stream = $1`;
    const [count, serious] = (await connection.query(text, [this.#stream])).rows[0] ?? [];
    if (Number(serious) <= MOST_REJECTED) return Number(count);
    const message = `${this.#options.database.label} has refused more than ${MOST_REJECTED} rows`;
    throw new CoxswainError('ERR_DATABASE', message);
  }

  readKeys({ after, limit, table }: PageQuery, signal: AbortSignal): Promise<readonly Row[]> {
    const target = this.#tables.find(({ name }) => name === table);
    if (target === undefined) return Promise.resolve([]);
    const { key, sql } = target;
    // Without the t, `order by` would mean the column of the result, and sort numbers as texts.
    const names = list(key, ({ name }) => `t.${quoteName(name)}`);
    const bounds = list(key, ({ type }, at) => `$${at + 1}::text::${type}`);
    const start = after === undefined ? '' : `where (${names}) > (${bounds})`;
    const text = `select ${list(key, ({ name }) => `t.${quoteName(name)}::text`)}
      from ${sql} t ${start} order by ${names} limit ${limit}`;
    const values = after === undefined ? [] : key.map(({ source }) => after[source] ?? null);
    return inTransaction(this.#options.database, BEGIN_READING, signal, async (connection) => {
      const { rows } = await connection.query(text, values);
      return rows.map((row) => keyRow(target, row));
    });
  }

  readRejected(stream: string, signal: AbortSignal): Promise<readonly RejectedRow[]> {
    const text = `select tab, key, code, message, extract(epoch from since) * 1000
      from ${SCHEMA}.rejected where stream = $1 order by since, tab, key`;
    return inTransaction(this.#options.database, BEGIN_READING, signal, async (connection) => {
      if (!(await this.#isInstalled(connection))) return [];
      const { rows } = await connection.query(text, [stream]);
      return rejectedRows(this.#tables, rows);
    });
  }

  /** The statements that prepare this database. */
  ddl(): Promise<string> {
    return Promise.resolve(`${TABLES.join(';\n')};\n`);
  }

  forget(stream: string, signal: AbortSignal): Promise<string | undefined> {
    return inTransaction(this.#options.database, BEGIN_WRITING, signal, async (connection) => {
      if (!(await this.#isInstalled(connection))) return undefined;
      await connection.query(`delete from ${SCHEMA}.rejected where stream = $1`, [stream]);
      const text = `delete from ${SCHEMA}.cursor where stream = $1 returning cursor`;
      const { rows } = await connection.query(text, [stream]);
      const rest = await connection.query(`select from ${SCHEMA}.cursor limit 1`);
      if (rest.count === 0) {
        const rows = `drop function if exists ${SCHEMA}.try_rows`;
        await connection.query(`drop table ${SCHEMA}.cursor, ${SCHEMA}.rejected; ${rows}`);
      }
      return rows[0]?.[0] ?? undefined;
    });
  }
}
