// Trigger-based change data capture for SQLite. Triggers record the key of each changed row, and
// this source reads the current rows with these keys.
//
// SQLite has one writer at a time, so change records are committed in the order of their ids, and
// the cursor is the last id that was read.

import { randomBytes } from 'node:crypto';
import type {
  Change,
  ChangedRows,
  ChangeSource,
  Clock,
  DescribeOptions,
  Logger,
  OpenedSource,
  PageQuery,
  RejectedRow,
  Row,
  RowKey,
  SourceDescription,
  SuspendedTable,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { guardLogger } from '../../host/index.ts';
import { Backlog, NEWEST_RECORDS } from '../shared/backlog.ts';
import { MAX_BATCH_RECORDS } from '../shared/batch-limits.ts';
import { IdleReaders } from '../shared/idle-readers.ts';
import { PageSize } from '../shared/page-size.ts';
import { keysIn } from '../shared/row-name.ts';
import { openCursor, storedCursor } from '../shared/source-cursor.ts';
import {
  type ChangeLoss,
  changesLost,
  migratedSource,
  missedChanges,
  otherHistory,
} from '../shared/source-errors.ts';
import { type DescribedTables, suspend } from '../shared/suspended-tables.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { hasLostTrait, mappingTrait, type TableTraits, traitsOf } from '../shared/table-traits.ts';
import { UnreadableRows } from '../shared/unreadable-rows.ts';
import type { SqliteConnection, SqliteDatabase } from './from-sqlite.ts';
import { inSqlite, writeSqliteSource } from './sqlite-error.ts';
import { readLastKey } from './sqlite-keys.ts';
import { dropUnused, hasReaders, READERS, sqliteReaders } from './sqlite-readers.ts';
import {
  readByKey,
  readRecorded,
  readSourceTable,
  readSqlitePage,
  type SqliteSourceTable,
} from './sqlite-rows.ts';
import {
  CHANGE,
  checkTriggers,
  READER,
  readCapture,
  readTriggers,
  SOURCE_TABLES,
  sqliteTriggers,
} from './sqlite-triggers.ts';

interface SqliteCursor {
  readonly sqliteReader: string;
  /** The id of the last change record that was read. Stored cursors have this field name. */
  readonly note: number;
  /**
   * The last record that existed then, and its time. The rows may be as new as this record. A
   * database that was restored to an older state does not have it, or has another one with this
   * number.
   */
  readonly newest: number;
  readonly at: number;
  /** For each table, since when its changes have been captured, and with which columns. */
  readonly captures: Readonly<Record<string, string>>;
  readonly traits?: TableTraits | undefined;
  readonly unreadable?: readonly RejectedRow[] | undefined;
}

export interface SqliteSourceOptions {
  readonly database: SqliteDatabase;
  readonly tables: readonly TableMapping[];
  /** Whether missing triggers are created. */
  readonly install: boolean;
  readonly clock: Clock;
  readonly logger?: Logger | undefined;
  /** Whether the sink is SQLite as well, and understands the exact form of values. */
  readonly isExact: boolean;
}

const PRUNED_AT_ONCE = 10_000;
/** A reader that is silent for so long, in days, must copy again. */
const SILENT_DAYS = 7;

const NEWEST = `select id as c0, at as c1 from ${CHANGE} order by id desc limit 1`;
const OTHER_READERS = `${READERS} where id <> ?`;

export class SqliteSource implements ChangeSource {
  readonly #options: SqliteSourceOptions;
  #tables: readonly SqliteSourceTable[] = [];
  #cursor: SqliteCursor | undefined;
  /** SQLite's own number for the state of all tables and triggers. */
  #schemaVersion: unknown;

  readonly #idleReaders: IdleReaders;
  readonly #unreadable: UnreadableRows;
  readonly #backlog = new Backlog();
  /** The reader that was last opened. The next new one replaces it, because its cursor is gone. */
  #lastReader: string | undefined;

  constructor(options: SqliteSourceOptions) {
    const { clock, database, logger } = options;
    this.#options = options;
    this.#idleReaders = new IdleReaders(database.label, clock, guardLogger(logger));
    this.#unreadable = new UnreadableRows(database.label, clock);
  }

  get refused(): readonly RejectedRow[] {
    return this.#unreadable.all;
  }

  async describe(signal: AbortSignal, options: DescribeOptions = {}): Promise<SourceDescription> {
    const { suspended, tables } = await this.#run('read', signal, (connection) =>
      this.#readTables(connection, options),
    );
    this.#tables = tables;
    const { label } = this.#options.database;
    return { database: label, tables: tables.map(({ shape }) => shape), suspended };
  }

  #run<T>(
    mode: 'read' | 'write',
    signal: AbortSignal,
    work: (connection: SqliteConnection) => T,
  ): Promise<T> {
    const { clock, database } = this.#options;
    if (mode === 'write') return writeSqliteSource(database, { clock, signal }, work);
    return inSqlite(database, mode, { clock, signal }, work);
  }

  #readTables(
    connection: SqliteConnection,
    options: DescribeOptions,
  ): DescribedTables<SqliteSourceTable> {
    const { database, install, isExact } = this.#options;
    const tables: SqliteSourceTable[] = [];
    const suspended: SuspendedTable[] = [];
    for (const mapping of this.#options.tables) {
      try {
        const table = readSourceTable(connection, database.label, mapping, isExact);
        // Without `isPartial`, `open` refuses it, so that `ddl` works before.
        if (options.isPartial && !install) this.#captureOf(connection, table);
        tables.push(table);
      } catch (error) {
        suspended.push(suspend(mapping.name, error, options));
      }
    }
    return { tables, suspended };
  }

  guessFullName(table: string): Promise<string> {
    return Promise.resolve(`${this.#options.database.label}.${table}`);
  }

  async open(
    cursor: string | undefined,
    stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    const known = storedCursor(this.#options.database, cursor, readCursor);
    const opened = await this.#run('write', signal, (connection) => {
      this.#lastReader = known?.sqliteReader ?? this.#lastReader;
      const loss = known && findLoss(connection, known);
      if (loss !== undefined) return loss;
      const captures = this.#install(connection);
      const names = JSON.stringify(this.#tables.map(({ name }) => name));
      if (known !== undefined) this.#resume(connection, known, names);
      return { ...(known ?? this.#begin(connection, stream, names)), captures };
    });
    if ('reason' in opened) throw changesLost(this.#options.database, opened);
    this.#lastReader = opened.sqliteReader;
    const traits = Object.fromEntries(
      this.#tables.map(({ mapping }) => [mapping.name, [mappingTrait(mapping)]]),
    );
    this.#cursor = { ...opened, traits };
    // The tables may have been altered since they were described: the first read looks.
    this.#schemaVersion = undefined;
    const incomplete = Object.keys(opened.captures).filter(
      (name) =>
        known?.captures[name] !== opened.captures[name] ||
        hasLostTrait(traitsOf(known?.traits, name), traitsOf(traits, name)),
    );
    const complete = Object.keys(opened.captures).filter((name) => !incomplete.includes(name));
    this.#unreadable.restore(known?.unreadable, complete);
    return { cursor: this.#write(this.#cursor), incomplete };
  }

  #write(cursor: SqliteCursor): string {
    return JSON.stringify({ ...cursor, unreadable: this.#unreadable.stored });
  }

  /** Creates what is missing. Returns since when the changes of each table have been captured. */
  #install(connection: SqliteConnection): Readonly<Record<string, string>> {
    if (this.#options.install) {
      for (const statement of this.#preparation(connection)) {
        connection.execute(statement);
      }
      for (const { catalog } of this.#tables) checkTriggers(connection, catalog);
    }
    return Object.fromEntries(
      this.#tables.map((table) => [table.shape.name, this.#captureOf(connection, table)]),
    );
  }

  #captureOf(connection: SqliteConnection, table: SqliteSourceTable): string {
    const capture = readCapture(connection, table.catalog);
    if (capture !== undefined) return `${capture.id}/${table.layout}`;
    const message = `${this.#options.database.label}: changes of ${table.name} are not captured`;
    throw new CoxswainError('ERR_SCHEMA', `${message}; run the statements of ddl().source`);
  }

  /** The statements that create what is missing. An upgrade keeps the id, and so costs no copy. */
  #preparation(connection: SqliteConnection): readonly string[] {
    const statements = [...SOURCE_TABLES];
    const columns = connection.select('select name as c0 from pragma_table_info(?)', [CHANGE]);
    const present = Math.max(1, columns.length - 3);
    const most = Math.max(...this.#tables.map(({ key }) => key.length));
    for (let at = present; at < most; at++) {
      statements.push(`alter table ${CHANGE} add column k${at}`);
    }
    for (const table of this.#tables) {
      const capture = readCapture(connection, table.catalog);
      if (capture !== undefined && !capture.isLegacy) continue;
      for (const name of readTriggers(connection, table.name)) {
        statements.push(`drop trigger ${name}`);
      }
      const triggers = sqliteTriggers(table.catalog, capture?.id ?? randomBytes(4).toString('hex'));
      statements.push(...triggers.map(({ statement }) => statement));
    }
    return statements;
  }

  #begin(
    connection: SqliteConnection,
    stream: string,
    names: string,
  ): Omit<SqliteCursor, 'captures'> {
    const sqliteReader = randomBytes(8).toString('hex');
    connection.run(`delete from ${READER} where id = ?`, [this.#lastReader ?? null]);
    // A cursor is always at a record, which is kept for as long as the cursor may be used.
    connection.run(`insert into ${CHANGE} (tab) values ('')`, []);
    const newest = this.#readNewest(connection);
    const text = `insert into ${READER} (id, stream, tables, released) values (?, ?, ?, ?)`;
    connection.run(text, [sqliteReader, stream, names, newest.newest]);
    return { sqliteReader, note: newest.newest, ...newest };
  }

  #readNewest(connection: SqliteConnection): Pick<SqliteCursor, 'newest' | 'at'> {
    const [id, at] = connection.select(NEWEST)[0] ?? [];
    return { newest: Number(id), at: Number(at) };
  }

  #resume(connection: SqliteConnection, { sqliteReader }: SqliteCursor, names: string): void {
    const reader = `select tables as c0 from ${READER} where id = ?`;
    const [listed] = connection.select(reader, [sqliteReader]);
    const update = `update ${READER} set tables = ?, seen_at = julianday('now') where id = ?`;
    connection.run(update, [names, sqliteReader]);
    if (this.#options.install) dropUnused(connection, JSON.parse(String(listed?.[0])));
  }

  async read(signal: AbortSignal): Promise<ChangedRows> {
    const { cursor, version, ...read } = await this.#run('read', signal, (each) =>
      this.#read(each),
    );
    this.#cursor = cursor;
    this.#schemaVersion = version;
    return { ...read, to: this.#write(cursor) };
  }

  #read(connection: SqliteConnection): Omit<ChangedRows, 'to'> & {
    readonly cursor: SqliteCursor;
    readonly version: unknown;
  } {
    const cursor = openCursor(this.#cursor);
    const version = this.#checkSchema(connection);
    if (!hasRecords(connection, cursor)) {
      const { label } = this.#options.database;
      const message = `${label}: the database is not as this reader has left it`;
      throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
    }
    const newest = this.#readNewest(connection);
    const text = `select id as c0, tab as c1, (julianday('now') - at) * 86400000 as c2
      from ${CHANGE} where id > ? order by id limit ${MAX_BATCH_RECORDS}`;
    const records = connection.select(text, [BigInt(cursor.note)]);
    const first = records.find(([, tab]) => this.#tables.some(({ name }) => name === tab));
    const changes: Change[] = [];
    const size = new PageSize();
    let note = cursor.note;
    for (let done = 0; done < records.length;) {
      const part = records.slice(done, done + size.rows);
      const until = Number(part.at(-1)?.[0]);
      const before = changes.length;
      for (const table of this.#tables) {
        if (!part.some(([, tab]) => tab === table.name)) continue;
        for (const change of this.#readRecorded(connection, table, note, until))
          changes.push(change);
      }
      note = until;
      done += part.length;
      size.learn(changes.slice(before));
      if (size.rows < part.length) break;
    }
    if (this.#backlog.isLongAfter(note === newest.newest)) {
      changes.push(...this.#readOvertaking(connection, new Set(records.map(([, tab]) => tab))));
    }
    return {
      changes,
      version,
      cursor: { ...cursor, ...newest, note },
      isComplete: note === newest.newest,
      ageMs: Math.max(0, Number(first?.[2] ?? 0)),
    };
  }

  #readRecorded(
    connection: SqliteConnection,
    table: SqliteSourceTable,
    from: number,
    until: number,
  ): readonly Change[] {
    return this.#unreadable.settle(readRecorded(connection, table, from, until, this.#unreadable));
  }

  #readOvertaking(connection: SqliteConnection, busy: ReadonlySet<unknown>): readonly Change[] {
    const text = `select id as c0, tab as c1 from ${CHANGE} order by id desc limit ?`;
    const newest = connection.select(text, [BigInt(NEWEST_RECORDS)]);
    const records = this.#backlog.overtaking(newest, busy);
    return this.#tables.flatMap((table) => {
      const ids = records.filter(([, tab]) => tab === table.name).map(([id]) => Number(id));
      if (ids.length === 0) return [];
      return this.#readRecorded(connection, table, Math.min(...ids) - 1, Math.max(...ids));
    });
  }

  /** Rejects if a table has been altered, or created again without its triggers. */
  #checkSchema(connection: SqliteConnection): unknown {
    const version = connection.select('pragma schema_version')[0]?.[0];
    if (version === this.#schemaVersion) return version;
    const { captures } = openCursor(this.#cursor);
    const { tables } = this.#readTables(connection, { isPartial: true });
    const isSame = tables.every((table) => {
      const capture = readCapture(connection, table.catalog);
      return captures[table.shape.name] === `${capture?.id}/${table.layout}`;
    });
    if (isSame && tables.length === Object.keys(captures).length) return version;
    throw migratedSource(this.#options.database, 'a table or its triggers have been altered');
  }

  async checkLayout(signal: AbortSignal): Promise<void> {
    this.#schemaVersion = await this.#run('read', signal, (each) => this.#checkSchema(each));
  }

  async readPage(query: PageQuery, signal: AbortSignal): Promise<readonly Change[]> {
    const table = this.#tables.find(({ shape }) => shape.name === query.table);
    if (table === undefined) return [];
    return this.#unreadable.readPage(() =>
      this.#run('read', signal, (connection) => {
        // Otherwise a column that is gone would make every row look unreadable.
        if (this.#cursor !== undefined) this.#checkSchema(connection);
        return readSqlitePage(connection, table, query, this.#unreadable);
      }),
    );
  }

  async readLastKey(name: string, signal: AbortSignal): Promise<Row | undefined> {
    const table = this.#tables.find(({ shape }) => shape.name === name);
    return table && this.#run('read', signal, (connection) => readLastKey(connection, table));
  }

  readRows(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#run('read', signal, (connection) => {
      if (this.#cursor !== undefined) this.#checkSchema(connection);
      return this.#tables.flatMap((table) =>
        keysIn(table.shape.name, keys).flatMap((key) => readByKey(connection, table, key)),
      );
    });
  }

  async findMissing(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    const changes = await this.readRows(keys, signal);
    return changes.filter(({ type }) => type === 'delete');
  }

  async release(cursor: string, signal: AbortSignal): Promise<string> {
    const { note, sqliteReader } = readCursor(cursor) ?? openCursor(this.#cursor);
    await this.#run('write', signal, (connection) => {
      this.#checkSchema(connection);
      const text = `update ${READER} set released = ?, seen_at = julianday('now') where id = ?`;
      connection.run(text, [BigInt(note), sqliteReader]);
      connection.execute(`delete from ${READER} where seen_at < julianday('now') - ${SILENT_DAYS}`);
      this.#idleReaders.report(connection.select(OTHER_READERS, [sqliteReader]));
    });
    const prune = `delete from ${CHANGE} where id in (select id from ${CHANGE}
      where id < (select min(released) from ${READER}) order by id limit ${PRUNED_AT_ONCE})`;
    let isRest = true;
    while (isRest) {
      isRest = await this.#run('write', signal, (connection) => {
        connection.execute(prune);
        return connection.select('select changes() as c0')[0]?.[0] === BigInt(PRUNED_AT_ONCE);
      });
    }
    return cursor;
  }

  forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    const { clock, database } = this.#options;
    const reader = cursor === undefined ? this.#lastReader : readCursor(cursor)?.sqliteReader;
    return sqliteReaders(database, clock).removeReaders(
      reader === undefined ? [] : [reader],
      signal,
    );
  }

  ddl(signal: AbortSignal): Promise<string> {
    return this.#run('read', signal, (each) => `${this.#preparation(each).join(';\n')};\n`);
  }
}

/** Whether the records that the cursor names are still there. A restore loses or replaces them. */
function hasRecords(connection: SqliteConnection, { at, newest, note }: SqliteCursor): boolean {
  const timeOf = (id: number) =>
    connection.select(`select at as c0 from ${CHANGE} where id = ?`, [BigInt(id)])[0]?.[0];
  return timeOf(newest) === at && (note === newest || timeOf(note) !== undefined);
}

function findLoss(connection: SqliteConnection, known: SqliteCursor): ChangeLoss | undefined {
  const text = `select released as c0 from ${READER} where id = ?`;
  const [reader] = hasReaders(connection) ? connection.select(text, [known.sqliteReader]) : [];
  if (reader === undefined) {
    return otherHistory('this is another database, or it was restored, or its reader was removed');
  }
  if (
    connection.select('select 1 as c0 from sqlite_schema where name = ?', [CHANGE]).length === 0
  ) {
    return otherHistory('the table of change records was dropped');
  }
  if (hasRecords(connection, known)) return undefined;
  return Number(reader[0]) > known.note
    ? missedChanges('the target was restored to an older state')
    : otherHistory('the database was restored to an older state');
}

/** Returns undefined for the cursor of another kind of source. */
function readCursor(text: string): SqliteCursor | undefined {
  const cursor: Partial<SqliteCursor> = JSON.parse(text);
  return cursor.sqliteReader === undefined ? undefined : (cursor as SqliteCursor);
}
