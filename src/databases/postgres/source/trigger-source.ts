// Trigger-based change data capture for PostgreSQL 13 or later. Triggers write the key of each
// changed row into a table of change records; this source reads the current rows with these keys.
//
// With `synchronous_commit = off`, a transaction is visible before it is on disk. A crash undoes
// it, and the server reuses its id. So no row and no snapshot is passed on before the write-ahead
// log is flushed.

import type {
  Change,
  ChangedRows,
  ChangeSource,
  DescribeOptions,
  OpenedSource,
  SourceDescription,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { IdleReaders } from '../../shared/idle-readers.ts';
import { type PackedBatch, unpackChanges } from '../../shared/packed-rows.ts';
import { openCursor, storedCursor } from '../../shared/source-cursor.ts';
import {
  type ChangeLoss,
  changesLost,
  missedChanges,
  otherHistory,
  readOnlySource,
} from '../../shared/source-errors.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';
import {
  BEGIN_IN_SOURCE,
  BEGIN_READING,
  BEGIN_WRITING_IN_SOURCE,
  quoteText,
  SCHEMA,
} from '../../shared/sql-text.ts';
import type { TableMapping } from '../../shared/table-options.ts';
import type { TableTraits } from '../../shared/table-traits.ts';
import { inTransaction, withConnection } from '../../shared/transaction.ts';
import { isAboutValues } from '../../shared/unreadable-rows.ts';
import {
  CaptureInstaller,
  type CaptureInstallerOptions,
  hasWakeTrigger,
  isLockTimeout,
  READERS,
  readCaptures,
} from './capture-installer.ts';
import { ChangeListener } from './change-listener.ts';
import {
  ChangeRecords,
  hasUnrecordedRows,
  POLL,
  type RecordsQuery,
  readTruncated,
} from './change-records.ts';
import {
  addMissingRow,
  forgetOtherServer,
  hasNewTriggers,
  readStorage,
} from './restored-source.ts';
import type { PostgresSourceTable } from './source-table.ts';
import { TableReader } from './table-reader.ts';
import { readCursor, type TriggerCursor, writeCursor } from './trigger-cursor.ts';
import {
  CREATE_SCHEMA,
  CREATE_WAKE_TRIGGER,
  createTriggers,
  ROW_TRIGGER,
  SOURCE_TABLES,
} from './trigger-ddl.ts';

export interface TriggerSourceOptions extends CaptureInstallerOptions {
  readonly tables: readonly TableMapping[];
  /** Whether the rows go to PostgreSQL, and need not be unpacked. */
  readonly isPacked: boolean;
  /** See `SourceParts`. */
  readonly ignoresTriggers?: boolean | undefined;
}

const TIMELINE = 'left(pg_walfile_name(pg_current_wal_lsn()), 8)';
/** The commit of a transaction that writes then waits until all before it is on disk as well. */
const FLUSH = `select set_config('synchronous_commit', 'local', true)
  where current_setting('synchronous_commit') = 'off'`;
/** An idle reader flushes the log this often at most, only to move its snapshot forward. */
const IDLE_FLUSH_MS = 5000;

/** Whether the cursor's snapshot $1 and its reader $2 still fit to this database. */
const CHECK = `
  select r.released, s.pruned > pg_snapshot_xmin($1),
    pg_snapshot_xmax(pg_current_snapshot()) < pg_snapshot_xmax($1), r.snapshot::text = $1::text
  from ${SCHEMA}.source s left join ${SCHEMA}.reader r on r.id = $2::uuid`.replaceAll(
  '$1',
  '$1::pg_snapshot',
);

/** No row if nothing is installed. It needs no right on the schema. */
const SIZE = `
  select pg_total_relation_size(c.oid) from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where n.nspname = '${SCHEMA}' and c.relname = 'change'`;

const REMOVE_READER = `delete from ${SCHEMA}.reader where id = $1::uuid`;
const MARK_LOST = `update ${SCHEMA}.reader set released = -1 where id = $1::uuid`;
const PRUNED_AT_ONCE = 10_000;
const MAX_PRUNE_ROUNDS = 100;

/** Removes what every reader has released. A reader that is silent for a week must copy again. */
const PRUNE = [
  `select from ${SCHEMA}.source for update`,
  `delete from ${SCHEMA}.reader where seen_at < now() - interval '7 days'`,
  `update ${SCHEMA}.source set pruned = (
    select pg_snapshot_xmin(snapshot) from ${SCHEMA}.reader order by 1 limit 1)
  where exists (select from ${SCHEMA}.reader)`,
  `delete from ${SCHEMA}.change where ctid = any (array(
    select c.ctid from ${SCHEMA}.change c, ${SCHEMA}.source s
    where c.xid < s.pruned order by c.xid, c.id limit ${PRUNED_AT_ONCE}))`,
];

export class PostgresTriggerSource extends TableReader implements ChangeSource {
  readonly #options: TriggerSourceOptions;
  readonly #installer: CaptureInstaller;
  readonly #listener: ChangeListener | undefined;
  readonly #idleReaders: IdleReaders;
  readonly #records: ChangeRecords;
  protected readonly trigger: string = ROW_TRIGGER;
  /** The cursor holds all the state that the next read needs. */
  readonly readsAhead = true;
  /** The tables as they were described when the stream was opened. */
  #followed: readonly PostgresSourceTable[] = [];
  #cursor: TriggerCursor | undefined;
  /** How far the other tables have been read while one is locked. */
  #passing: TriggerCursor | undefined;
  /** The reader that was last opened. The next new one replaces it, because its cursor is gone. */
  #lastReader: string | undefined;
  #traits: TableTraits | undefined;
  #retainedBytes: number | undefined;
  /** When the server was started. Afterwards it may be another one, or a restored one. */
  #server: string | undefined;
  #idleFlushAt = 0;
  /** Whether the last `open` has found signs that this database was restored. */
  protected mayBeRestored = false;

  constructor(options: TriggerSourceOptions) {
    const { clock, database, logger } = options;
    super(database, options.tables, clock);
    this.#options = options;
    this.#installer = new CaptureInstaller(options);
    this.#listener = options.notify ? new ChangeListener(options) : undefined;
    this.#idleReaders = new IdleReaders(database.label, clock, logger);
    this.#records = new ChangeRecords(this.unreadable);
  }

  get retainedBytes(): number | undefined {
    return this.#retainedBytes;
  }

  override async describe(
    signal: AbortSignal,
    options?: DescribeOptions,
  ): Promise<SourceDescription> {
    const description = await super.describe(signal, options);
    // Each attempt begins here, so the size is also known while the target is down.
    await this.#measure(signal);
    if (!this.isStandby) return description;
    // The snapshots of a standby do not show which transactions are running.
    throw readOnlySource(
      `${this.database.label}: this server is a standby`,
      'connect to the primary',
    );
  }

  /** Without `isPartial`, `open` refuses such a table, so that `ddl` works before. */
  protected async checkTable(
    connection: SqlConnection,
    table: PostgresSourceTable,
    { isPartial = false }: DescribeOptions,
  ): Promise<void> {
    if (!isPartial || this.#options.ignoresTriggers) return;
    const refusal = this.#installer.refusalFor(table);
    if (refusal === undefined) return;
    if ((await readCaptures(connection, [table]))[0]?.id === undefined) throw refusal;
  }

  protected hasUncapturedRows(
    connection: SqlConnection,
    table: PostgresSourceTable,
    condition: string,
    partition: string,
  ): Promise<boolean> {
    return hasUnrecordedRows(connection, table, condition, partition);
  }

  protected isDurable(): string {
    return this.hasWal ? 'pg_current_wal_flush_lsn() >= pg_current_wal_insert_lsn()' : 'false';
  }

  protected async makeDurable(signal: AbortSignal): Promise<void> {
    if (this.#cursor === undefined) return;
    const text = `${BEGIN_IN_SOURCE}; set local synchronous_commit = local;
      update ${SCHEMA}.reader set released = released
      where id = ${quoteText(this.#cursor.reader)}; commit`;
    await withConnection(this.database, signal, (each) => each.query(text));
  }

  async open(
    cursor: string | undefined,
    stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    const { database, tables } = this;
    this.#records.reset();
    this.mayBeRestored = false;
    const known = storedCursor(database, cursor, readCursor);
    if (known !== undefined) await this.#refuseOtherStorage(known, signal);
    await this.#installer.install(tables, signal);
    this.#followed = tables;
    const opened = await inTransaction(
      database,
      BEGIN_WRITING_IN_SOURCE,
      signal,
      async (connection) => {
        if (this.#options.notify && !(await hasWakeTrigger(connection))) {
          const message = `${database.label}: changes are captured without a notification`;
          throw new CoxswainError('ERR_SCHEMA', `${message}; run the statements of ddl().source`);
        }
        const { altered, changed, traits } = await this.compareTables(
          connection,
          tables,
          known?.traits,
        );
        if (altered !== undefined) throw this.stale(`table ${altered} has been altered`);
        const captures = await this.#readCaptures(connection);
        const fixed = { ...(await this.#lockSource(connection)), captures };
        const next =
          known === undefined
            ? await this.#begin(connection, stream, fixed)
            : await this.#resume(connection, known, fixed);
        return 'reason' in next ? next : { ...next, changed, traits };
      },
    );
    // Not within the transaction, which marks the reader of a lost cursor.
    if ('reason' in opened) throw changesLost(database, opened);
    this.#lastReader = opened.cursor.reader;
    const { captures } = opened.cursor;
    this.#cursor = opened.cursor;
    this.#passing = undefined;
    this.#traits = opened.traits;
    await this.#installer.removeUnused(opened.left, signal);
    const names = Object.keys(captures);
    const incomplete = names.filter(
      (name) => known?.captures[name] !== captures[name] || opened.changed.includes(name),
    );
    const complete = names.filter((name) => !incomplete.includes(name));
    this.unreadable.restore(known?.unreadable, complete);
    return { cursor: this.#write(opened.cursor), incomplete };
  }

  /** This comes first, so that a database that is reached by mistake gets no triggers. */
  async #refuseOtherStorage(known: TriggerCursor, signal: AbortSignal): Promise<void> {
    this.#lastReader = known.reader;
    const storage = await withConnection(this.database, signal, readStorage);
    if (storage !== undefined && storage === (known.storage ?? storage)) return;
    this.mayBeRestored = true;
    const reason = 'this is another database, or it was restored, or its reader was removed';
    throw changesLost(this.database, otherHistory(reason));
  }

  #write(cursor: TriggerCursor): string {
    return writeCursor({ ...cursor, traits: this.#traits, unreadable: this.unreadable.stored });
  }

  /** Locks the source's row, so that no change records are pruned until this transaction ends. */
  async #lockSource(connection: SqlConnection): Promise<Omit<FixedParts, 'captures'>> {
    await connection.query(FLUSH);
    const text = `select system_identifier || '/' || id, ${this.hasWal ? TIMELINE : "''"},
        extract(epoch from pg_postmaster_start_time())
      from ${SCHEMA}.source s, pg_control_system() for update of s`;
    const read = async () => (await connection.query(text)).rows[0];
    const [history, timeline, server] =
      (await read()) ?? (await addMissingRow(connection).then(read)) ?? [];
    this.#server = server ?? undefined;
    const storage = await readStorage(connection);
    return { history: String(history), storage, timeline: String(timeline) };
  }

  async #readCaptures(connection: SqlConnection): Promise<TriggerCursor['captures']> {
    const captures = await readCaptures(connection, this.#followed);
    const entries = this.#followed.map(({ layout, shape }, at) => {
      const { id } = captures[at] ?? {};
      if (id === undefined) throw this.stale(`the triggers of ${shape.name} have been altered`);
      return [shape.name, `${id}/${layout}`];
    });
    return Object.fromEntries(entries);
  }

  async #begin(connection: SqlConnection, stream: string, fixed: FixedParts): Promise<Registered> {
    await forgetOtherServer(connection);
    // The target no longer has the cursor of this process's earlier reader, and nobody else does.
    await connection.query(REMOVE_READER, [this.#lastReader ?? null]);
    const text = `insert into ${SCHEMA}.reader (stream, tables) values ($1, $2)
      returning id, snapshot`;
    const [reader, snapshot] =
      (await connection.query(text, [stream, this.#names()])).rows[0] ?? [];
    const cursor = { ...fixed, reader: String(reader), released: 0, snapshot: String(snapshot) };
    return { cursor, left: [] };
  }

  /** Returns the reason if changes have been lost. */
  async #resume(
    connection: SqlConnection,
    known: TriggerCursor,
    fixed: FixedParts,
  ): Promise<Registered | ChangeLoss> {
    const { reader, released, snapshot } = known;
    const [row = []] = (await connection.query(CHECK, [snapshot, reader])).rows;
    const [stored, isPruned, isAhead, isReleased] = row;
    // Changes that were read after the last release may not have reached the standby.
    const isUncertain = known.timeline !== fixed.timeline && isReleased !== 't';
    const isOlder = isAhead === 't' || (stored !== null && Number(stored) < released);
    const restore = [
      [known.history !== fixed.history, 'this is another database'],
      [isOlder, 'the database was restored to an older state'],
      [stored === null && isPruned !== 't', 'this reader was removed, or the database restored'],
      [isUncertain, 'another server has taken over, and may lack the last changes'],
    ].find(([isLost]) => isLost === true)?.[1];
    this.mayBeRestored =
      restore !== undefined || stored === null || hasNewTriggers(known.captures, fixed.captures);
    if (restore !== undefined) {
      // Some of these signs pass as the database is written, and the next start must stop as well.
      await connection.query(MARK_LOST, [reader]);
      return otherHistory(String(restore));
    }
    if (isPruned === 't') return missedChanges('older changes have been removed');
    const listed = `select unnest(tables) from ${SCHEMA}.reader where id = $1::uuid`;
    const names = this.#names();
    const before = (await connection.query(listed, [reader])).rows.map(String);
    const others = before.filter((name) => !names.includes(name));
    // One of the others may be a table that is suspended.
    const isWhole = names.length === this.#options.tables.length;
    const update = `update ${SCHEMA}.reader set seen_at = now(), tables = $2 where id = $1::uuid`;
    await connection.query(update, [reader, isWhole ? names : [...names, ...others]]);
    return { cursor: { ...known, ...fixed }, left: isWhole ? others : [] };
  }

  #names(): readonly string[] {
    return this.#followed.map(({ catalog }) => catalog.sql);
  }

  async read(signal: AbortSignal): Promise<ChangedRows & PackedBatch> {
    if (openCursor(this.#cursor).page === undefined && !(await this.#poll(signal))) {
      return { changes: [], to: this.#write(openCursor(this.#cursor)), isComplete: true, ageMs: 0 };
    }
    const { cursor, isPassing, ...rows } = await this.#readUnlocked(this.#followed, false, signal);
    this.#passing = isPassing ? cursor : undefined;
    if (!isPassing) this.#cursor = cursor;
    return {
      ...rows,
      isComplete: rows.isComplete && !isPassing,
      to: this.#write(openCursor(this.#cursor)),
    };
  }

  /**
   * While a migration locks a table, the others pass it with a cursor of their own. That one is not
   * stored, so their rows are sent again afterwards.
   */
  async #readUnlocked(
    tables: readonly PostgresSourceTable[],
    isCareful: boolean,
    signal: AbortSignal,
  ): Promise<CapturedBatch & { readonly isPassing: boolean }> {
    const isPassing = tables !== this.#followed;
    const from = (isPassing ? this.#passing : undefined) ?? openCursor(this.#cursor);
    let queried: ReadonlySet<PostgresSourceTable> = new Set();
    try {
      const batch = await this.inSnapshot(signal, (connection, read) => {
        queried = read;
        return this.#read({ connection, tables, snapshot: from.snapshot, isCareful, read }, from);
      });
      return { ...batch, isPassing };
    } catch (error) {
      if (!isCareful && isAboutValues(error)) return this.#readUnlocked(tables, true, signal);
      const locked = [...queried].at(-1);
      if (locked === undefined || !isLockTimeout(error)) throw error;
      const others = tables.filter((table) => table !== locked);
      return this.#readUnlocked(others, isCareful, signal);
    }
  }

  /** Returns true if there is something to read. Otherwise it moves the cursor forward. */
  async #poll(signal: AbortSignal): Promise<boolean> {
    const text = `${POLL}, ${this.isDurable()}`;
    const values = [openCursor(this.#cursor).snapshot, this.#names()];
    const { rows } = await withConnection(this.database, signal, (each) =>
      each.query(text, values),
    );
    const [snapshot, server, isPruned, hasChanged, isDurable] = rows[0] ?? [];
    if (server !== this.#server) throw this.stale('the server was restarted');
    if (isPruned === 't') throw this.stale('older changes have been removed');
    if (hasChanged === 't') return true;
    if (isDurable !== 't') {
      const now = this.#options.clock.now();
      if (now < this.#idleFlushAt) return false;
      await this.makeDurable(signal);
      this.#idleFlushAt = now + IDLE_FLUSH_MS;
    }
    this.#cursor = { ...openCursor(this.#cursor), snapshot: String(snapshot) };
    return false;
  }

  /** All queries see the same snapshot, so a transaction arrives whole if it fits into a batch. */
  async #read(query: RecordsQuery, { page, ...rest }: TriggerCursor): Promise<CapturedBatch> {
    const now = await query.connection.query('select pg_current_snapshot()');
    const until = page?.until ?? String(now.rows[0]?.[0]);
    const read = await this.#records.read(query, page ?? { until, xid: '0', id: '0' });
    const { ageMs, isLast, next, packed } = read;
    // A transaction that began before the `truncate` may have written after it, so the order of the
    // records does not show which came first. But all rows that exist now were written after it, so
    // their puts come later.
    const isSplit = !isLast && page === undefined;
    const truncated = isSplit ? await readTruncated(query) : read.truncated;
    const truncates = page === undefined ? this.#truncatesOf(truncated) : [];
    const cursor = isLast ? { ...rest, snapshot: until } : { ...rest, page: next };
    const fixed = { cursor, isComplete: isLast && page === undefined, ageMs };
    if (this.#options.isPacked) return { ...fixed, changes: truncates, packed };
    const changes = packed.flatMap((rows) => unpackChanges(this.#keyOf(rows.table), rows));
    return { ...fixed, changes: await this.annotate(query.connection, [...truncates, ...changes]) };
  }

  #keyOf(name: string): readonly string[] {
    return this.#followed.find(({ shape }) => shape.name === name)?.shape.key ?? [];
  }

  #truncatesOf(names: ReadonlySet<string>): readonly Change[] {
    return this.#followed
      .filter(({ catalog }) => names.has(catalog.sql))
      .map(({ shape }) => ({ type: 'truncate', table: shape.name }));
  }

  watch(wake: () => void, signal: AbortSignal): Promise<void> {
    return this.#listener?.run(wake, signal) ?? Promise.resolve();
  }

  checkLayout(signal: AbortSignal): Promise<void> {
    return inTransaction(this.database, BEGIN_READING, signal, (each) => this.#checkLayout(each));
  }

  async #checkLayout(connection: SqlConnection): Promise<void> {
    const { captures } = openCursor(this.#cursor);
    const now = await this.#readCaptures(connection);
    const altered = Object.keys(now).find((name) => now[name] !== captures[name]);
    if (altered !== undefined) throw this.stale(`the triggers of ${altered} have been altered`);
    this.#traits = await this.checkTables(connection, this.#followed, this.#traits);
  }

  async release(cursor: string, signal: AbortSignal): Promise<string> {
    const stored = readCursor(cursor) ?? openCursor(this.#cursor);
    const { reader, snapshot } = stored;
    const { database } = this;
    const text = `update ${SCHEMA}.reader set snapshot = $2::pg_snapshot, seen_at = now(),
      released = released + 1 where id = $1::uuid returning released`;
    const released = await inTransaction(
      database,
      BEGIN_WRITING_IN_SOURCE,
      signal,
      async (connection) => {
        await this.#checkLayout(connection);
        await connection.query(FLUSH);
        const { rows } = await connection.query(text, [reader, snapshot]);
        if (rows.length === 0) throw this.stale('this reader was removed');
        if (Number(rows[0]?.[0]) <= stored.released) {
          throw this.stale('the database was restored to an older state');
        }
        if (this.#listener !== undefined) {
          if (!(await hasWakeTrigger(connection))) throw this.stale('a trigger was dropped');
          await this.#listener.probe(connection);
        }
        const others = (await connection.query(`${READERS} where id <> $1::uuid`, [reader])).rows;
        this.#idleReaders.report(others);
        return Number(rows[0]?.[0]);
      },
    );
    this.#cursor = { ...openCursor(this.#cursor), released };
    for (let rounds = 0; rounds < MAX_PRUNE_ROUNDS; rounds++) {
      const prune = PRUNE.join(';');
      const { count } = await inTransaction(database, BEGIN_IN_SOURCE, signal, (each) =>
        each.query(prune),
      );
      if (count < PRUNED_AT_ONCE) break;
    }
    await this.#measure(signal);
    return this.#write({ ...stored, released });
  }

  async #measure(signal: AbortSignal): Promise<void> {
    const { rows } = await withConnection(this.database, signal, (each) => each.query(SIZE));
    this.#retainedBytes = Number(rows[0]?.[0] ?? 0);
  }

  async ddl(signal: AbortSignal): Promise<string> {
    const { tables } = await inTransaction(this.database, BEGIN_READING, signal, (connection) =>
      this.readTables(connection, {}),
    );
    const statements = tables.flatMap(({ catalog }) => createTriggers(catalog));
    const wake = this.#options.notify ? CREATE_WAKE_TRIGGER : [];
    return `${[CREATE_SCHEMA, ...SOURCE_TABLES, ...statements, ...wake].join(';\n')};\n`;
  }

  async forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    await this.describe(signal, { isPartial: true });
    const reader = (cursor === undefined ? this.#cursor : readCursor(cursor))?.reader;
    const names = this.tables.map(({ catalog }) => catalog.sql);
    await this.#installer.uninstall(names, reader === undefined ? [] : [reader], signal);
  }
}

type FixedParts = Pick<TriggerCursor, 'history' | 'storage' | 'timeline' | 'captures'>;

interface Registered {
  readonly cursor: TriggerCursor;
  /** The quoted names of the tables that the reader no longer follows. */
  readonly left: readonly string[];
}

type CapturedBatch = Omit<ChangedRows, 'to'> & PackedBatch & { readonly cursor: TriggerCursor };
