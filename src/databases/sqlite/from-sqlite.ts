// Adapts a database of `better-sqlite3` or `node:sqlite`.
//
// Such a database is one connection, which the application uses as well. If a transaction were open
// while this library waits for something, statements of the application would become part of it,
// and an error would undo them. So a transaction begins and ends within one call.
import { randomBytes } from 'node:crypto';
import { invalidOption } from '../../host/index.ts';
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';

/** A value, as the SQLite drivers bind and return it. */
export type SqliteValue = bigint | number | string | Uint8Array | null;

/**
 * The part of a `Database` from `better-sqlite3`, or of a `DatabaseSync`, that `fromSqlite` uses.
 */
export interface SqliteDriver {
  exec(sql: string): unknown;
  prepare(sql: string): SqliteStatement;
}

/** A prepared statement. Each driver has one of the last two methods. */
export interface SqliteStatement {
  all(...values: SqliteValue[]): unknown[];
  run(...values: SqliteValue[]): unknown;
  /** In `better-sqlite3`: reads integers as `bigint`. */
  safeIntegers?(isOn: boolean): unknown;
  /** In `node:sqlite`: reads integers as `bigint`. */
  setReadBigInts?(isOn: boolean): unknown;
}

/** A database that `fromSqlite` returns, for `syncTables`. */
export interface SqliteDatabase {
  readonly dialect: 'sqlite';
  /** How messages name the database. */
  readonly label: string;
  /**
   * Runs `work` in a transaction and returns its result. If it throws, nothing is written. `load`
   * writes without looking at foreign keys.
   */
  transact<T>(mode: 'read' | 'write' | 'load', work: (connection: SqliteConnection) => T): T;
}

/** For how long a commit waits for readers. The process does nothing else meanwhile. */
const COMMIT_MS = 100;
const ACCEPTED = 'a Database of better-sqlite3, or a DatabaseSync of node:sqlite';

/**
 * Adapts a database from `better-sqlite3` or `node:sqlite` for `syncTables`. It remains yours to
 * use and to close.
 *
 * ```js
 * const shop = fromSqlite(new Database('shop.db'));
 * ```
 */
export function fromSqlite(database: SqliteDriver): SqliteDatabase {
  const { accepts } = withMethods('exec', 'prepare');
  checkArgument('fromSqlite: database', database, { accepted: ACCEPTED, accepts });
  const connection = new SqliteConnection(database);
  const [main] = connection.select("select file from pragma_database_list where name = 'main'");
  // Two databases in memory are not the same one.
  const label = String(main?.[0] || `memory ${randomBytes(4).toString('hex')}`);
  return {
    dialect: 'sqlite',
    label,
    transact: (mode, work) => transact(connection, mode, work),
  };
}

function transact<T>(
  connection: SqliteConnection,
  mode: 'read' | 'write' | 'load',
  work: (connection: SqliteConnection) => T,
): T {
  const restore = ['busy_timeout', 'foreign_keys'].map(
    (name) => `pragma ${name} = ${connection.select(`pragma ${name}`)[0]?.[0]}`,
  );
  try {
    // While another process writes, waiting would stop everything else in this one.
    connection.execute('pragma busy_timeout = 0');
    if (mode === 'load') connection.execute('pragma foreign_keys = off');
    connection.execute(mode === 'read' ? 'begin' : 'begin immediate');
    try {
      const result = work(connection);
      connection.execute(`pragma busy_timeout = ${mode === 'read' ? 0 : COMMIT_MS}`);
      connection.execute('commit');
      return result;
    } catch (error) {
      connection.undo();
      throw error;
    }
  } finally {
    connection.execute(restore.join(';'));
  }
}

/** More statements are not kept prepared. */
const MAX_PREPARED = 100;

/** The connection that `SqliteDatabase.transact` passes to its work. */
export class SqliteConnection {
  readonly #database: SqliteDriver;
  readonly #prepared = new Map<string, SqliteStatement>();

  constructor(database: SqliteDriver) {
    this.#database = database;
  }

  /** Runs statements without parameters. */
  execute(sql: string): void {
    this.#database.exec(sql);
  }

  run(sql: string, values: readonly SqliteValue[]): void {
    this.#prepare(sql).run(...values);
  }

  /** The columns of the result need names that differ. */
  select(sql: string, values: readonly SqliteValue[] = []): readonly (readonly SqliteValue[])[] {
    const rows: unknown = this.#prepare(sql).all(...values);
    if (!Array.isArray(rows)) throw invalidOption('fromSqlite: database', this.#database, ACCEPTED);
    return rows.map((row: object) => Object.values(row));
  }

  /** SQLite itself has already undone a transaction after some errors. */
  undo(): void {
    this.#prepared.clear();
    try {
      this.#database.exec('rollback');
    } catch {
      // There is no transaction.
    }
  }

  /** Whether a statement that has failed has ended the transaction, as a trigger can demand. */
  hasEnded(): boolean {
    try {
      this.#database.exec('begin');
      return true;
    } catch {
      return false;
    }
  }

  #prepare(sql: string): SqliteStatement {
    const known = this.#prepared.get(sql);
    if (known !== undefined) return known;
    if (this.#prepared.size >= MAX_PREPARED) this.#prepared.clear();
    const statement = this.#database.prepare(sql);
    // Also for writes: `run` of `node:sqlite` would throw if the last row number is above 2^53.
    if (statement.safeIntegers !== undefined) statement.safeIntegers(true);
    else statement.setReadBigInts?.(true);
    this.#prepared.set(sql, statement);
    return statement;
  }
}
