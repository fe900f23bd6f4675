// The counter of a table's `autoincrement` key, foreign keys and open transactions in SQLite. It
// has no hash function, so its rows are compared one by one.

import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  type DatabaseProbe,
  type ForeignKeyCheck,
  type MovedSequences,
  maxOf,
  type Numbering,
  type ProbedTable,
  type SequenceValues,
} from '../shared/database-probe.ts';
import { quoteName } from '../shared/sql-text.ts';
import type { SqliteConnection, SqliteDatabase } from './from-sqlite.ts';
import { QUOTED } from './sqlite-design.ts';
import { inSqlite, writeSqliteSource } from './sqlite-error.ts';
import { quoteSqliteText } from './sqlite-triggers.ts';

const TABLE = `select name as c0, sql as c1 from sqlite_schema
  where type = 'table' and name = ? collate nocase`;
const KEY = 'select name as c0 from pragma_table_info(?) where pk = 1';
/** An integer key is the row's own number, unless it has an index, as in a table without rowid. */
const ROW_NUMBER = `select name as c0 from pragma_table_info(?) where pk = 1
  and not exists (select 1 from pragma_index_list(?) where origin = 'pk')`;
const FOREIGN_KEYS = `select distinct m.name as c0, f."table" as c1, f.id as c2
  from sqlite_schema m join pragma_foreign_key_list(m.name) f where m.type = 'table' order by 1, 3`;
const COUNTER = 'select seq as c0 from sqlite_sequence where name = ?';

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

  readSequences(
    { name }: ProbedTable,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, Numbering>> {
    return inSqlite(this.#database, 'read', { clock: this.#clock, signal }, (connection) => {
      const last = readCounter(connection, name)?.last;
      return new Map(
        connection.select(ROW_NUMBER, [name, name]).map(([key]) => [`${key}`, { last }]),
      );
    });
  }

  advanceSequences(
    { name }: ProbedTable,
    used: SequenceValues,
    isDryRun: boolean,
    signal: AbortSignal,
  ): Promise<MovedSequences> {
    return inSqlite(this.#database, 'write', { clock: this.#clock, signal }, (connection) => {
      const counter = readCounter(connection, name);
      if (counter === undefined) return new Map();
      const last = maxOf([counter.last, used.get(counter.column), 0n]) ?? 0n;
      if (!isDryRun) {
        connection.run('delete from sqlite_sequence where name = ?', [counter.table]);
        connection.run('insert into sqlite_sequence values (?, ?)', [counter.table, last]);
      }
      return new Map([[counter.column, last]]);
    });
  }

  readForeignKeys(
    tables: readonly ProbedTable[],
    signal: AbortSignal,
  ): Promise<readonly ForeignKeyCheck[]> {
    const wanted = new Set(tables.map(({ name }) => name.toLowerCase()));
    return inSqlite(this.#database, 'read', { clock: this.#clock, signal }, (connection) =>
      connection.select(FOREIGN_KEYS).flatMap((row) => {
        const [child = '', parent = '', id] = row.map(String);
        if (![child, parent].some((name) => wanted.has(name.toLowerCase()))) return [];
        const check = `pragma_foreign_key_check(${quoteSqliteText(child)})`;
        return [{ child, parent, query: `select 1 from ${check} where fkid = ${id}` }];
      }),
    );
  }

  /** SQLite has no statistics by default, but counts a table by its pages. */
  estimateRows(name: string, signal: AbortSignal): Promise<number | undefined> {
    return this.countRows(`select 1 from ${quoteName(name)}`, signal);
  }

  countRows(query: string, signal: AbortSignal): Promise<number> {
    return inSqlite(this.#database, 'read', { clock: this.#clock, signal }, (connection) =>
      Number(connection.select(`select count(*) as c0 from (${query})`)[0]?.[0]),
    );
  }

  /** A file has one writer at a time, and SQLite does not show which tables it writes. */
  async hasOpenWrites(_table: ProbedTable, signal: AbortSignal): Promise<boolean> {
    try {
      return await writeSqliteSource(this.#database, { clock: this.#clock, signal }, () => false);
    } catch (error) {
      if (error instanceof CoxswainError && error.retryable && !signal.aborted) return true;
      throw error;
    }
  }
}
