// Follows tables that have a column with the time of the last write, without writing to the source.
//
// A transaction writes the time at which it began, and becomes visible when it commits. So a reader
// that goes on after the latest time that it has seen misses those that took longer. This one looks
// again at everything that is not older than the oldest open transaction, and skips what it knows.
import type {
  Change,
  ChangedRows,
  ChangeSource,
  Logger,
  OpenedSource,
  SourceDescription,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { PageSize } from '../shared/page-size.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, list, quoteName } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { inTransaction, withConnection } from '../shared/transaction.ts';
import { layoutOf } from './catalog.ts';
import { readByKeys, type SourceTable } from './row-reader.ts';
import { TableReader } from './table-reader.ts';
import { READ_STATE, readState } from './wal-position.ts';

export interface IncrementalSourceOptions {
  readonly database: SqlDatabase;
  readonly tables: readonly TableMapping[];
  /** How long transactions may take if this role cannot see when they began, in ms. */
  readonly overlapMs: number;
  readonly logger: Logger;
}

interface Place {
  /** Everything that was written before has been read. */
  readonly at: string;
  /** The columns that are read. */
  readonly columns: string;
}

interface IncrementalCursor {
  readonly history: string;
  /** It changes when a standby becomes the primary, and after a restore from an archive. */
  readonly timeline: number;
  readonly places: Readonly<Record<string, Place>>;
}

const MOST_KEYS = 5000;

/** How far one round through the recent rows of a table has come. */
interface Round {
  /**
   * Up to which time everything had been committed when the round began. A row that commits during
   * the round may be older than those that the round has reached, but not older than this.
   */
  readonly bound: string;
  /** The time and the key of the last row; undefined at the start. */
  readonly last: readonly (string | null)[] | undefined;
  /** The times of the rows that the next round is going to see again, by key. */
  readonly seen: Map<string, string>;
}

/**
 * Up to which time no open transaction can still write, as a `timestamptz` and as a `timestamp`.
 * A time without a zone is either UTC or in the zone of the server: the earlier one is safe. A
 * session takes a moment to report that its transaction has begun, hence the second.
 */
const BOUND = `
  select b, least(b at time zone 'UTC', b at time zone z.reset_val), can
  from (select pg_has_role('pg_read_all_stats', 'usage') as can) r, pg_settings z, lateral (
    select coalesce(min(xact_start), clock_timestamp()) as oldest from pg_stat_activity
    where datname = current_database() and pid <> pg_backend_pid()
      and backend_type <> 'autovacuum worker') a, lateral (
    select least(oldest, case when pg_is_in_recovery() then pg_last_xact_replay_timestamp() end)
      - case when can and not pg_is_in_recovery() then interval '1 second'
        else $1::text::float8 * interval '1 millisecond' end as b) t
  where z.name = 'TimeZone'`;

export class IncrementalSource extends TableReader implements ChangeSource {
  readonly #options: IncrementalSourceOptions;
  #history = '';
  #timeline = 0;
  #cursor: IncrementalCursor = { history: '', timeline: 0, places: {} };
  /** By the name of the table. */
  #rounds = new Map<string, Round>();
  readonly #sizes = new Map<string, PageSize>();
  #known = new Map<string, ReadonlyMap<string, string>>();

  constructor(options: IncrementalSourceOptions) {
    super(options.database, options.tables);
    this.#options = options;
  }

  override async describe(signal: AbortSignal): Promise<SourceDescription> {
    const description = await super.describe(signal);
    for (const table of this.tables) this.#timeOf(table);
    this.#history = description.database;
    const { rows } = await withConnection(this.database, signal, (each) => each.query(READ_STATE));
    this.#timeline = readState(rows[0] ?? []).timeline;
    return description;
  }

  /** The column with the time of the last write, quoted, and its type. */
  #timeOf({ catalog, shape }: SourceTable): readonly [name: string, type: string] {
    const { updatedColumn = '' } =
      this.#options.tables.find(({ name }) => name === shape.name) ?? {};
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
    stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    const known: Partial<IncrementalCursor> = cursor === undefined ? {} : JSON.parse(cursor);
    if (cursor !== undefined && known.history !== this.#history) {
      const message = `${this.database.label}: the last batch came from another database`;
      throw new CoxswainError('ERR_COMPACTED', message);
    }
    // Rows that go back to an earlier state get no new time.
    if ((known.timeline ?? this.#timeline) !== this.#timeline) {
      const message = `${this.database.label}: the database was restored, or has failed over`;
      throw new CoxswainError('ERR_COMPACTED', `${message}, and may lack the last changes`);
    }
    const bounds = await this.#readBounds(signal);
    if (!bounds.isExact) {
      const message = `transactions that take longer than ${this.#options.overlapMs} ms are missed`;
      const advice = 'grant pg_read_all_stats to this role, or raise overlapMs';
      this.#options.logger.warn({ stream }, `${this.database.label}: ${message}; ${advice}`);
    }
    const places = this.tables.map((table): readonly [string, Place] => {
      const columns = layoutOf(table.columns);
      const at = known.places?.[table.shape.name]?.at ?? this.#boundOf(table, bounds);
      return [table.shape.name, { at, columns }];
    });
    this.#cursor = {
      history: this.#history,
      timeline: this.#timeline,
      places: Object.fromEntries(places),
    };
    this.#rounds = new Map();
    this.#known = new Map();
    const incomplete = places
      .filter(([name, { columns }]) => known.places?.[name]?.columns !== columns)
      .map(([name]) => name);
    return { cursor: JSON.stringify(this.#cursor), incomplete };
  }

  async #readBounds(signal: AbortSignal): Promise<Bounds> {
    const values = [String(this.#options.overlapMs)];
    const { rows } = await inTransaction(this.database, BEGIN_READING, signal, (connection) =>
      connection.query(BOUND, values),
    );
    const [withZone, withoutZone, isExact] = rows[0] ?? [];
    return {
      ...{ withZone: String(withZone), withoutZone: String(withoutZone) },
      isExact: isExact === 't' && !this.isStandby,
    };
  }

  #boundOf(table: SourceTable, { withoutZone, withZone }: Bounds): string {
    return this.#timeOf(table)[1].endsWith('with time zone') ? withZone : withoutZone;
  }

  async read(signal: AbortSignal): Promise<ChangedRows> {
    // Before the rows: a transaction that commits in between is open in one, visible in the other.
    const bounds = await this.#readBounds(signal);
    const changes: Change[] = [];
    let isComplete = true;
    await inTransaction(this.database, BEGIN_READING, signal, async (connection) => {
      for (const table of this.tables) {
        const read = await this.#readTable(connection, table, this.#boundOf(table, bounds));
        isComplete &&= read.isComplete;
        for (const change of read.changes) changes.push(change);
      }
    });
    return { changes, to: JSON.stringify(this.#cursor), isComplete, ageMs: 0 };
  }

  async #readTable(
    connection: SqlConnection,
    table: SourceTable,
    now: string,
  ): Promise<Pick<ChangedRows, 'changes' | 'isComplete'>> {
    const { name } = table.shape;
    const size = this.#sizes.get(name) ?? new PageSize();
    this.#sizes.set(name, size);
    const limit = size.rows;
    const place = this.#cursor.places[name] ?? { at: now, columns: '' };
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
    const text = `select t.${time}, t.${time} >= $1::text::${type}, least(t.${time},
        $1::text::${type}), ${list(table.key, (column) => `t.${quoteName(column.name)}::text`)}
      from ${table.catalog.sql} t where ${start} order by t.${time}, ${key} limit ${limit}`;
    const { rows } = await connection.query(text, [bound, ...(last ?? [place.at])]);
    const known = this.#known.get(name);
    const changed: (readonly (string | null)[])[] = [];
    for (const [at, isRecent, , ...values] of rows) {
      const id = JSON.stringify(values);
      if (known?.get(id) !== at) changed.push(values);
      if (isRecent === 't') seen.set(id, String(at));
    }
    const end = rows.at(-1);
    const isComplete = rows.length < limit;
    const reached = isComplete ? bound : String(end?.[2]);
    if (isComplete) {
      this.#known.set(name, seen);
      this.#rounds.delete(name);
    } else {
      this.#rounds.set(name, { bound, seen, last: [end?.[0] ?? null, ...(end ?? []).slice(3)] });
    }
    const places = { ...this.#cursor.places, [name]: { ...place, at: reached } };
    this.#cursor = { ...this.#cursor, places };
    const changes = await readByKeys(connection, table, changed);
    // Keys that are known already cost little.
    if (changes.length > 0) size.learn(changes);
    else size.reset(MOST_KEYS);
    return { changes, isComplete };
  }

  /** The source keeps nothing, so only the tables and the timeline are checked. */
  async release(cursor: string, signal: AbortSignal): Promise<string> {
    const read = () =>
      JSON.stringify([
        this.#timeline,
        this.tables.map(({ columns, shape }) => [shape, layoutOf(columns)]),
      ]);
    const before = read();
    await this.describe(signal);
    if (read() === before) return cursor;
    const message = `${this.database.label}: a table has been altered, or the server replaced`;
    throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  /** The index that each poll needs. */
  async ddl(signal: AbortSignal): Promise<string> {
    await this.describe(signal);
    const indexes = this.tables.map((table) => {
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

interface Bounds {
  readonly withZone: string;
  readonly withoutZone: string;
  readonly isExact: boolean;
}
