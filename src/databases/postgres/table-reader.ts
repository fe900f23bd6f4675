// What all sources in PostgreSQL have in common: which tables there are, and reading rows as they
// are now.
import type { Change, PageQuery, RowKey, SourceDescription } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { CopiedPage } from '../shared/packed-rows.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { inTransaction } from '../shared/transaction.ts';
import { readCopiedPage } from './packed-reader.ts';
import {
  findMissing,
  readByKeys,
  readDescription,
  readPage,
  type SourceTable,
  withForeignKeys,
} from './row-reader.ts';

export class TableReader {
  protected readonly database: SqlDatabase;
  readonly #mappings: readonly TableMapping[];
  protected tables: readonly SourceTable[] = [];
  protected isStandby = false;

  constructor(database: SqlDatabase, mappings: readonly TableMapping[]) {
    this.database = database;
    this.#mappings = mappings;
  }

  async describe(signal: AbortSignal): Promise<SourceDescription> {
    const { database } = this;
    const described = await inTransaction(database, BEGIN_READING, signal, async (connection) => {
      await this.#checkServer(connection);
      return readDescription(connection, database.label, this.#mappings);
    });
    this.tables = described.tables;
    return described.description;
  }

  async #checkServer(connection: SqlConnection): Promise<void> {
    const text = "select current_setting('server_version_num')::int >= 130000, pg_is_in_recovery()";
    const [isNew, isStandby] = (await connection.query(text)).rows[0] ?? [];
    const { label } = this.database;
    if (isNew !== 't') {
      throw new CoxswainError('ERR_DATABASE', `${label}: PostgreSQL 13 or later is needed`);
    }
    this.isStandby = isStandby === 't';
  }

  readPage(query: PageQuery, signal: AbortSignal): Promise<readonly Change[]> {
    const table = this.tables.find(({ shape }) => shape.name === query.table);
    if (table === undefined) return Promise.resolve([]);
    return inTransaction(this.database, BEGIN_READING, signal, (each) =>
      readPage(each, table, query),
    );
  }

  /** Resolves with undefined if the driver has no `copy`. */
  readCopied(query: PageQuery, signal: AbortSignal): Promise<CopiedPage | undefined> {
    const table = this.tables.find(({ shape }) => shape.name === query.table);
    if (table === undefined) return Promise.resolve(undefined);
    return inTransaction(this.database, BEGIN_READING, signal, async (connection) => {
      const { copy } = connection;
      return copy === undefined ? undefined : readCopiedPage(connection, copy, table, query);
    });
  }

  readRows(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#lookUp(readByKeys, keys, signal);
  }

  findMissing(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    return this.#lookUp(findMissing, keys, signal);
  }

  #lookUp(
    read: typeof readByKeys,
    keys: readonly RowKey[],
    signal: AbortSignal,
  ): Promise<readonly Change[]> {
    return inTransaction(this.database, BEGIN_READING, signal, async (connection) => {
      const changes: (readonly Change[])[] = [];
      for (const table of this.tables) {
        const { key, name } = table.shape;
        const values = keys
          .filter((each) => each.table === name)
          .map((each) => key.map((column) => each.key[column] ?? null));
        changes.push(await withForeignKeys(read, connection, table, values));
      }
      return changes.flat();
    });
  }
}
