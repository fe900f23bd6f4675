// Polls tables that have a column with the time of the last write, without writing to the source.
//
// A transaction writes the time at which it began, and becomes visible when it commits. So a reader
// that resumes after the latest time that it has seen misses slow transactions. This one rereads
// everything that is not older than the oldest open transaction, and skips the row versions that it
// has already sent.
import type {
  BlindSpot,
  Change,
  ChangedRows,
  ChangeSource,
  Clock,
  DescribeOptions,
  OpenedSource,
  RejectedRow,
  SourceDescription,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { systemClock } from '../../../host/index.ts';
import { PageSize } from '../../shared/page-size.ts';
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { BEGIN_READING, list, quoteName } from '../../shared/sql-text.ts';
import type { TableMapping } from '../../shared/table-options.ts';
import type { TableTraits } from '../../shared/table-traits.ts';
import { inTransaction, withConnection } from '../../shared/transaction.ts';
import { usualText } from '../usual-text.ts';
import { READ_STATE, readState } from '../wal-position.ts';
import { type Bounds, CommitBounds } from './commit-bounds.ts';
import { readAround } from './row-reader.ts';
import type { PostgresSourceTable } from './source-table.ts';
import { TableReader } from './table-reader.ts';

export interface TimestampSourceOptions {
  readonly database: SqlDatabase;
  readonly tables: readonly TableMapping[];
  /** How long transactions may take if this role cannot see when they began, in ms. */
  readonly overlapMs: number;
  readonly clock?: Clock | undefined;
}

interface TablePosition {
  /** Everything that was written before has been read. */
  readonly at: string;
  /** The columns that are read. */
  readonly columns: string;
}

interface TimestampCursor {
  readonly history: string;
  /** It changes when a standby becomes the primary, and after a restore from an archive. */
  readonly timeline: number;
  readonly places: Readonly<Record<string, TablePosition>>;
  /**
   * How many batches have had changes. The places can stay the same for many of them, and a target
   * that was restored is only recognised by its cursor.
   */
  readonly batches?: number | undefined;
  readonly traits?: TableTraits | undefined;
  readonly unreadable?: readonly RejectedRow[] | undefined;
}

const MAX_KEYS = 5000;

/** How far one round through the recent rows of a table has come. */
interface Round {
  /**
   * Up to which time everything had been committed when the round began. A row that commits during
   * the round may be older than those that the round has reached, but not older than this.
   */
  readonly bound: string;
  /** The time and the key of the last row; undefined at the start. */
  readonly last: readonly (string | null)[] | undefined;
  /** Whether it has read all rows, and only follows new ones until the other rounds end. */
  readonly isAtEnd?: boolean;
  /** The versions of the rows that the next round is going to see again, by key. */
  readonly seen: Map<string, string>;
}

export class PostgresTimestampSource extends TableReader implements ChangeSource {
  #history = '';
  #timeline = 0;
  #cursor: TimestampCursor = { history: '', timeline: 0, places: {} };
  /** By the name of the table. */
  #rounds = new Map<string, Round>();
  readonly #sizes = new Map<string, PageSize>();
  #known = new Map<string, ReadonlyMap<string, string>>();

  readonly #bounds: CommitBounds;
  /** The tables as they were described when the stream was opened. */
  #followed: readonly PostgresSourceTable[] = [];
  protected readonly trigger = null;
  /** A batch that is not stored ends the session, and `open` then forgets what was read. */
  readonly readsAhead = true;

  constructor(options: TimestampSourceOptions) {
    super(options.database, options.tables, options.clock ?? systemClock);
    this.#bounds = new CommitBounds(options.database, options.overlapMs);
  }

  override async describe(
    signal: AbortSignal,
    options?: DescribeOptions,
  ): Promise<SourceDescription> {
    const description = await super.describe(signal, options);
    this.#history = description.database;
    this.#timeline = await withConnection(this.database, signal, (each) =>
      this.#readTimeline(each),
    );
    const { canSeeAll } = await this.#bounds.read(signal);
    const blindSpots = this.tables.flatMap((table) => this.#findBlindSpots(table, canSeeAll));
    return { ...description, blindSpots };
  }

  #findBlindSpots(table: PostgresSourceTable, canSeeAll: boolean): readonly BlindSpot[] {
    const { catalog, mapping, role, shape } = table;
    const spots: BlindSpot[] = [];
    const add = (acceptedBy: BlindSpot['acceptedBy'], reason: string) =>
      spots.push({ table: shape.name, reason: `${this.database.label}: ${reason}`, acceptedBy });
    if (mapping.deletedColumn === undefined) {
      add('sweepMs', 'without a deletedColumn, a deleted row stays in the target until a sweep');
    }
    const late = 'the changes of a long transaction are missed';
    if (this.isStandby) add('overlapMs', `on a standby, ${late}`);
    else if (!canSeeAll) {
      const fact = `this role cannot see open transactions, so ${late}`;
      add('overlapMs', `${fact}: grant pg_read_all_stats to ${role}`);
    }
    const column = `column ${mapping.updatedColumn} of table ${shape.name}`;
    const alter = `alter table ${catalog.sql} alter ${this.#timeOf(table)[0]}`;
    if (catalog.columns.some((each) => each.name === mapping.updatedColumn && each.isNullable)) {
      const fact = `${column} can be null, and a row without a time is missed`;
      add('copyEveryMs', `${fact}: ${alter} set not null`);
    }
    if (!this.#hasZone(table)) {
      const risk = "changes are missed if a session's time zone is west of the server's and of UTC";
      add('copyEveryMs', `${column} has no zone, so ${risk}: ${alter} type timestamptz`);
    }
    return spots;
  }

  async #readTimeline(connection: SqlConnection): Promise<number> {
    if (!this.hasWal) return 0;
    return readState((await connection.query(READ_STATE)).rows[0] ?? []).timeline;
  }

  protected async checkTable(_: SqlConnection, table: PostgresSourceTable): Promise<void> {
    this.#timeOf(table);
  }

  /** The rows of a partition that was attached may have any time. */
  protected async hasUncapturedRows(
    connection: SqlConnection,
    { catalog }: PostgresSourceTable,
    condition: string,
  ): Promise<boolean> {
    const text = `select from ${catalog.sql} where ${condition} limit 1`;
    return (await connection.query(text)).rows.length > 0;
  }

  /** This source may not write, and so cannot flush the log. It copies again after a crash. */
  protected isDurable(): string {
    return 'true';
  }

  protected makeDurable(): Promise<void> {
    return Promise.resolve();
  }

  /** The column with the time of the last write, quoted, and its type. */
  #timeOf({ catalog, mapping, shape }: PostgresSourceTable): readonly [name: string, type: string] {
    const { updatedColumn } = mapping;
    const column = catalog.columns.find(({ name }) => name === updatedColumn);
    if (column?.type.startsWith('timestamp')) return [quoteName(column.name), column.type];
    const reason =
      column === undefined ? 'does not exist' : `is of type ${column.type}, not a timestamp`;
    const message = `${this.database.label}: column ${updatedColumn} of table ${shape.name}`;
    const advice = 'name the column that has the time of the last write with updatedColumn';
    throw new CoxswainError('ERR_SCHEMA', `${message} ${reason}; ${advice}`);
  }

  async open(
    cursor: string | undefined,
    _stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    const known: Partial<TimestampCursor> = cursor === undefined ? {} : JSON.parse(cursor);
    if (cursor !== undefined && known.history !== this.#history) {
      const message = `${this.database.label}: the last batch came from another database`;
      throw new CoxswainError('ERR_COMPACTED', message);
    }
    // Rows that go back to an earlier state get no new time.
    if ((known.timeline ?? this.#timeline) !== this.#timeline) {
      const message = `${this.database.label}: the database was restored, or has failed over`;
      throw new CoxswainError('ERR_COMPACTED', `${message}, and may lack the last changes`);
    }
    const { tables } = this;
    const bounds = await this.#bounds.read(signal);
    const { altered, changed, traits } = await inTransaction(
      this.database,
      BEGIN_READING,
      signal,
      (each) => this.compareTables(each, tables, known.traits),
    );
    if (altered !== undefined) throw this.stale(`table ${altered} has been altered`);
    const places = tables.map((table): readonly [string, TablePosition] => {
      const at = known.places?.[table.shape.name]?.at ?? this.#boundOf(table, bounds, '-infinity');
      return [table.shape.name, { at, columns: table.layout }];
    });
    this.#cursor = {
      history: this.#history,
      timeline: this.#timeline,
      places: Object.fromEntries(places),
      batches: known.batches,
      traits,
    };
    this.#followed = tables;
    this.#rounds = new Map();
    this.#known = new Map();
    const names = places.map(([name]) => name);
    const complete = places
      .filter(([name, { columns }]) => known.places?.[name]?.columns === columns)
      .flatMap(([name]) => (changed.includes(name) ? [] : [name]));
    this.unreadable.restore(known.unreadable, complete);
    const incomplete = names.filter((name) => !complete.includes(name));
    return { cursor: this.#write(this.#cursor), incomplete };
  }

  #write(cursor: Partial<TimestampCursor>): string {
    const { traits } = this.#cursor;
    return JSON.stringify({ ...cursor, traits, unreadable: this.unreadable.stored });
  }

  #hasZone(table: PostgresSourceTable): boolean {
    return this.#timeOf(table)[1].endsWith('with time zone');
  }

  #boundOf(table: PostgresSourceTable, { times }: Bounds, unknown: string): string {
    if (times === undefined) return unknown;
    return this.#hasZone(table) ? times.withZone : times.withoutZone;
  }

  async read(signal: AbortSignal): Promise<ChangedRows> {
    // Before the rows: a transaction that commits in between is open in one, visible in the other.
    const bounds = await this.#bounds.read(signal);
    const changes: Change[] = [];
    let isComplete = true;
    let isLocked = false;
    await this.inSnapshot(signal, async (connection, tables) => {
      await connection.query('savepoint tables');
      for (const table of this.#followed) {
        const last = this.#cursor.places[table.shape.name]?.at ?? '-infinity';
        try {
          const read = await this.#readTable(connection, table, this.#boundOf(table, bounds, last));
          tables.add(table);
          isComplete &&= read.isComplete;
          for (const change of read.changes) changes.push(change);
        } catch (error) {
          // A locked table keeps its position, and the others are read without it.
          if (!this.isLockTimeout(error)) throw error;
          await connection.query('rollback to savepoint tables');
          isLocked = true;
        }
      }
    });
    // Tables with several pages of recent rows begin together, or one might always be under way.
    if (isComplete)
      for (const [name, round] of this.#rounds) if (round.isAtEnd) this.#end(name, round);
    if (changes.length > 0) {
      this.#cursor = { ...this.#cursor, batches: (this.#cursor.batches ?? 0) + 1 };
    }
    return {
      changes,
      to: this.#write(this.#cursor),
      isComplete: isComplete && !isLocked,
      ageMs: 0,
    };
  }

  #end(table: string, { seen }: Round): void {
    this.#known.set(table, seen);
    this.#rounds.delete(table);
  }

  /** Advances the position of the table only after its last query has succeeded. */
  async #readTable(
    connection: SqlConnection,
    table: PostgresSourceTable,
    now: string,
  ): Promise<Pick<ChangedRows, 'changes' | 'isComplete'>> {
    const { name } = table.shape;
    const size = this.#sizes.get(name) ?? new PageSize();
    this.#sizes.set(name, size);
    const limit = size.rows;
    const position = this.#cursor.places[name] ?? { at: now, columns: '' };
    const round = this.#rounds.get(name) ?? { bound: now, last: undefined, seen: new Map() };
    const { bound, last, seen } = round;
    const [time, type] = this.#timeOf(table);
    const key = list(table.key, (column) => `t.${quoteName(column.name)}`);
    const casts = list(table.key, (column, at) => `$${at + 3}::text::${column.type}`);
    const start =
      last === undefined
        ? `t.${time} >= $2::text::${type}`
        : `(t.${time}, ${key}) >
      ($2::text::${type}, ${casts})`;
    // A row may be written twice with the same time, if the column has whole seconds.
    const version = table.canReadAll
      ? 't.xmin'
      : `md5(row(${list(table.columns, (column) => `t.${quoteName(column.name)}`)})::text)`;
    const text = `select t.${time}, t.${time} >= $1::text::${type}, least(t.${time},
        $1::text::${type}), ${version},
        ${list(table.key, (column) => usualText(column.type, `t.${quoteName(column.name)}`))}
      from ${table.catalog.sql} t where ${start} order by t.${time}, ${key} limit ${limit}`;
    const { rows } = await connection.query(text, [bound, ...(last ?? [position.at])]);
    const known = this.#known.get(name);
    const changed: (readonly (string | null)[])[] = [];
    const recent: (readonly [id: string, version: string])[] = [];
    for (const [, isRecent, , written, ...values] of rows) {
      const id = JSON.stringify(values);
      if (known?.get(id) !== written) changed.push(values);
      if (isRecent === 't') recent.push([id, String(written)]);
    }
    const { unreadable } = this;
    const changes = unreadable.settle(await readAround({ connection, table, unreadable }, changed));
    for (const [id, written] of recent) seen.set(id, written);
    const end = rows.at(-1);
    const isComplete = rows.length < limit;
    const reached = isComplete ? bound : String(end?.[2]);
    const next = end === undefined ? last : [end[0] ?? null, ...end.slice(4)];
    if (isComplete && seen.size < limit) this.#end(name, round);
    else this.#rounds.set(name, { bound, seen, last: next, isAtEnd: isComplete });
    const places = { ...this.#cursor.places, [name]: { ...position, at: reached } };
    this.#cursor = { ...this.#cursor, places };
    // Keys that are known already cost little.
    if (changes.length > 0) size.learn(changes);
    else size.reset(MAX_KEYS);
    return { changes, isComplete };
  }

  checkLayout(signal: AbortSignal): Promise<void> {
    return inTransaction(this.database, BEGIN_READING, signal, async (connection) => {
      const { timeline, traits: known } = this.#cursor;
      if ((await this.#readTimeline(connection)) !== timeline) {
        throw this.stale('the server has been replaced');
      }
      const traits = await this.checkTables(connection, this.#followed, known);
      this.#cursor = { ...this.#cursor, traits };
    });
  }

  /** The source keeps nothing, so only the tables and the timeline are checked. */
  async release(cursor: string, signal: AbortSignal): Promise<string> {
    await this.checkLayout(signal);
    return this.#write(JSON.parse(cursor));
  }

  /** The index that each poll needs. */
  async ddl(signal: AbortSignal): Promise<string> {
    const { tables } = await inTransaction(this.database, BEGIN_READING, signal, (connection) =>
      this.readTables(connection, {}),
    );
    const indexes = tables.map((table) => {
      const key = list(table.key, ({ name }) => quoteName(name));
      return `create index on ${table.catalog.sql} (${this.#timeOf(table)[0]}, ${key});\n`;
    });
    return indexes.join('');
  }

  /** Nothing was installed. */
  forget(_cursor: string | undefined, _signal: AbortSignal): Promise<void> {
    return Promise.resolve();
  }
}
