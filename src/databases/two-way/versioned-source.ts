// The source of one direction of two-way tables. It sends each row with its version.

import type { Change, DescribeOptions, Logger, OpenedSource } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { silentLogger } from '../../host/index.ts';
import type { CatalogColumn, CatalogTable } from '../postgres/catalog.ts';
import { CaptureInstaller } from '../postgres/source/capture-installer.ts';
import type { PostgresSourceTable } from '../postgres/source/source-table.ts';
import {
  PostgresTriggerSource,
  type TriggerSourceOptions,
} from '../postgres/source/trigger-source.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { withConnection } from '../shared/transaction.ts';
import { restoreSequences } from './restore-sequences.ts';
import type { RowState } from './row-version.ts';
import { readRowStates } from './version-table.ts';
import {
  createVersionTriggers,
  dropUnusedVersions,
  findUnversioned,
  type TwoWayRole,
} from './version-triggers.ts';

export type VersionedChange = Change & { readonly state?: RowState | undefined };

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

  /** `other` is the database that this one is paired with. */
  constructor(options: TriggerSourceOptions, role: TwoWayRole, other: SqlDatabase) {
    super(options);
    this.#other = other;
    this.#logger = options.logger;
    this.#role = role;
    // `open` logs the same warnings.
    this.#installer = new CaptureInstaller({ ...options, logger: silentLogger });
  }

  /** The tables that the last `describe` has found. */
  get described(): readonly PostgresSourceTable[] {
    return this.tables;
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
    for (const { catalog, key, shape } of this.tables) {
      const own = changes.flatMap((each) =>
        each.type !== 'truncate' && each.table === shape.name ? [each] : [],
      );
      const keys = own.map((change) => change.key);
      const states = await readRowStates(connection, { sql: catalog.sql, key }, keys);
      parts.push(own.map((change, at) => ({ ...change, state: states[at] })));
    }
    return parts.flat();
  }

  override async forget(cursor: string | undefined, signal: AbortSignal): Promise<void> {
    await super.forget(cursor, signal);
    await this.#installer.runLocked(signal, dropUnusedVersions);
  }
}
