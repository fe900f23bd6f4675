// What both sources for MariaDB and MySQL do alike: they read the present rows of their tables.
import type { Change, PageQuery, RejectedRow, Row, RowKey } from '../../contracts/index.ts';
import { keysIn } from '../shared/row-name.ts';
import type { SqlDatabase } from '../shared/sql-database.ts';
import { withConnection } from '../shared/transaction.ts';
import { UnreadableRows } from '../shared/unreadable-rows.ts';
import { errorNumberOf } from './from-mysql2.ts';
import type { MysqlInstallerOptions } from './mysql-installer.ts';
import { lookUpMysql, readLastMysqlKey, readMysqlPage } from './mysql-row-reader.ts';
import type { MysqlTable } from './mysql-source-table.ts';
import { LOCK_WAIT_TIMEOUT } from './mysql-table-lock.ts';

export class MysqlTableReader {
  readonly #database: SqlDatabase;
  protected readonly unreadable: UnreadableRows;
  protected tables: readonly MysqlTable[] = [];

  constructor({ clock, database }: MysqlInstallerOptions, unreadable?: UnreadableRows) {
    this.#database = database;
    this.unreadable = unreadable ?? new UnreadableRows(database.label, clock);
  }

  get refused(): readonly RejectedRow[] {
    return this.unreadable.all;
  }

  guessFullName(table: string): Promise<string> {
    return Promise.resolve(`${this.#database.label}.${table}`);
  }

  isLockTimeout(error: unknown): boolean {
    return errorNumberOf(error) === LOCK_WAIT_TIMEOUT;
  }

  readPage(query: PageQuery, signal: AbortSignal): Promise<readonly Change[]> {
    const table = this.tables.find(({ shape }) => shape.name === query.table);
    if (table === undefined) return Promise.resolve([]);
    const unreadable = this.unreadable;
    return withConnection(this.#database, signal, (connection) =>
      unreadable.readPage(() => readMysqlPage({ connection, table, unreadable }, query)),
    );
  }

  async readLastKey(name: string, signal: AbortSignal): Promise<Row | undefined> {
    const table = this.tables.find(({ shape }) => shape.name === name);
    if (table === undefined) return undefined;
    return withConnection(this.#database, signal, (each) => readLastMysqlKey(each, table));
  }

  readRows(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#lookUp(keys, false, signal);
  }

  findMissing(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#lookUp(keys, true, signal);
  }

  #lookUp(
    keys: readonly RowKey[],
    isMissing: boolean,
    signal: AbortSignal,
  ): Promise<readonly Change[]> {
    return withConnection(this.#database, signal, async (connection) => {
      const changes: (readonly Change[])[] = [];
      for (const table of this.tables) {
        const own = keysIn(table.shape.name, keys);
        const reading = { connection, table, unreadable: this.unreadable, isMissing };
        changes.push(await lookUpMysql(reading, own));
      }
      return changes.flat();
    });
  }
}
