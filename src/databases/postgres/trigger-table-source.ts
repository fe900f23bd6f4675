// Follows tables of PostgreSQL 13 or later. Triggers note the key of each changed row in a table;
// this source reads the rows with these keys as they are now.
import type {
  Change,
  ChangedRows,
  ChangeSource,
  Clock,
  Logger,
  OpenedSource,
  SourceDescription,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type PackedBatch, type PackedRows, unpackChanges } from '../shared/packed-rows.ts';
import { PageSize } from '../shared/page-size.ts';
import type { SqlConnection, SqlDatabase, SqlResult } from '../shared/sql-database.ts';
import { BEGIN_READING, BEGIN_WRITING, SCHEMA } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { inTransaction, withConnection } from '../shared/transaction.ts';
import {
  type Capture,
  CaptureInstaller,
  hasWakeTrigger,
  readCaptures,
} from './capture-installer.ts';
import { layoutOf } from './catalog.ts';
import { ChangeListener } from './change-listener.ts';
import { readPacked } from './packed-reader.ts';
import { TableReader } from './table-reader.ts';
import { type CursorPage, readCursor, type TriggerCursor, writeCursor } from './trigger-cursor.ts';
import { CREATE_WAKE_TRIGGER, createTriggers, SOURCE_TABLES } from './trigger-ddl.ts';

export interface TriggerTableSourceOptions {
  readonly database: SqlDatabase;
  readonly tables: readonly TableMapping[];
  /** Whether missing triggers are created. */
  readonly install: boolean;
  /** Whether the rows go to PostgreSQL, and need not be unpacked. */
  readonly isPacked: boolean;
  /** Whether writers wake this source. */
  readonly notify: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** How many noted keys one batch has at most, and how many bytes it has before it ends. */
const MOST_KEYS = 10_000;
const MOST_BYTES = 2 * 1024 * 1024;

/** Changes of transactions that were open in the snapshot $1, and of those that began after it. */
const UNSEEN = ['xid = any (array(select pg_snapshot_xip($1)))', 'xid >= pg_snapshot_xmax($1)'];

/** With `order by`, the index is used even if nobody has analyzed the table. */
const HAS_UNSEEN = UNSEEN.map(
  (unseen) => `exists (select from (
    select from ${SCHEMA}.change where ${unseen} and tab = any ($2) order by xid, id limit 1) c)`,
).join(' or ');

const POLL = `
  select pg_current_snapshot(), extract(epoch from pg_postmaster_start_time()),
    (select pruned > pg_snapshot_xmin($1) from ${SCHEMA}.source),
    ${HAS_UNSEEN}`
  .replaceAll('$1', '$1::pg_snapshot')
  .replaceAll('$2', '$2::text[]');

/**
 * Finds the next noted keys, up to the snapshot $3 and after the change ($4, $5). Each part is read
 * in the order of the index, and no further than the limit: a transaction may change millions.
 */
const NOTED = `
  with noted as materialized (select xid, id, tab, key, at from (
    select c.* from pg_snapshot_xip($1) open, lateral (${nextNoted('xid = open')}) c
    union all (${nextNoted('xid >= pg_snapshot_xmax($1)')})) c order by xid, id limit $6),
  last as (select xid, id from noted order by xid desc, id desc limit 1)
  select (select xid from last), (select id from last), tab, count(*), count(key),
    extract(epoch from clock_timestamp() - min(at)) * 1000`
  .replaceAll('$1', '$1::pg_snapshot')
  .replaceAll('$2', '$2::text[]')
  .replaceAll('$3', '$3::pg_snapshot')
  .replaceAll('$6', '$6::text::bigint');

/** The place of the first key in a row of the answer. */
const FIRST_KEY = 6;

/** One row for each table. Each column of its keys is a list; `width` is the most columns. */
function noted(width: number): string {
  const columns = Array.from({ length: width }, (_, at) => `key[${at + 1}]`);
  const lists = columns.map((each) => `(array_agg(${each}) filter (where key is not null))::text`);
  return `${NOTED}, ${lists.join(', ')} from noted group by tab`;
}

function nextNoted(unseen: string): string {
  return `
    select * from ${SCHEMA}.change where ${unseen} and tab = any ($2)
      and pg_visible_in_snapshot(xid, $3)
      and (xid, id) > ($4::text::xid8, $5::text::bigint) order by xid, id limit $6`;
}

const TRUNCATED = `
  select distinct tab from ${SCHEMA}.change where key is null and tab = any ($2::text[])
    and (${UNSEEN.join(' or ')})`.replaceAll('$1', '$1::pg_snapshot');

const IDENTITY = `
  select system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8)
  from pg_control_system()`;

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

const PRUNED_AT_ONCE = 10_000;
const MOST_PRUNE_ROUNDS = 100;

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

export class TriggerTableSource extends TableReader implements ChangeSource {
  readonly #options: TriggerTableSourceOptions;
  readonly #installer: CaptureInstaller;
  readonly #listener: ChangeListener | undefined;
  /** Everything that it needs to go on is in the cursor. */
  readonly readsAhead = true;
  /**
   * How many rows one query returns. Longer lists cost both servers twice as much for each row,
   * because they need memory that a process gives back after each query.
   */
  readonly #size = new PageSize({ mostRows: 2000, mostBytes: 256 * 1024 });
  /** The triggers that the tables had when the stream was opened. */
  #captures: readonly Capture[] = [];
  #cursor: TriggerCursor | undefined;
  #retainedBytes: number | undefined;
  /** When the server was started. Afterwards it may be another one, or a restored one. */
  #server: string | undefined;

  constructor(options: TriggerTableSourceOptions) {
    super(options.database, options.tables);
    this.#options = options;
    this.#installer = new CaptureInstaller(options.database, options.clock);
    this.#listener = options.notify ? new ChangeListener(options) : undefined;
  }

  get retainedBytes(): number | undefined {
    return this.#retainedBytes;
  }

  override async describe(signal: AbortSignal): Promise<SourceDescription> {
    const description = await super.describe(signal);
    // Each attempt begins here, so the size is also known while the target is down.
    await this.#measure(signal);
    if (!this.isStandby) return description;
    // Snapshots of a standby do not tell which transactions are running.
    const message = `${this.database.label}: this server is a standby; connect to the primary`;
    throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  async open(
    cursor: string | undefined,
    stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    const { database } = this;
    const { install, notify } = this.#options;
    // The last attempt may have failed because of long rows.
    this.#size.reset(1);
    const known = cursor === undefined ? undefined : readCursor(cursor);
    if (cursor !== undefined && known === undefined) throw this.#lost('another source wrote it');
    if (install) await this.#installer.install(this.tables, notify, signal);
    const opened = await inTransaction(database, BEGIN_WRITING, signal, async (connection) => {
      if (notify && !(await hasWakeTrigger(connection))) {
        const message = `${database.label}: changes are noted without a notification`;
        throw new CoxswainError('ERR_SCHEMA', `${message}; run the statements of ddl().source`);
      }
      this.#captures = await readCaptures(connection, this.tables);
      const ids = this.#captureIds();
      // Nobody removes changes until this transaction has ended.
      const lock = `select id, extract(epoch from pg_postmaster_start_time())
        from ${SCHEMA}.source for update`;
      const [id, server] = (await connection.query(lock)).rows[0] ?? [];
      this.#server = server ?? undefined;
      const [system, timeline] = (await connection.query(IDENTITY)).rows[0] ?? [];
      const history = `${system}/${id}`;
      const fixed = { history, timeline: String(timeline), captures: ids };
      return known === undefined
        ? this.#begin(connection, stream, fixed)
        : this.#resume(connection, known, fixed);
    });
    // Not within the transaction, which removes the reader of a lost cursor.
    if (typeof opened === 'string') throw this.#lost(opened);
    this.#cursor = opened;
    const incomplete = Object.keys(opened.captures).filter(
      (name) => known?.captures[name] !== opened.captures[name],
    );
    return { cursor: writeCursor(opened), incomplete };
  }

  #captureIds(): Readonly<Record<string, string>> {
    const entries = this.tables.map(({ columns, shape }, at) => {
      const { id } = this.#captures[at] ?? {};
      if (id === undefined) {
        const message = `${this.database.label}: changes of ${shape.name} are not noted`;
        throw new CoxswainError('ERR_SCHEMA', `${message}; run the statements of ddl().source`);
      }
      return [shape.name, `${id}/${layoutOf(columns)}`];
    });
    return Object.fromEntries(entries);
  }

  async #begin(
    connection: SqlConnection,
    stream: string,
    fixed: FixedParts,
  ): Promise<TriggerCursor> {
    const text = `insert into ${SCHEMA}.reader (stream, tables) values ($1, $2)
      returning id, snapshot`;
    const [row] = (await connection.query(text, [stream, this.#names()])).rows;
    return { ...fixed, reader: String(row?.[0]), released: 0, snapshot: String(row?.[1]) };
  }

  /** Returns the reason if changes have been lost. */
  async #resume(
    connection: SqlConnection,
    known: TriggerCursor,
    fixed: FixedParts,
  ): Promise<TriggerCursor | string> {
    const { reader, released, snapshot } = known;
    const [row = []] = (await connection.query(CHECK, [snapshot, reader])).rows;
    const [stored, isPruned, isAhead, isReleased] = row;
    // What was read after the last release may not have reached the standby.
    const isUncertain = known.timeline !== fixed.timeline && isReleased !== 't';
    const reason = [
      [known.history !== fixed.history, 'this is another database'],
      [stored === null, 'this reader was removed'],
      [Number(stored) < released || isAhead === 't', 'the database was restored to an older state'],
      [isUncertain, 'another server has taken over, and may lack the last changes'],
      [isPruned === 't', 'older changes have been removed'],
    ].find(([isLost]) => isLost === true)?.[1];
    if (reason !== undefined) {
      await connection.query(`delete from ${SCHEMA}.reader where id = $1::uuid`, [reader]);
      return String(reason);
    }
    const update = `update ${SCHEMA}.reader set seen_at = now(), tables = $2 where id = $1::uuid`;
    await connection.query(update, [reader, this.#names()]);
    return { ...known, ...fixed };
  }

  #names(): readonly string[] {
    return this.tables.map(({ catalog }) => catalog.sql);
  }

  #lost(reason: string): CoxswainError {
    const message = `${this.database.label}: changes since the last batch are lost`;
    return new CoxswainError('ERR_COMPACTED', `${message}: ${reason}`);
  }

  async read(signal: AbortSignal): Promise<ChangedRows & PackedBatch> {
    const cursor = this.#opened();
    const { database } = this;
    if (cursor.page === undefined) {
      const values = [cursor.snapshot, this.#names()];
      const poll = await withConnection(database, signal, (each) => each.query(POLL, values));
      const [snapshot, server, isPruned, hasChanged] = poll.rows[0] ?? [];
      if (server !== this.#server) throw this.#stale('the server was restarted');
      if (isPruned === 't') throw this.#stale('older changes have been removed');
      if (hasChanged !== 't') {
        this.#cursor = { ...cursor, snapshot: String(snapshot) };
        return { changes: [], to: writeCursor(this.#cursor), isComplete: true, ageMs: 0 };
      }
    }
    return inTransaction(database, BEGIN_READING, signal, (each) => this.#read(each));
  }

  /** All queries see the same snapshot, so a transaction arrives whole if it fits into a batch. */
  async #read(connection: SqlConnection): Promise<ChangedRows & PackedBatch> {
    const cursor = this.#opened();
    const { page, snapshot } = cursor;
    const now = await connection.query('select pg_current_snapshot()');
    const until = page?.until ?? String(now.rows[0]?.[0]);
    const read = await this.#readNoted(connection, page ?? { until, xid: '0', id: '0' });
    const { isLast, next, packed } = read;
    const { page: _, ...rest } = cursor;
    // A transaction that began before the `truncate` may have written after it, so the order of the
    // notes does not tell which came first. But all rows that exist now did: their puts come later.
    const isSplit = !isLast && page === undefined;
    const truncated = isSplit ? await this.#readTruncated(connection, snapshot) : read.truncated;
    const truncates = page === undefined ? this.#truncatesOf(truncated) : [];
    this.#cursor = isLast ? { ...rest, snapshot: until } : { ...rest, page: next };
    const to = writeCursor(this.#cursor);
    const isComplete = isLast && page === undefined;
    const fixed = { to, isComplete, ageMs: read.ageMs };
    if (this.#options.isPacked) return { ...fixed, changes: truncates, packed };
    const changes = packed.flatMap((rows) => unpackChanges(this.#keyOf(rows.table), rows));
    return { ...fixed, changes: [...truncates, ...changes] };
  }

  /** The rows that were noted after `start`, as many as fit into a few megabytes. */
  async #readNoted(connection: SqlConnection, start: CursorPage): Promise<NotedRows> {
    const { snapshot } = this.#opened();
    const packed: PackedRows[] = [];
    const truncated = new Set<string>();
    let next = start;
    let ageMs = 0;
    let bytes = 0;
    for (let total = 0; total < MOST_KEYS && bytes < MOST_BYTES; ) {
      const limit = Math.min(this.#size.rows, MOST_KEYS - total);
      const place = [next.until, next.xid, next.id, String(limit)];
      const text = noted(this.#keyWidth());
      const { rows } = await connection.query(text, [snapshot, this.#names(), ...place]);
      const read = await this.#readKeys(connection, rows);
      if (read === undefined) {
        this.#size.shrink();
        continue;
      }
      const [xid, id] = rows[0] ?? [];
      if (rows.length > 0) next = { ...next, xid: String(xid), id: String(id) };
      if (total === 0) ageMs = Math.max(0, ...rows.map((row) => Number(row[5])));
      for (const part of read.rows) packed.push(part);
      for (const [, , table, all, keys] of rows) if (all !== keys) truncated.add(String(table));
      const count = rows.reduce((sum, row) => sum + Number(row[3]), 0);
      total += count;
      bytes += read.bytes;
      this.#size.learnBytes(count, read.bytes);
      if (count < limit) return { packed, truncated, next, ageMs, isLast: true };
    }
    return { packed, truncated, next, ageMs, isLast: false };
  }

  /** Returns undefined if the rows with these keys are too long to be read at once. */
  async #readKeys(
    connection: SqlConnection,
    notes: SqlResult['rows'],
  ): Promise<{ readonly rows: readonly PackedRows[]; readonly bytes: number } | undefined> {
    const all: PackedRows[] = [];
    let bytes = 0;
    for (const table of this.tables) {
      const own = notes.find(([, , name]) => name === table.catalog.sql);
      const keys = own?.slice(FIRST_KEY, FIRST_KEY + table.key.length) ?? [];
      if (keys.every((values) => values === null)) continue;
      const read = await readPacked(connection, table, keys);
      if (read === undefined) return undefined;
      for (const rows of read.rows) all.push(rows);
      bytes += read.bytes;
    }
    return { rows: all, bytes };
  }

  #keyWidth(): number {
    return Math.max(...this.tables.map(({ key }) => key.length));
  }

  #keyOf(name: string): readonly string[] {
    return this.tables.find(({ shape }) => shape.name === name)?.shape.key ?? [];
  }

  async #readTruncated(connection: SqlConnection, snapshot: string): Promise<ReadonlySet<string>> {
    const { rows } = await connection.query(TRUNCATED, [snapshot, this.#names()]);
    return new Set(rows.map(([table]) => String(table)));
  }

  #truncatesOf(names: ReadonlySet<string>): readonly Change[] {
    return this.tables
      .filter(({ catalog }) => names.has(catalog.sql))
      .map(({ shape }) => ({ type: 'truncate', table: shape.name }));
  }

  watch(wake: () => void, signal: AbortSignal): Promise<void> {
    return this.#listener?.run(wake, signal) ?? Promise.resolve();
  }

  async release(cursor: string, signal: AbortSignal): Promise<string> {
    const stored = readCursor(cursor) ?? this.#opened();
    const { reader, snapshot } = stored;
    const { database } = this;
    const text = `update ${SCHEMA}.reader set snapshot = $2::pg_snapshot, seen_at = now(),
      released = released + 1 where id = $1::uuid returning released`;
    const released = await inTransaction(database, BEGIN_WRITING, signal, async (connection) => {
      const { rows } = await connection.query(text, [reader, snapshot]);
      if (rows.length === 0) throw this.#stale('this reader was removed');
      if (Number(rows[0]?.[0]) <= stored.released) {
        throw this.#stale('the database was restored to an older state');
      }
      if (this.#isAltered(await readCaptures(connection, this.tables))) {
        throw this.#stale('a table or its triggers have been altered');
      }
      if (this.#listener !== undefined) {
        if (!(await hasWakeTrigger(connection))) throw this.#stale('a trigger was dropped');
        await this.#listener.probe(connection);
      }
      return Number(rows[0]?.[0]);
    });
    this.#cursor = { ...this.#opened(), released };
    for (let rounds = 0; rounds < MOST_PRUNE_ROUNDS; rounds++) {
      const prune = PRUNE.join(';');
      const { count } = await inTransaction(database, 'begin', signal, (each) => each.query(prune));
      if (count < PRUNED_AT_ONCE) break;
    }
    await this.#measure(signal);
    return writeCursor({ ...stored, released });
  }

  async #measure(signal: AbortSignal): Promise<void> {
    const { rows } = await withConnection(this.database, signal, (each) => each.query(SIZE));
    this.#retainedBytes = Number(rows[0]?.[0] ?? 0);
  }

  #isAltered(now: readonly Capture[]): boolean {
    return this.tables.some(
      ({ catalog }, at) =>
        now[at]?.id !== this.#captures[at]?.id || now[at]?.layout !== layoutOf(catalog.columns),
    );
  }

  /** `open` finds out what that means. */
  #stale(reason: string): CoxswainError {
    const message = `${this.database.label}: ${reason}`;
    return new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  #opened(): TriggerCursor {
    if (this.#cursor !== undefined) return this.#cursor;
    throw new CoxswainError('ERR_INVARIANT', 'the source is used before it is open');
  }

  async ddl(signal: AbortSignal): Promise<string> {
    await this.describe(signal);
    const statements = this.tables.flatMap(({ catalog }) => createTriggers(catalog));
    const wake = this.#options.notify ? CREATE_WAKE_TRIGGER : [];
    return `${[...SOURCE_TABLES, ...statements, ...wake].join(';\n')};\n`;
  }

  async forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    await this.describe(signal);
    const reader = cursor === undefined ? undefined : readCursor(cursor)?.reader;
    await this.#installer.uninstall(this.tables, reader, signal);
  }
}

type FixedParts = Pick<TriggerCursor, 'history' | 'timeline' | 'captures'>;

interface NotedRows {
  readonly packed: readonly PackedRows[];
  /** Quoted names of tables. */
  readonly truncated: ReadonlySet<string>;
  /** The place after these rows. */
  readonly next: CursorPage;
  readonly isLast: boolean;
  readonly ageMs: number;
}
