// The catalog of a target in SQLite, and the statements that correct it.

import { randomBytes } from 'node:crypto';
import { reasonOf } from '../../lib/error-helpers.ts';
import { hashText, list, quoteName } from '../shared/sql-text.ts';
import type { TargetCatalog } from '../sink/dialect.ts';
import {
  baseTypeOf,
  mayBeNull,
  type SourceColumn,
  type SourceTable,
  type StoredTable,
  type TargetTable,
} from '../sink/schema.ts';
import { CREATED_MARK, type TableDesign } from '../sink/table-design.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import type { SqliteIndex } from './sqlite-catalog.ts';
import { readSqliteDesign } from './sqlite-design.ts';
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

  readDesign(id: string): TableDesign {
    return readSqliteDesign(this.#connection, id);
  }

  readLayouts(tables: readonly SqliteTargetTable[]): readonly string[] {
    const version = String(this.#connection.select('pragma schema_version')[0]);
    return tables.map(() => version);
  }

  readMarks(tables: readonly SqliteTargetTable[], stream: string): readonly (readonly string[])[] {
    const marks = this.#readMarks(stream);
    return tables.map(({ stored }) =>
      marks.flatMap(([name, table]) => (table === stored.id ? [name] : [])),
    );
  }

  /**
   * A table that is dropped and created again looks the same in SQLite's schema, but has lost its
   * triggers. So the mark is a trigger that never runs, with a random name.
   */
  setMarks(tables: readonly SqliteTargetTable[], stream: string): void {
    const marks = this.#readMarks(stream);
    for (const [name, table] of marks) {
      if (!tables.some(({ stored }) => stored.id === table)) this.execute(`drop trigger ${name}`);
    }
    for (const { sql, stored } of tables) {
      if (marks.some(([, table]) => table === stored.id)) continue;
      const name = markPrefix(stream) + randomBytes(4).toString('hex');
      this.execute(`create trigger ${name} after update on ${sql} when 0 begin select 1; end`);
    }
  }

  #readMarks(stream: string): readonly (readonly [trigger: string, table: string])[] {
    const text = "select name, tbl_name from sqlite_schema where type = 'trigger' and name glob ?";
    const rows = this.#connection.select(text, [`${markPrefix(stream)}*`]);
    return rows.map(([name, table]) => [String(name), String(table)]);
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

function markPrefix(stream: string): string {
  return `coxswain_target_${hashText(stream)}_`;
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
  [/^(numeric|decimal)\(\d+(, ?0)?\)$/i, 'integer'],
  [/^(numeric|decimal)(\(.*\))?$/i, 'numeric'],
  [/^(real|float\d?|double precision)$/i, 'real'],
  [/^bytea$/i, 'blob'],
];

/** A number with more digits than SQLite keeps is rejected. As text, it would sort wrongly. */
function typeOf(column: SourceColumn): string {
  // Outside a strict table, only a column without a type keeps any value as it is.
  if (column.dialect === 'sqlite') return column.type.replace(/^any\b/i, '');
  return TYPES.find(([pattern]) => pattern.test(baseTypeOf(column)))?.[1] ?? 'text';
}

function defineColumn(column: SourceColumn): string {
  return `${quoteName(column.target)} ${typeOf(column)}`.trim();
}

export function proposeTable({ clauses, columns, key, mapping }: SourceTable): string {
  const added = (column: string | undefined, separator: string) =>
    list(clauses?.filter((each) => each.column === column) ?? [], ({ sql }) => separator + sql, '');
  const definitions = list(
    columns,
    (each) => defineColumn(each) + (mayBeNull(each) ? '' : ' not null') + added(each.target, ' '),
  );
  const names = list(key, ({ target }) => quoteName(target));
  // SQLite numbers only a key of one integer. Without this word, it uses deleted ids again.
  const isNumbered = key.every(
    (each) => each.native?.isIdentity && /^integer$/i.test(typeOf(each)),
  );
  const primary = `primary key (${names}${isNumbered && key.length === 1 ? ' autoincrement' : ''})`;
  const rest = added(undefined, ', ') + (clauses ? ` /* ${CREATED_MARK} */` : '');
  return `create table ${quoteName(mapping.target)} (${definitions}, ${primary}${rest})`;
}
