// Trigger-based change data capture for MariaDB and MySQL. Triggers record the key of each changed
// row, and this source reads the current rows with these keys.
//
// The change records are a queue: those that were read are deleted once the sink has the rows.
// Remembering the last id instead would skip transactions, because they do not commit in the order
// of their ids.

import { randomBytes } from 'node:crypto';
import type {
  BlindSpot,
  Change,
  ChangedRows,
  ChangeSource,
  Clock,
  DescribeOptions,
  Logger,
  OpenedSource,
  RejectedRow,
  SourceDescription,
  SuspendedTable,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { Backlog, NEWEST_RECORDS } from '../shared/backlog.ts';
import { MAX_BATCH_BYTES, MAX_BATCH_RECORDS } from '../shared/batch-limits.ts';
import { bytesOf, PageSize } from '../shared/page-size.ts';
import { openCursor, storedCursor } from '../shared/source-cursor.ts';
import {
  type ChangeLoss,
  changesLost,
  migratedSource,
  missedChanges,
  otherHistory,
  readOnlySource,
} from '../shared/source-errors.ts';
import type { SqlConnection, SqlDatabase, SqlResult } from '../shared/sql-database.ts';
import { type DescribedTables, describeEach } from '../shared/suspended-tables.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { withConnection } from '../shared/transaction.ts';
import type { UnreadableRows } from '../shared/unreadable-rows.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { quoteMysqlText } from './mysql-catalog.ts';
import {
  ADOPTED,
  adoptReaders,
  createTables,
  hasTable,
  MysqlInstaller,
  removeReader,
} from './mysql-installer.ts';
import {
  isIntact,
  type MysqlLayouts,
  mayLackRows,
  readDefinitions,
  readState,
} from './mysql-layouts.ts';
import { readRecorded } from './mysql-row-reader.ts';
import { avoidGapLocks, isReplica, readAccount, readServer, seesStorage } from './mysql-server.ts';
import { type MysqlTable, readMysqlTable } from './mysql-source-table.ts';
import { LOCK_WAIT_TIMEOUT, objectToHiddenLocks } from './mysql-table-lock.ts';
import { MysqlTableReader } from './mysql-table-reader.ts';
import {
  deletionOfRecords,
  GAP,
  MYSQL_TABLES,
  type MysqlTrigger,
  planTriggers,
} from './mysql-triggers.ts';
import { OtherReaders } from './other-readers.ts';
import { STOP_WRITERS_OTHERWISE, writeOwnTables, writeSource } from './write-source.ts';

export interface MysqlCursor extends MysqlLayouts {
  readonly mysqlReader: string;
  /** How many batches this reader has deleted when the sink has everything up to here. */
  readonly done: number;
  /** The id of the last change record of that batch. 0.8.0 stored neither this nor `schema`. */
  readonly last?: string | undefined;
  /** The name of the database. */
  readonly schema?: string | undefined;
  readonly unreadable?: readonly RejectedRow[] | undefined;
}

interface MysqlBatch extends Pick<ChangedRows, 'changes' | 'isComplete'> {
  /** The change records: id, table, key and age. */
  readonly rows: SqlResult['rows'];
}

interface MysqlPage extends MysqlBatch {
  /** True if further records follow, and no table is locked. */
  readonly hasMore: boolean;
}

export interface MysqlSourceOptions {
  readonly database: SqlDatabase;
  readonly tables: readonly TableMapping[];
  readonly clock: Clock;
  readonly logger: Logger;
}

export class MysqlSource extends MysqlTableReader implements ChangeSource {
  readonly #options: MysqlSourceOptions;
  readonly #installer: MysqlInstaller;
  readonly #others: OtherReaders;
  readonly #backlog = new Backlog();
  readonly #size = new PageSize();
  #triggers: readonly MysqlTrigger[] = [];
  /** The tables whose triggers were refused. They are tried again after the next `describe`. */
  #uncaptured: readonly SuspendedTable[] = [];
  /** The result of `readDefinitions` before the tables were last found unchanged. */
  #definitions: string | undefined;
  #cursor: MysqlCursor | undefined;
  /** The reader that was last opened. The next new one replaces it, because its cursor is gone. */
  #lastReader: string | undefined;
  /** The records of the last batch, and its number. The sink has their rows at the next call. */
  #delivered: { readonly ids: readonly string[]; readonly done: number } | undefined;

  constructor(options: MysqlSourceOptions, unreadable?: UnreadableRows) {
    super(options, unreadable);
    this.#options = options;
    this.#installer = new MysqlInstaller(options);
    this.#others = new OtherReaders(options);
  }

  describe(signal: AbortSignal, options: DescribeOptions = {}): Promise<SourceDescription> {
    const { database } = this.#options;
    return withConnection(database, signal, async (connection) => {
      const objections = [
        ...(await this.#checkServer(connection)),
        ...(await objectToHiddenLocks(connection, database.label)),
      ];
      this.#uncaptured = [];
      const { suspended, tables } = await this.#readTables(connection, options);
      this.tables = tables;
      this.#definitions = undefined;
      const shapes = tables.map(({ shape }) => shape);
      const blindSpots = await this.#findBlindSpots(connection);
      return { database: database.label, tables: shapes, suspended, objections, blindSpots };
    });
  }

  async #findBlindSpots(connection: SqlConnection): Promise<readonly BlindSpot[]> {
    const spots = this.tables.flatMap(({ blindSpot: reason, shape }) =>
      reason === undefined ? [] : [{ table: shape.name, reason }],
    );
    if (await seesStorage(connection)) return spots;
    const fact = 'this account cannot see a truncate, whose rows stay in the target until a sweep';
    const grant = `grant process on *.* to ${await readAccount(connection)}`;
    const spot = { reason: `${this.#options.database.label}: ${fact}: ${grant}` };
    return [
      ...spots,
      ...this.tables.map(
        ({ shape }): BlindSpot => ({ table: shape.name, ...spot, acceptedBy: 'sweepMs' }),
      ),
    ];
  }

  /** Returns the objection to a replica that takes writes. */
  async #checkServer(connection: SqlConnection): Promise<readonly string[]> {
    const server = await readServer(connection);
    const { label } = this.#options.database;
    const isFed = await isReplica(connection, server);
    if (isFed === undefined && server.isReadOnly) {
      const doubt = 'without the privilege `replication client`, it cannot be told from a replica';
      throw readOnlySource(
        `${label}: this server is read-only, and ${doubt}`,
        STOP_WRITERS_OTHERWISE,
      );
    }
    if (isFed !== true) return [];
    const effect = 'runs no triggers for the rows that it receives';
    const fact = `${label}: this server is a replica, and ${effect}`;
    const remedy = 'connect to the primary, or run `reset replica all` if it has been promoted';
    if (server.isReadOnly) throw readOnlySource(fact, remedy);
    return [`${fact}; ${remedy}`];
  }

  #readTables(
    connection: SqlConnection,
    options: DescribeOptions,
  ): Promise<DescribedTables<MysqlTable>> {
    const { label } = this.#options.database;
    return describeEach(this.#mappings(), options, (each) =>
      readMysqlTable(connection, label, each),
    );
  }

  #mappings(): readonly TableMapping[] {
    const uncaptured = new Set(this.#uncaptured.map(({ table }) => table));
    return this.#options.tables.filter(({ name }) => !uncaptured.has(name));
  }

  async open(
    cursor: string | undefined,
    stream: string,
    signal: AbortSignal,
    options: DescribeOptions = {},
  ): Promise<OpenedSource> {
    const { database } = this.#options;
    const known = storedCursor(database, cursor, readTriggerCursor);
    const reader = known?.mysqlReader ?? randomBytes(8).toString('hex');
    const done = await writeSource(database, signal, async (connection) => {
      if (known !== undefined) return writeOwnTables(database, resume(connection, known));
      await createTables(connection);
      await adoptReaders(connection);
      const text = 'insert into coxswain_reader (id, stream) values (?, ?)';
      await connection.query(text, [reader, stream]);
      return 0;
    });
    // No stream will read what the triggers of that reader record. If this fails, it is reported as
    // idle.
    const abandon = (id = reader) =>
      writeSource(database, signal, (each) => removeReader(each, id)).catch(() => undefined);
    // The target no longer has the cursor of this process's earlier reader, and nobody else does.
    if (known === undefined && this.#lastReader !== undefined) await abandon(this.#lastReader);
    this.#lastReader = reader;
    if (typeof done !== 'number') throw changesLost(database, done);
    try {
      const { incomplete, ...installed } = await this.#install(reader, known, options, signal);
      const { layouts } = installed;
      this.#cursor = { mysqlReader: reader, done, ...installed };
      this.#delivered = undefined;
      this.#size.reset();
      const complete = Object.keys(layouts).filter((name) => !incomplete.includes(name));
      this.unreadable.restore(known?.unreadable, complete);
      return { cursor: this.#write(this.#cursor), incomplete, uncaptured: this.#uncaptured };
    } catch (error) {
      if (known === undefined) await abandon();
      throw error;
    }
  }

  #write(cursor: MysqlCursor): string {
    const { traits } = openCursor(this.#cursor);
    return JSON.stringify({ ...cursor, traits, unreadable: this.unreadable.stored });
  }

  /** With `isPartial`, it leaves out the tables whose triggers the role may not create. */
  async #install(
    reader: string,
    known: MysqlCursor | undefined,
    { isPartial = false }: DescribeOptions,
    signal: AbortSignal,
  ): Promise<MysqlLayouts & Pick<MysqlCursor, 'schema'> & Pick<OpenedSource, 'incomplete'>> {
    const { database } = this.#options;
    const read = () =>
      withConnection(database, signal, (each) => readState(each, this.tables, reader));
    let before = await read();
    const intact = this.tables.filter(({ shape }) => known && isIntact(shape.name, known, before));
    const { account, schema } = before.server;
    await this.#installer.dropHarmful(this.tables, before.installed, signal);
    for (;;) {
      this.#triggers = planTriggers(this.tables, { reader, schema, definer: account });
      const refused = await this.#installer.install(
        this.#triggers,
        before.installed,
        intact,
        signal,
      );
      if (refused === undefined) break;
      const lacking = refused.trigger.captured.filter((table) => !intact.includes(table));
      if (!isPartial || lacking.length === this.tables.length) throw refused.error;
      const reason = refused.error.message;
      this.#uncaptured = this.#uncaptured.concat(
        lacking.map(({ shape }) => ({ table: shape.name, reason })),
      );
      this.tables = this.tables.filter((table) => !lacking.includes(table));
      before = await read();
    }
    const tables = this.tables;
    const { layouts, traits } = await read();
    const incomplete = tables.filter(
      (table) => !known || !intact.includes(table) || mayLackRows(table, known),
    );
    return { layouts, traits, schema, incomplete: incomplete.map(({ shape }) => shape.name) };
  }

  async read(signal: AbortSignal): Promise<ChangedRows> {
    const { database } = this.#options;
    return withConnection(database, signal, async (connection) => {
      const cursor = await this.#deleteDelivered(connection);
      // All queries see the same state, so a transaction arrives whole if it fits into a batch.
      await connection.query('set transaction isolation level repeatable read');
      await connection.query('start transaction read only');
      const { changes, isComplete, rows } = await this.#readBatch(connection);
      await connection.query('commit');
      // A table with a gap loses its layout, in the cursor as well: the next check finds that.
      const gaps = keysOf(rows, GAP).flatMap((tables): readonly string[] => JSON.parse(tables));
      const layouts = Object.entries(cursor.layouts).filter(([table]) => !gaps.includes(table));
      this.#cursor = { ...cursor, layouts: Object.fromEntries(layouts) };
      // A batch without changes is not always stored by the sink, and so is not counted.
      const done = cursor.done + (changes.length > 0 ? 1 : 0);
      if (rows.length > 0) this.#delivered = { ids: rows.map(([id]) => String(id)), done };
      return {
        changes,
        to: this.#write({ ...this.#cursor, done, last: rows.at(-1)?.[0] ?? undefined }),
        isComplete: isComplete && gaps.length === 0,
        ageMs: Number(rows[0]?.[3] ?? 0),
      };
    });
  }

  /** The first pages after a start are short, and must not divide a transaction. */
  async #readBatch(connection: SqlConnection): Promise<MysqlBatch> {
    let changes: readonly Change[] = [];
    let rows: SqlResult['rows'] = [];
    for (;;) {
      const page = await this.#readRecords(connection, rows.at(-1)?.[0] ?? '0', []);
      const settled = this.unreadable.settle(page.changes);
      if (settled.length > 0) this.#size.learn(settled);
      else this.#size.learnBytes(page.rows.length, 0);
      changes = changes.concat(settled);
      rows = rows.concat(page.rows);
      if (!page.hasMore || rows.length >= MAX_BATCH_RECORDS || bytesOf(changes) >= MAX_BATCH_BYTES)
        return { changes, rows, isComplete: page.isComplete };
    }
  }

  /** The records of a table that a migration has locked stay in the queue, and others pass them. */
  async #readRecords(
    connection: SqlConnection,
    afterId: string,
    locked: readonly MysqlTable[],
  ): Promise<MysqlPage> {
    const limit = this.#size.rows;
    const skipped = locked.map(({ shape }) => `and tab <> ${quoteMysqlText(shape.name)}`);
    const select = `select cast(id as char), tab, row_key,
        cast(timestampdiff(microsecond, at, now(6)) / 1000 as char) from coxswain_change
      where reader = '${openCursor(this.#cursor).mysqlReader}' and id > ${afterId}
        ${skipped.join(' ')} order by id`;
    const recorded = (await connection.query(`${select} limit ${limit + 1}`)).rows;
    const rows = recorded.slice(0, limit);
    const newest = this.#backlog.isLongAfter(recorded.length <= limit)
      ? (await connection.query(`${select} desc limit ${NEWEST_RECORDS}`)).rows
      : [];
    const busy = new Set(rows.map(([, tab]) => tab));
    const all = [...rows, ...this.#backlog.overtaking(newest, busy)];
    const parts: (readonly Change[])[] = [];
    for (const table of this.tables) {
      const reading = { connection, table, unreadable: this.unreadable };
      try {
        parts.push(await readRecorded(reading, keysOf(all, table.shape.name)));
      } catch (error) {
        if (errorNumberOf(error) !== LOCK_WAIT_TIMEOUT) throw error;
        return this.#readRecords(connection, afterId, [...locked, table]);
      }
    }
    const isComplete = recorded.length <= limit && locked.length === 0;
    const hasMore = recorded.length > limit && locked.length === 0;
    return { changes: parts.flat(), rows, isComplete, hasMore };
  }

  async #deleteDelivered(connection: SqlConnection): Promise<MysqlCursor> {
    const cursor = openCursor(this.#cursor);
    // A server that was restored between two polls has broken no connection that was in use.
    const stored = await readDone(connection, cursor.mysqlReader);
    if (stored !== cursor.done) throw this.#stale('the database is not as this reader has left it');
    if (this.#delivered === undefined) return cursor;
    const { done, ids } = this.#delivered;
    await writeOwnTables(
      this.#options.database,
      deleteRecords(connection, cursor.mysqlReader, ids, done),
    );
    this.#delivered = undefined;
    this.#cursor = { ...cursor, done };
    return this.#cursor;
  }

  checkLayout(signal: AbortSignal): Promise<void> {
    return withConnection(this.#options.database, signal, (each) => this.#checkLayout(each));
  }

  async #checkLayout(connection: SqlConnection): Promise<void> {
    const known = openCursor(this.#cursor);
    const definitions = await readDefinitions(connection, this.tables);
    // Any statement may have corrected a table that is suspended.
    const isWhole = this.tables.length === this.#mappings().length;
    const { tables } =
      isWhole && definitions === this.#definitions
        ? { tables: this.tables }
        : await this.#readTables(connection, { isPartial: true });
    const now = await readState(connection, tables, known.mysqlReader);
    const names = [...this.tables, ...tables].map(({ shape }) => shape.name);
    const altered = names.find(
      (name) => !Object.hasOwn(now.layouts, name) || !isIntact(name, known, now),
    );
    if (altered !== undefined) {
      throw migratedSource(
        this.#options.database,
        `table ${altered} or its triggers have been altered`,
      );
    }
    this.#definitions = definitions;
    this.#cursor = { ...openCursor(this.#cursor), traits: now.traits };
  }

  async release(cursor: string, signal: AbortSignal): Promise<string> {
    const { database } = this.#options;
    const { mysqlReader } = openCursor(this.#cursor);
    await writeSource(database, signal, async (connection) => {
      await this.#deleteDelivered(connection);
      await this.#checkLayout(connection);
      const [objection] = await this.#checkServer(connection);
      if (objection !== undefined) throw new CoxswainError('ERR_SCHEMA', objection);
      await writeOwnTables(database, markSeen(connection, mysqlReader));
    });
    await this.#others.tidy(mysqlReader, signal);
    return this.#write(readTriggerCursor(cursor) ?? openCursor(this.#cursor));
  }

  /** Notes that this stream has taken the place of the streams that have stored these cursors. */
  replace(cursors: readonly string[], signal: AbortSignal): Promise<void> {
    const readers = cursors.flatMap((cursor) => readTriggerCursor(cursor)?.mysqlReader ?? []);
    return this.#others.replace(openCursor(this.#cursor).mysqlReader, readers, signal);
  }

  /** Returns an error that makes the stream reopen. `open` then decides what has to be copied. */
  #stale(reason: string): CoxswainError {
    const message = `${this.#options.database.label}: ${reason}`;
    return new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    const reader = (cursor === undefined ? this.#cursor : readTriggerCursor(cursor))?.mysqlReader;
    return this.#installer.removeReaders(reader === undefined ? [] : [reader], signal);
  }

  /** Each reader has triggers of its own, so they are known once the stream is open. */
  async ddl(): Promise<string> {
    openCursor(this.#cursor);
    const statements = [...MYSQL_TABLES, ...this.#triggers.map(({ statement }) => statement)];
    return `delimiter //\n${statements.join('//\n')}//\ndelimiter ;\n`;
  }
}

function keysOf(records: SqlResult['rows'], table: string): readonly string[] {
  return records.filter(([, tab]) => tab === table).map(([, , key]) => String(key));
}

/** The id of the reader is written into statements, so it must be one that `open` has made. */
export function readTriggerCursor(text: string): MysqlCursor | undefined {
  const cursor: Partial<MysqlCursor> = JSON.parse(text);
  return /^[\da-f]{16}$/.test(cursor.mysqlReader ?? '') ? (cursor as MysqlCursor) : undefined;
}

/** Returns the number of deleted batches, or the reason if changes have been lost. */
async function resume(connection: SqlConnection, known: MysqlCursor): Promise<number | ChangeLoss> {
  const { last, mysqlReader } = known;
  const schema = (await connection.query('select database()')).rows[0]?.[0];
  if (schema !== (known.schema ?? schema)) return otherHistory('this is another database');
  const hasRecords = await hasTable(connection, 'coxswain_change');
  // The sink may have stored a batch whose records are still here. They are read again. They are
  // looked for before the count is read, because an earlier leader may be deleting them.
  const text = 'select 1 from coxswain_change where id = ?';
  const isPending =
    last === undefined || (hasRecords && (await connection.query(text, [last])).count > 0);
  const hasReaders = await hasTable(connection, 'coxswain_reader');
  const done = hasReaders ? await readDone(connection, mysqlReader) : undefined;
  if (done === undefined || done === ADOPTED) {
    return otherHistory('this is another database, or it was restored, or its reader was removed');
  }
  if (done >= 0 && done < known.done - (isPending ? 1 : 0)) {
    return otherHistory('the database was restored to an older state');
  }
  if (done < 0 || !hasRecords) {
    return missedChanges('the table of change records was dropped, or its records were discarded');
  }
  if (done > known.done) return missedChanges('the target was restored to an older state');
  await markSeen(connection, mysqlReader);
  return done;
}

async function markSeen(connection: SqlConnection, reader: string): Promise<void> {
  await connection.query('update coxswain_reader set seen_at = now() where id = ?', [reader]);
}

/** Deletes the change records of a batch, and counts that batch as the number `done`. */
async function deleteRecords(
  connection: SqlConnection,
  reader: string,
  ids: readonly string[],
  done: number,
): Promise<void> {
  await avoidGapLocks(connection);
  await connection.query('start transaction read write');
  await connection.query(deletionOfRecords(ids));
  // A leader that was replaced may come late.
  await connection.query(`update coxswain_reader set done = greatest(done, ${done}),
    seen_at = now() where id = '${reader}' and done >= 0`);
  await connection.query('commit');
}

/** How many batches a reader has deleted; undefined if there is no such reader. */
async function readDone(connection: SqlConnection, reader: string): Promise<number | undefined> {
  const text = `select cast(done as char) from coxswain_reader where id = '${reader}'`;
  const { rows } = await connection.query(text);
  return rows[0] && Number(rows[0][0]);
}
