// Finds out which table of SQLite takes the rows of a table of the source, and whether it can.
// Errors have the statement that corrects the target.
import type { ColumnShape, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { list, quoteName } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import { readSqliteTable, type SqliteIndex, type SqliteTable } from './sqlite-catalog.ts';
import type { TargetField } from './sqlite-fit.ts';
import type { KeyedRows } from './sqlite-keys.ts';
import { affinityOf } from './sqlite-values.ts';

export interface SqliteTarget extends KeyedRows {
  /** The name that the host gave to the table. */
  readonly name: string;
  /** Its name in the target. */
  readonly target: string;
  readonly key: readonly TargetField[];
  /** Those of the key come first. */
  readonly fields: readonly TargetField[];
  /** Whether a row can be deleted and written again without losing anything else. */
  readonly isReplaceable: boolean;
}

export function matchSqliteTable(
  connection: SqliteConnection,
  database: string,
  shape: TableShape,
  mapping: TableMapping,
  isExact: boolean,
): SqliteTarget {
  const nameOf = (name: string) => mapping.columns?.get(name) ?? name;
  const refuse = (reason: string, statement: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${mapping.target} ${reason}: ${statement}`);
  const define = ({ name, type }: ColumnShape) =>
    `${quoteName(nameOf(name))} ${isExact ? type : sqliteType(type)}`.trim();
  const keyNames = list(shape.key, (name) => quoteName(nameOf(name)));
  const definitions = list(
    shape.columns,
    (column) => `${define(column)}${column.isNullable ? '' : ' not null'}`,
  );
  const contents = `${definitions}, primary key (${keyNames})`;
  const create = `create table ${quoteName(mapping.target)} (${contents})`;
  const table = readSqliteTable(connection, database, mapping.target);
  if (table === undefined) throw refuse('does not exist', create);
  const { columns, isUtf8, name: target, sql } = table;
  const missing = shape.columns.find(
    (column) => !columns.some(({ name }) => isSameName(name, nameOf(column.name))),
  );
  if (missing !== undefined) {
    throw refuse('lacks a column', `alter table ${sql} add column ${define(missing)}`);
  }
  const all = shape.columns.flatMap((column): readonly TargetField[] => {
    const own = columns.find(({ name }) => isSameName(name, nameOf(column.name)));
    if (own === undefined || own.isGenerated) return [];
    const { name: source, type: sourceType } = column;
    const affinity = isExact ? affinityOf(sourceType) : own.affinity;
    return [
      {
        ...{ source, sourceType, affinity, isExact, sql: quoteName(own.name) },
        ...{ isBytes: !isExact && sourceType === 'bytea', targetAffinity: own.affinity },
      },
    ];
  });
  const key = shape.key.flatMap((name) => all.filter(({ source }) => source === name));
  const index = findKey(table, shape.key.map(nameOf));
  if (index === undefined) {
    const name = quoteName(`${target} key`);
    const statement = `create unique index ${name} on ${sql} (${keyNames})`;
    throw refuse('needs the key of the source', statement);
  }
  // If the source tells 'a' from 'A' and the target does not, one row would overwrite the other.
  const loose = index.find((each) => {
    const source = shape.columns.find(({ name }) => isSameName(nameOf(name), each.name));
    return !isExactly(each) && source?.type.endsWith(`collate ${each.collation}`) !== true;
  });
  if (loose !== undefined) {
    throw refuse(`compares its key by ${loose.collation}, which the source does not`, create);
  }
  const unfilled = columns.find(
    ({ hasDefault, isGenerated, isNullable, name }) =>
      !(hasDefault || isGenerated || isNullable) &&
      !all.some((each) => each.sql === quoteName(name)),
  );
  if (unfilled !== undefined) {
    const reason = `needs a value for ${unfilled.name}, which the source does not have`;
    throw refuse(`${reason}; create it anew, with a default`, create);
  }
  return {
    ...{ name: shape.name, target, sql, isUtf8, key },
    fields: [...key, ...all.filter((field) => !key.includes(field))],
    isReplaceable: all.length === columns.length,
  };
}

/** SQLite does not tell `Name` from `name`. */
function isSameName(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

/** The unique index on these columns, in any order. It compares them exactly if one does. */
function findKey(
  { key, uniques }: SqliteTable,
  names: readonly string[],
): SqliteIndex['columns'] | undefined {
  const isIndexed = uniques.some(({ isPrimary }) => isPrimary);
  const own = isIndexed ? [] : [key.map(({ name }) => ({ name, collation: 'BINARY' }))];
  const indexes = uniques.flatMap((each) => (each.definition === undefined ? [each.columns] : []));
  const fitting = [...own, ...indexes].filter(
    (columns) =>
      columns.length === names.length &&
      columns.every(({ name }) => names.some((each) => isSameName(each, name))),
  );
  return fitting.find((columns) => columns.every(isExactly)) ?? fitting[0];
}

function isExactly({ collation }: SqliteIndex['columns'][number]): boolean {
  return collation === 'BINARY';
}

const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^(smallint|int|bigint|bool)/i, 'integer'],
  [/^(real|float|double)/i, 'real'],
  [/^bytea/i, 'blob'],
];

/** The type that keeps every value of a PostgreSQL type. */
function sqliteType(type: string): string {
  return TYPES.find(([pattern]) => pattern.test(type))?.[1] ?? 'text';
}
