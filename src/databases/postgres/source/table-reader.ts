// The base class of both PostgreSQL sources. It describes the tables, detects that they have been
// altered, and reads their current rows.

import type {
  Change,
  Clock,
  DescribeOptions,
  PageQuery,
  RejectedRow,
  Row,
  RowKey,
  SourceDescription,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { findInAnySpelling, type KeyTuple } from '../../shared/key-spellings.ts';
import type { CopiedPage } from '../../shared/packed-rows.ts';
import { keysIn } from '../../shared/row-name.ts';
import { migratedSource } from '../../shared/source-errors.ts';
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { BEGIN_READING, quoteName } from '../../shared/sql-text.ts';
import { type DescribedTables, describeEach } from '../../shared/suspended-tables.ts';
import type { TableMapping } from '../../shared/table-options.ts';
import {
  hasLostTrait,
  mappingTrait,
  type TableTraits,
  traitsOf,
} from '../../shared/table-traits.ts';
import { inTransaction, withConnection } from '../../shared/transaction.ts';
import { isAboutValues, UnreadableRows } from '../../shared/unreadable-rows.ts';
import { findTable } from '../catalog.ts';
import { readTableName } from '../table-name.ts';
import { isLockTimeout } from './capture-installer.ts';
import { readCopiedPage } from './packed-reader.ts';
import {
  readAround,
  readLastKey,
  readPage,
  readPageAround,
  spellPostgresKey,
} from './row-reader.ts';
import { type PostgresSourceTable, readSourceTable } from './source-table.ts';
import { IS_REWRITTEN, newPartitions, readStates } from './table-state.ts';

/**
 * A read of several tables can form a deadlock with a migration that locks them in another order.
 * The read must give up before the server aborts the migration, after `deadlock_timeout` (1 s).
 */
const LOCK_TIMEOUT = "set local lock_timeout = '400ms'";

/** Amazon Aurora refuses the functions of the write-ahead log, unless `wal_level` is `logical`. */
const SERVER = `
  select current_setting('server_version_num')::int >= 130000, pg_is_in_recovery(),
    to_regproc('aurora_version') is null or current_setting('wal_level') = 'logical',
    system_identifier::text || '/' || current_database() from pg_control_system()`;

export interface ComparedTables {
  readonly traits: TableTraits;
  /** The tables whose rows may have changed unnoticed since the known traits were read. */
  readonly changed: readonly string[];
  /** A table that is no longer as it was described. */
  readonly altered: string | undefined;
}

export abstract class TableReader {
  protected readonly database: SqlDatabase;
  protected readonly unreadable: UnreadableRows;
  readonly #mappings: readonly TableMapping[];
  protected tables: readonly PostgresSourceTable[] = [];
  protected isStandby = false;
  /** Whether the server reports positions in its write-ahead log. */
  protected hasWal = true;
  /** The name of the triggers that capture changes; null if there are none. */
  protected abstract readonly trigger: string | null;

  constructor(database: SqlDatabase, mappings: readonly TableMapping[], clock: Clock) {
    this.database = database;
    this.#mappings = mappings;
    this.unreadable = new UnreadableRows(database.label, clock);
  }

  get refused(): readonly RejectedRow[] {
    return this.unreadable.all;
  }

  /** Rejects with ERR_SCHEMA if this kind of source cannot follow the table. */
  protected abstract checkTable(
    connection: SqlConnection,
    table: PostgresSourceTable,
    options: DescribeOptions,
  ): Promise<void>;

  /** Whether a partition that is new has rows that this source is not going to find. */
  protected abstract hasUncapturedRows(
    connection: SqlConnection,
    table: PostgresSourceTable,
    condition: string,
    partition: string,
  ): Promise<boolean>;

  /** A condition that holds if all that a snapshot has shown so far survives a crash. */
  protected abstract isDurable(): string;

  /** Called when that condition did not hold, before rows are passed on. */
  protected abstract makeDurable(signal: AbortSignal): Promise<void>;

  /** Lets a subclass add to the changes what it reads from the same snapshot. */
  protected annotate(_: SqlConnection, changes: readonly Change[]): Promise<readonly Change[]> {
    return Promise.resolve(changes);
  }

  describe(signal: AbortSignal, options: DescribeOptions = {}): Promise<SourceDescription> {
    return inTransaction(this.database, BEGIN_READING, signal, async (connection) => {
      const [isNew, isStandby, hasWal, identity] = (await connection.query(SERVER)).rows[0] ?? [];
      if (isNew !== 't') {
        const message = `${this.database.label}: PostgreSQL 13 or later is needed`;
        throw new CoxswainError('ERR_DATABASE', message);
      }
      this.isStandby = isStandby === 't';
      this.hasWal = hasWal === 't';
      const { suspended, tables } = await this.readTables(connection, options);
      this.tables = tables;
      return {
        database: String(identity),
        tables: tables.map(({ shape }) => shape),
        suspended,
        objections: this.trigger === null ? [] : tables.flatMap(({ objections }) => objections),
      };
    });
  }

  guessFullName(table: string, signal: AbortSignal): Promise<string> {
    return withConnection(this.database, signal, async (connection) => {
      const found = await findTable(connection, this.database.label, table);
      if (found !== undefined) return found.sql;
      const current = (await connection.query('select current_schema()')).rows[0]?.[0];
      const names = readTableName(table);
      const { name, schema } = (table.includes('"') ? names.at(-1) : names[0]) ?? { name: table };
      return `${quoteName(schema ?? current ?? 'public')}.${quoteName(name)}`;
    });
  }

  isLockTimeout(error: unknown): boolean {
    return isLockTimeout(error);
  }

  protected readTable(
    connection: SqlConnection,
    mapping: TableMapping,
  ): Promise<PostgresSourceTable> {
    return readSourceTable(connection, this.database.label, mapping);
  }

  protected readTables(
    connection: SqlConnection,
    options: DescribeOptions,
    mappings: readonly TableMapping[] = this.#mappings,
  ): Promise<DescribedTables<PostgresSourceTable>> {
    return describeEach(mappings, options, async (mapping) => {
      const table = await this.readTable(connection, mapping);
      await this.checkTable(connection, table, options);
      return table;
    });
  }

  /** Must run in a transaction. A table without known traits counts as unchanged. */
  protected async compareTables(
    connection: SqlConnection,
    tables: readonly PostgresSourceTable[],
    known: TableTraits | undefined,
  ): Promise<ComparedTables> {
    const states = await readStates(connection, tables, this.trigger);
    const altered = tables.find(({ definition }, at) => states[at]?.definition !== definition);
    const traits: (readonly [string, readonly string[]])[] = [];
    const changed: string[] = [];
    for (const [at, table] of tables.entries()) {
      const { name } = table.shape;
      const before = traitsOf(known, name);
      const now = [mappingTrait(table.mapping), ...(states[at]?.traits ?? [])];
      traits.push([name, now]);
      if (before.length === 0 || altered !== undefined) continue;
      const added = newPartitions(before, now);
      if (hasLostTrait(before, now) || (await this.#isLoaded(connection, table, added))) {
        changed.push(name);
      }
    }
    return { traits: Object.fromEntries(traits), changed, altered: altered?.shape.name };
  }

  /** Whether one of these partitions came with rows. They are read through their table. */
  async #isLoaded(
    connection: SqlConnection,
    table: PostgresSourceTable,
    partitions: readonly string[],
  ): Promise<boolean> {
    for (const oid of partitions) {
      if (!table.canReadAll) return true;
      const text = 'select pg_get_partition_constraintdef($1::oid)';
      const bounds = (await connection.query(text, [oid])).rows[0]?.[0] ?? 'true';
      const condition = `tableoid = ${oid} and ${bounds}`;
      if (await this.hasUncapturedRows(connection, table, condition, oid)) return true;
    }
    return false;
  }

  /** Rejects unless the stream can continue with these tables. Returns their present traits. */
  protected async checkTables(
    connection: SqlConnection,
    tables: readonly PostgresSourceTable[],
    known: TableTraits | undefined,
  ): Promise<TableTraits> {
    const { altered, changed, traits } = await this.compareTables(connection, tables, known);
    const name = altered ?? changed[0];
    if (name !== undefined) throw migratedSource(this.database, `table ${name} has been altered`);
    const followed = new Set(tables.map(({ mapping }) => mapping));
    const suspended = this.#mappings.filter((mapping) => !followed.has(mapping));
    const [back] = (await this.readTables(connection, { isPartial: true }, suspended)).tables;
    if (back !== undefined) throw this.stale(`table ${back.shape.name} can be followed again`);
    return traits;
  }

  /** Returns an error that makes the stream reopen. `open` then decides what has to be copied. */
  protected stale(reason: string): CoxswainError {
    const message = `${this.database.label}: ${reason}`;
    return new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }

  /** Runs `work` in one snapshot. `work` adds each table whose rows it queries to `read`. */
  protected async inSnapshot<T>(
    signal: AbortSignal,
    work: (connection: SqlConnection, read: Set<PostgresSourceTable>) => Promise<T>,
  ): Promise<T> {
    const begin = `${BEGIN_READING}; ${LOCK_TIMEOUT}`;
    const done = await inTransaction(this.database, begin, signal, async (connection) => {
      const read = new Set<PostgresSourceTable>();
      const result = await work(connection, read);
      const catalogs = [...read].map(({ catalog }) => catalog);
      const values = [catalogs.map(({ oid }) => oid), catalogs.map(({ sql }) => sql)];
      const { rows } = await connection.query(
        `select ${IS_REWRITTEN}, ${this.isDurable()}`,
        values,
      );
      const [isRewritten, isDurable] = rows[0] ?? [];
      if (isRewritten === 't') throw this.stale('a table was rewritten while it was being read');
      return { result, isDurable };
    });
    if (done.isDurable !== 't') await this.makeDurable(signal);
    return done.result;
  }

  async readPage(query: PageQuery, signal: AbortSignal): Promise<readonly Change[]> {
    const table = this.tables.find(({ shape }) => shape.name === query.table);
    if (table === undefined) return [];
    const { unreadable } = this;
    const inSnapshot = (work: (connection: SqlConnection) => Promise<readonly Change[]>) =>
      this.inSnapshot(signal, async (connection, read) => {
        read.add(table);
        return this.annotate(connection, await work(connection));
      });
    try {
      return unreadable.settle(await inSnapshot((each) => readPage(each, table, query)));
    } catch (error) {
      if (!isAboutValues(error)) throw error;
      return unreadable.readPage(() =>
        inSnapshot((connection) => readPageAround({ connection, table, unreadable }, query)),
      );
    }
  }

  async readLastKey(name: string, signal: AbortSignal): Promise<Row | undefined> {
    const table = this.tables.find(({ shape }) => shape.name === name);
    if (table === undefined) return undefined;
    return this.inSnapshot(signal, (connection, read) => {
      read.add(table);
      return readLastKey(connection, table);
    });
  }

  /** Resolves with undefined if the driver has no `copy`, or a row may be unreadable. */
  async readCopied(query: PageQuery, signal: AbortSignal): Promise<CopiedPage | undefined> {
    const table = this.tables.find(({ shape }) => shape.name === query.table);
    if (table === undefined || this.unreadable.hasRowsOf(query.table)) return undefined;
    try {
      return await this.inSnapshot(signal, async (connection, read) => {
        const { copy } = connection;
        read.add(table);
        return copy === undefined ? undefined : readCopiedPage(connection, copy, table, query);
      });
    } catch (error) {
      if (isAboutValues(error)) return undefined;
      throw error;
    }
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
    return this.inSnapshot(signal, async (connection, read) => {
      const changes: (readonly Change[])[] = [];
      for (const table of this.tables) {
        const { shape } = table;
        const own = keysIn(shape.name, keys);
        if (own.length > 0) read.add(table);
        const spell = (text: string, at: number) => {
          const column = table.key[at];
          return column === undefined ? [] : spellPostgresKey(column, text);
        };
        const find = (values: readonly KeyTuple[]) =>
          readAround({ connection, table, unreadable: this.unreadable, isMissing }, values);
        changes.push(await findInAnySpelling({ shape, spell, find }, own));
      }
      return this.annotate(connection, changes.flat());
    });
  }
}
