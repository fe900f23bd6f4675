// The source of one direction of two-way tables. It sends each row with its version, and with the
// origins of its parents.

import type {
  Change,
  DescribeOptions,
  Logger,
  OpenedSource,
  Row,
  SourceDescription,
  SuspendedTable,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { silentLogger } from '../../host/index.ts';
import { type CatalogColumn, type CatalogTable, readTable } from '../postgres/catalog.ts';
import { CaptureInstaller } from '../postgres/source/capture-installer.ts';
import type { PostgresSourceTable } from '../postgres/source/source-table.ts';
import {
  PostgresTriggerSource,
  type TriggerSourceOptions,
} from '../postgres/source/trigger-source.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_IN_SOURCE, BEGIN_READING } from '../shared/sql-text.ts';
import { describeEach } from '../shared/suspended-tables.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { inTransaction, withConnection } from '../shared/transaction.ts';
import { type ColumnPairs, readColumnPairs, storeColumnPairs } from './column-pairs.ts';
import {
  type ParentRow,
  type Parents,
  readParents,
  readReferences,
  referenceId,
} from './references.ts';
import { restoreSequences } from './restore-sequences.ts';
import type { RowState } from './row-version.ts';
import { readRowStates } from './version-table.ts';
import {
  createVersionTriggers,
  dropUnusedVersions,
  findUnversioned,
  type TwoWayRole,
} from './version-triggers.ts';

export type VersionedChange = Change & {
  readonly state?: RowState | undefined;
  readonly parents?: Parents | undefined;
};

/** Versions are found by the text of their key, so equal keys must have equal texts. */
const ONE_TEXT =
  /^(smallint|integer|bigint|text|character varying|bpchar|uuid|boolean|bytea|date|timestamp.*e)$/;

function hasOneText({ fullType, isLoose, type }: CatalogColumn): boolean {
  return !isLoose && (ONE_TEXT.test(type) || /^numeric\(.*\)$/.test(fullType));
}

export class VersionedSource extends PostgresTriggerSource {
  readonly #role: TwoWayRole;
  readonly #installer: CaptureInstaller;
  readonly #other: SqlDatabase;
  readonly #logger: Logger;
  readonly #mappings: readonly TableMapping[];
  /** The tables in the other database, and the columns that both have. */
  #theirs: ReadonlyMap<TableMapping, CatalogTable> = new Map();
  readonly #pairs = new Map<TableMapping, ColumnPairs | undefined>();
  /** A new stream needs the same columns in both databases. */
  #mayNarrow = false;

  /** `other` is the database that this one is paired with. */
  constructor(options: TriggerSourceOptions, role: TwoWayRole, other: SqlDatabase) {
    super(options);
    this.#other = other;
    this.#logger = options.logger;
    this.#role = role;
    this.#mappings = options.tables;
    // `open` logs the same warnings.
    this.#installer = new CaptureInstaller({ ...options, logger: silentLogger });
  }

  /** The tables that the last `describe` has found. */
  get described(): readonly PostgresSourceTable[] {
    return this.tables;
  }

  /** The option `tables`, with the other database's names for the columns. */
  get mappings(): readonly TableMapping[] {
    return this.#mappings.map((mapping) => {
      const columns = this.#mayNarrow ? this.#pairs.get(mapping) : undefined;
      return columns === undefined ? mapping : { ...mapping, columns };
    });
  }

  /** The described tables that wait for a migration of the other database. */
  get narrowed(): readonly SuspendedTable[] {
    return this.tables.flatMap(({ catalog, mapping, shape: { name: table } }) => {
      const pairs = this.#pairs.get(mapping);
      const names = catalog.columns.flatMap(({ name }) => (pairs?.get(name) === name ? [] : name));
      if (pairs === undefined || names.length === 0) return [];
      const lacking = `${names.length === 1 ? 'column' : 'columns'} ${names.join(', ')}`;
      const fact = `${this.#other.label}: table ${table} lacks the ${lacking}`;
      const remedy = 'run the migration in both databases';
      return [{ table, reason: `${fact}; ${remedy}. The columns that both have are replicated` }];
    });
  }

  override async describe(
    signal: AbortSignal,
    options?: DescribeOptions,
  ): Promise<SourceDescription> {
    this.#mayNarrow = options?.isPartial === true;
    this.#theirs = await this.#readTheirTables(signal);
    return super.describe(signal, options);
  }

  #readTheirTables(signal: AbortSignal): Promise<ReadonlyMap<TableMapping, CatalogTable>> {
    return inTransaction(this.#other, BEGIN_READING, signal, async (connection) => {
      const { tables } = await describeEach(
        this.#mappings,
        { isPartial: true },
        async (mapping) => {
          const found = await readTable(connection, this.#other.label, mapping.name);
          return found ? [[mapping, found] as const] : [];
        },
      );
      return new Map(tables.flat());
    });
  }

  /** Leaves out the columns that the other database lacks. */
  protected override async readTable(
    connection: SqlConnection,
    mapping: TableMapping,
  ): Promise<PostgresSourceTable> {
    const whole = await super.readTable(connection, mapping);
    const other = this.#theirs.get(mapping);
    const columns = other && (await readColumnPairs(connection, whole.catalog, other));
    this.#pairs.set(mapping, columns);
    if (!this.#mayNarrow || !columns || columns.size === whole.columns.length) return whole;
    return { ...(await super.readTable(connection, { ...mapping, columns })), mapping };
  }

  protected override async checkTable(
    connection: SqlConnection,
    table: PostgresSourceTable,
    options: DescribeOptions,
  ): Promise<void> {
    const column = table.key.find((each) => !hasOneText(each));
    if (column === undefined) return super.checkTable(connection, table, options);
    const subject = `${this.database.label}: table ${table.shape.name} cannot be a two-way table`;
    const problem = `its key column ${column.name} has the type ${column.fullType}`;
    const accepted =
      'integers, numeric with a scale, uuid, bytea, boolean, dates, timestamps, ' +
      'and text with a deterministic collation';
    throw new CoxswainError('ERR_SCHEMA', `${subject}: ${problem}; accepted: ${accepted}`);
  }

  /** Both databases must record their deletes before either of them is copied. */
  async install(signal: AbortSignal): Promise<void> {
    await this.#installer.install(this.tables, signal);
    await this.#installVersions(signal);
  }

  /** Runs a statement that needs a lock, without keeping the application waiting. */
  alter(statement: string, signal: AbortSignal): Promise<void> {
    return this.#installer.runLocked(signal, (connection) => connection.query(statement));
  }

  override async open(
    cursor: string | undefined,
    stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    const opened = await super.open(cursor, stream, signal).catch(async (error: unknown) => {
      if (this.mayBeRestored) await this.#restoreSequences(signal);
      throw error;
    });
    if (cursor !== undefined) await this.#restoreSequences(signal);
    await this.#installVersions(signal);
    await inTransaction(this.database, BEGIN_IN_SOURCE, signal, async (connection) => {
      for (const { catalog, mapping } of this.tables) {
        const [other, pairs] = [this.#theirs.get(mapping), this.#pairs.get(mapping)];
        if (other && pairs) await storeColumnPairs(connection, catalog, other, pairs);
      }
    });
    return opened;
  }

  #restoreSequences(signal: AbortSignal): Promise<void> {
    const { database, mayBeRestored: isNoticed, tables } = this;
    const restore = { database, other: this.#other, tables, isNoticed, logger: this.#logger };
    return restoreSequences(restore, signal);
  }

  async #installVersions(signal: AbortSignal): Promise<void> {
    for (const table of await this.#findUnversioned(signal)) {
      const text = createVersionTriggers(table, this.#role).join(';');
      await this.#installer.runLocked(signal, (connection) => connection.query(text));
    }
  }

  #findUnversioned(signal: AbortSignal): Promise<readonly CatalogTable[]> {
    const tables = this.tables.map(({ catalog }) => catalog);
    return withConnection(this.database, signal, (each) =>
      findUnversioned(each, tables, this.#role),
    );
  }

  override async checkLayout(signal: AbortSignal): Promise<void> {
    await super.checkLayout(signal);
    await this.#checkVersions(signal);
  }

  override async release(cursor: string, signal: AbortSignal): Promise<string> {
    await this.#checkVersions(signal);
    return super.release(cursor, signal);
  }

  async #checkVersions(signal: AbortSignal): Promise<void> {
    const [table] = await this.#findUnversioned(signal);
    if (table !== undefined) throw this.stale(`the triggers of ${table.name} have been altered`);
  }

  /** A `truncate` is left out: its trigger has recorded a delete for each row. */
  protected override async annotate(
    connection: SqlConnection,
    changes: readonly Change[],
  ): Promise<readonly VersionedChange[]> {
    const parts: (readonly VersionedChange[])[] = [];
    const tables = this.tables.map(({ catalog: { sql }, key, shape: { name } }) => ({
      name,
      sql,
      key,
    }));
    const hasPuts = changes.some(({ type }) => type === 'put');
    const references = hasPuts ? await readReferences(connection, tables) : [];
    for (const table of tables) {
      const own = changes.flatMap((each) =>
        each.type !== 'truncate' && each.table === table.name ? [each] : [],
      );
      const keys = own.map((change) => change.key);
      const states = await readRowStates(connection, table, keys);
      const parents = new Map<Row, Map<string, ParentRow>>();
      for (const reference of references.filter(({ child }) => child === table)) {
        const id = referenceId(reference);
        for (const [key, parent] of await readParents(connection, reference, keys)) {
          parents.set(key, (parents.get(key) ?? new Map()).set(id, parent));
        }
      }
      parts.push(own.map((it, at) => ({ ...it, state: states[at], parents: parents.get(it.key) })));
    }
    return parts.flat();
  }

  override async forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    await super.forget(cursor, signal);
    await this.#installer.runLocked(signal, dropUnusedVersions);
  }
}
