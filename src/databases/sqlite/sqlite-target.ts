// The catalog of a target in SQLite, and the statements that correct it.

import { reasonOf } from '../../lib/error-helpers.ts';
import { list, quoteName } from '../shared/sql-text.ts';
import type { TargetCatalog } from '../sink/dialect.ts';
import {
  baseTypeOf,
  mayBeNull,
  type SourceColumn,
  type SourceTable,
  type StoredTable,
  type TargetTable,
} from '../sink/schema.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import type { SqliteIndex } from './sqlite-catalog.ts';
import { sqliteCodeOf } from './sqlite-error.ts';
import { keyIndexes, readStoredTable, type SqliteStoredColumn } from './sqlite-schema.ts';

export type SqliteTargetTable = TargetTable<SqliteStoredColumn>;

export class SqliteTarget implements TargetCatalog<SqliteStoredColumn> {
  readonly #connection: SqliteConnection;
  readonly #label: string;

  constructor(connection: SqliteConnection, label: string) {
    this.#connection = connection;
    this.#label = label;
  }

  readIdentity(): string {
    return this.#label;
  }

  readTables(names: readonly string[]): readonly (StoredTable<SqliteStoredColumn> | undefined)[] {
    return names.map((name) => readStoredTable(this.#connection, this.#label, name));
  }

  readLayouts(tables: readonly SqliteTargetTable[]): readonly string[] {
    const version = String(this.#connection.select('pragma schema_version')[0]);
    return tables.map(() => version);
  }

  findObstacle(table: SqliteTargetTable): string | undefined {
    try {
      this.#connection.execute(`delete from ${table.sql} where false`);
    } catch (error) {
      // A file that is read-only is no fault of this table.
      if (sqliteCodeOf(error) !== 'SQLITE_ERROR') throw error;
      return `cannot be written (${reasonOf(error)}); correct or drop its triggers`;
    }
    // If only the source distinguishes 'a' from 'A', one row would replace the other.
    const loose = keyIndexOf(table).find(({ collation, name }) => {
      const { from } = table.key.find((column) => column.name === name) ?? {};
      // A source in SQLite names the collation of its key in the type.
      return collation !== 'BINARY' && from?.type.endsWith(`collate ${collation}`) !== true;
    });
    if (loose === undefined) return undefined;
    const problem = `compares its key by ${loose.collation}, which the source does not`;
    const aside = `alter table ${table.sql} rename to ${quoteName(`${table.stored.id} before`)}`;
    return `${problem}: ${aside}; ${proposeTable(table.from)}`;
  }

  checkReplica(): undefined {
    return undefined;
  }

  proposeTables(tables: readonly SourceTable[]): readonly string[] {
    return tables.map(proposeTable);
  }

  proposeColumns(
    { sql }: StoredTable<SqliteStoredColumn>,
    columns: readonly SourceColumn[],
  ): readonly string[] {
    return columns.map((column) => `alter table ${sql} add column ${defineColumn(column)}`);
  }

  execute(statement: string): void {
    this.#connection.execute(statement);
  }
}

/** The unique index on the columns of the key. It compares them exactly if one does. */
export function keyIndexOf({ key }: SqliteTargetTable): SqliteIndex['columns'] {
  const indexes = key[0] === undefined ? [] : keyIndexes(key[0].table);
  const fitting = indexes.filter(
    (columns) =>
      columns.length === key.length &&
      columns.every(({ name }) => key.some((column) => column.name === name)),
  );
  const exact = fitting.find((columns) => columns.every(({ collation }) => collation === 'BINARY'));
  return exact ?? fitting[0] ?? [];
}

const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^(smallint|int|integer|bigint|bool|boolean)$/i, 'integer'],
  [/^(real|float\d?|double precision)$/i, 'real'],
  [/^bytea$/i, 'blob'],
];

/** The type that keeps every value. */
function typeOf(column: SourceColumn): string {
  // Outside a strict table, only a column without a type keeps any value as it is.
  if (column.dialect === 'sqlite') return column.type.replace(/^any\b/i, '');
  return TYPES.find(([pattern]) => pattern.test(baseTypeOf(column)))?.[1] ?? 'text';
}

function defineColumn(column: SourceColumn): string {
  return `${quoteName(column.target)} ${typeOf(column)}`.trim();
}

export function proposeTable({ columns, key, mapping }: SourceTable): string {
  const definitions = list(
    columns,
    (each) => defineColumn(each) + (mayBeNull(each) ? '' : ' not null'),
  );
  const names = list(key, ({ target }) => quoteName(target));
  return `create table ${quoteName(mapping.target)} (${definitions}, primary key (${names}))`;
}
