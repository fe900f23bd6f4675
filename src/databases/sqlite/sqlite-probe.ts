// The counter of a table's `autoincrement` key, and open transactions, in SQLite. It has no hash
// function, so its rows are compared one by one.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  type DatabaseProbe,
  maxOf,
  type ProbedTable,
  type SequenceValues,
} from '../shared/database-probe.ts';
import type { SqliteConnection, SqliteDatabase } from './from-sqlite.ts';
import { inSqlite } from './sqlite-error.ts';

const TABLE = `select name as c0, sql as c1 from sqlite_schema
  where type = 'table' and name = ? collate nocase`;
const KEY = 'select name as c0 from pragma_table_info(?) where pk = 1';
const COUNTER = 'select seq as c0 from sqlite_sequence where name = ?';
/** Texts, quoted names and comments, in which any word may stand. */
const QUOTED = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|\/\*[\s\S]*?\*\//g;

interface Counter {
  readonly table: string;
  readonly column: string;
  /** Undefined until the first row is written. */
  readonly last: bigint | undefined;
}

/** Without `autoincrement`, SQLite goes by the largest key, and there is nothing to set. */
function readCounter(connection: SqliteConnection, name: string): Counter | undefined {
  const [table = '', sql = ''] = connection.select(TABLE, [name])[0]?.map(String) ?? [];
  if (!/\bautoincrement\b/i.test(sql.replace(QUOTED, ' '))) return undefined;
  const column = String(connection.select(KEY, [table])[0]?.[0]);
  return { table, column, last: maxOf([String(connection.select(COUNTER, [table])[0]?.[0])]) };
}

export class SqliteProbe implements DatabaseProbe {
  readonly #database: SqliteDatabase;
  readonly #clock: Clock;

  constructor(database: SqliteDatabase, clock: Clock) {
    this.#database = database;
    this.#clock = clock;
  }

  async openRanges(): Promise<undefined> {}

  readSequences({ name }: ProbedTable, signal: AbortSignal): Promise<SequenceValues> {
    return inSqlite(this.#database, 'read', { clock: this.#clock, signal }, (connection) => {
      const counter = readCounter(connection, name);
      return new Map(counter?.last === undefined ? [] : [[counter.column, counter.last]]);
    });
  }

  advanceSequences(
    { name }: ProbedTable,
    used: SequenceValues,
    signal: AbortSignal,
  ): Promise<SequenceValues> {
    return inSqlite(this.#database, 'write', { clock: this.#clock, signal }, (connection) => {
      const counter = readCounter(connection, name);
      if (counter === undefined) return new Map();
      const last = maxOf([counter.last, used.get(counter.column), 0n]) ?? 0n;
      connection.run('delete from sqlite_sequence where name = ?', [counter.table]);
      connection.run('insert into sqlite_sequence values (?, ?)', [counter.table, last]);
      return new Map([[counter.column, last]]);
    });
  }

  /** A file has one writer at a time, and SQLite does not show which tables it writes. */
  async hasOpenWrites(_table: ProbedTable, signal: AbortSignal): Promise<boolean> {
    try {
      return await inSqlite(this.#database, 'write', { clock: this.#clock, signal }, () => false);
    } catch (error) {
      if (error instanceof CoxswainError && error.retryable && !signal.aborted) return true;
      throw error;
    }
  }
}
