// Finds out which table takes the rows of a table of the source, and whether it can. Errors have
// the statement that corrects the target.
import type { ColumnShape, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { list, quoteName } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import type { CatalogColumn, CatalogTable } from './catalog.ts';

export interface TargetColumn extends CatalogColumn {
  /** The name of the column in the source. */
  readonly source: string;
}

export interface TargetTable {
  /** The name that the host gave to the table. */
  readonly name: string;
  readonly oid: string;
  /** Quoted, with its schema. */
  readonly sql: string;
  /** Those of the key come first. */
  readonly columns: readonly TargetColumn[];
  readonly key: readonly TargetColumn[];
  /** Whether a row can be deleted and written again without losing anything else. */
  readonly isReplaceable: boolean;
}

export function matchTable(
  shape: TableShape,
  mapping: TableMapping,
  catalog: CatalogTable | undefined,
  database: string,
): TargetTable {
  const refuse = (reason: string, statement: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${mapping.target} ${reason}: ${statement}`);
  if (catalog === undefined) throw refuse('does not exist', createTable(shape, mapping));
  const { sql } = catalog;
  const targetOf = (name: string) => mapping.columns?.get(name) ?? name;
  const found = shape.columns.map((column): TargetColumn | ColumnShape => {
    const own = catalog.columns.find(({ name }) => name === targetOf(column.name));
    return own === undefined ? column : { ...own, source: column.name };
  });
  const missing = found.flatMap((column) => ('source' in column ? [] : [column]));
  if (missing.length > 0) {
    const additions = list(missing, (each) => `add column ${define(each, targetOf(each.name))}`);
    throw refuse('lacks columns', `alter table ${sql} ${additions}`);
  }
  const all = found.flatMap((column) => ('source' in column ? [column] : []));
  const key = shape.key.flatMap((name) => all.filter(({ source }) => source === name));
  const names = key.map(({ name }) => name).sort();
  const isKey = (unique: readonly string[]) => [...unique].sort().join('\0') === names.join('\0');
  if (!catalog.uniques.some(isKey)) {
    const columns = list(key, ({ name }) => quoteName(name));
    throw refuse('needs the key of the source', `alter table ${sql} add unique (${columns})`);
  }
  const written = all.filter(({ isGenerated }) => !isGenerated);
  const unfilled = catalog.columns.find(
    ({ hasDefault, isGenerated, isNullable, name }) =>
      !(hasDefault || isGenerated || isNullable) && !all.some((column) => column.name === name),
  );
  if (unfilled !== undefined) {
    const column = quoteName(unfilled.name);
    const statement = `alter table ${sql} alter column ${column} drop not null`;
    throw refuse(`needs a value for ${unfilled.name}, which the source does not have`, statement);
  }
  if (!catalog.canDelete || written.some(({ canRead, canWrite }) => !(canRead && canWrite))) {
    const statement = `grant select, insert, update, delete on ${sql} to current_user`;
    throw refuse('cannot be written by this role', statement);
  }
  const rest = written.filter((column) => !key.includes(column));
  const isReplaceable = !catalog.isReferenced && all.length === catalog.columns.length;
  const { oid } = catalog;
  return { name: shape.name, oid, sql, key, columns: [...key, ...rest], isReplaceable };
}

function define({ isNullable, type }: ColumnShape, name: string): string {
  return `${quoteName(name)} ${type}${isNullable ? '' : ' not null'}`;
}

function createTable({ columns, key }: TableShape, mapping: TableMapping): string {
  const nameOf = (name: string) => mapping.columns?.get(name) ?? name;
  const definitions = list(columns, (column) => define(column, nameOf(column.name)));
  const keyColumns = list(key, (name) => quoteName(nameOf(name)));
  // A name with capitals or spaces is quoted as a whole: only the host knows what a dot means.
  const name = /^[a-z_][a-z\d_]*(\.[a-z_][a-z\d_]*)?$/.test(mapping.target)
    ? mapping.target
    : quoteName(mapping.target);
  return `create table ${name} (${definitions}, primary key (${keyColumns}))`;
}
