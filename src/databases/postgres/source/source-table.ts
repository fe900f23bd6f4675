// Describes a table of a source in PostgreSQL, and refuses one that cannot be followed.
import type { TableShape } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { reasonOf } from '../../../lib/error-helpers.ts';
import { sqlStateOf } from '../../shared/database-error.ts';
import { filterCondition } from '../../shared/row-filter.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';
import { list, quoteName, quoteText } from '../../shared/sql-text.ts';
import type { TableMapping } from '../../shared/table-options.ts';
import { conditionSuffix } from '../../shared/table-traits.ts';
import { type CatalogColumn, type CatalogTable, layoutOf, readTable } from '../catalog.ts';
import { adviseKey } from '../key-advice.ts';
import { DEFINITION } from './table-state.ts';

export interface PostgresSourceTable {
  readonly shape: TableShape;
  readonly mapping: TableMapping;
  /** Its `key` is a unique index if the table has no primary key. */
  readonly catalog: CatalogTable;
  readonly columns: readonly CatalogColumn[];
  readonly key: readonly CatalogColumn[];
  /** The table, or a subquery with those of its rows that are replicated. */
  readonly rows: string;
  /** It differs once a replicated column or the option `where` has been altered. */
  readonly layout: string;
  /** It differs once this description may be out of date. */
  readonly definition: string;
  /** The current role, quoted, for remedies that another role runs. */
  readonly role: string;
  /** Whether the role may read the whole table, and so its system columns. */
  readonly canReadAll: boolean;
  readonly objections: readonly string[];
}

const FACTS = `
  select ${DEFINITION}, quote_ident(current_user), has_schema_privilege(c.relnamespace, 'usage'),
    has_table_privilege(c.oid, 'select'), row_security_active(c.oid),
    c.relkind = 'r' and exists (select from pg_inherits where inhparent = c.oid)
  from pg_class c where c.oid = $1::oid`;

type Refuse = (reason: string) => CoxswainError;

/** Must run in a transaction. */
export async function readSourceTable(
  connection: SqlConnection,
  database: string,
  mapping: TableMapping,
): Promise<PostgresSourceTable> {
  const { deletedColumn, name, where } = mapping;
  const refuse: Refuse = (reason) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${name} ${reason}`);
  const found = await readTable(connection, database, name);
  if (found === undefined) throw refuse('does not exist, or is not in the search path');
  const key = chooseKey(found);
  if (key === undefined) {
    const advice = await adviseKey(connection, found);
    throw refuse(`has no primary key, and no unique index on not-null columns${advice}`);
  }
  const catalog = { ...found, key };
  const { sql } = catalog;
  const columns = chooseColumns(catalog, mapping, refuse);
  const [facts = []] = (await connection.query(FACTS, [catalog.oid])).rows;
  const [definition = '', role = '', canUse, canReadAll, isSecured, isParent] = facts.map(String);
  if (canUse !== 't') {
    const statement = `grant usage on schema ${quoteName(catalog.schema)} to ${role}`;
    throw refuse(`cannot be read by this role: ${statement}`);
  }
  const marks = catalog.columns.filter((column) => column.name === deletedColumn);
  if ([...columns, ...marks].some(({ canRead }) => !canRead)) {
    throw refuse(`cannot be read by this role: grant select on ${sql} to ${role}`);
  }
  if (isSecured === 't') {
    const reason = 'has row-level security, and a policy may hide rows without any change to them';
    throw refuse(`${reason}: alter role ${role} bypassrls`);
  }
  const condition = postgresCondition(mapping, catalog);
  const names = list(columns, (column) => quoteName(column.name));
  const rows = condition === undefined ? sql : `(select ${names} from ${sql} where ${condition})`;
  if (where !== undefined) await checkCondition(connection, rows, refuse);
  const isOwnRows = typeof where === 'string' && where.includes('tableoid');
  const only = JSON.stringify(`tableoid = ${quoteText(sql)}::regclass`);
  const inherited = `has children by inheritance, whose changes run none of its triggers; list them
    as tables of their own, and give this one the option where: ${only}`.replace(/\n +/, ' ');
  const keyColumns = key.flatMap((each) => columns.filter((column) => column.name === each));
  // Earlier releases spelled such keys with a mask, so their rows are replaced by a copy.
  const spelling = keyColumns.some(({ type }) => type === 'inet') ? '+inet' : '';
  // A condition may depend on any column.
  const layout = where ? layoutOf(catalog.columns) + conditionSuffix(condition) : layoutOf(columns);
  return {
    shape: shapeOf(name, catalog, columns),
    mapping,
    catalog,
    columns,
    key: keyColumns,
    rows,
    layout: spelling + layout,
    definition,
    role,
    canReadAll: canReadAll === 't',
    objections: isParent === 't' && !isOwnRows ? [refuse(inherited).message] : [],
  };
}

function shapeOf(
  name: string,
  { key, sql }: CatalogTable,
  columns: readonly CatalogColumn[],
): TableShape {
  return {
    name,
    fullName: sql,
    key,
    columns: columns.map((each) => ({
      name: each.name,
      type: each.fullType,
      isNullable: each.isNullable,
    })),
  };
}

/** The primary key, or else the oldest unique index on not-null columns. */
function chooseKey({ columns, key, uniques }: CatalogTable): readonly string[] | undefined {
  const nullable = new Set(columns.filter((each) => each.isNullable).map(({ name }) => name));
  return key.length > 0 ? key : uniques.find((all) => !all.some((one) => nullable.has(one)));
}

function chooseColumns(
  { columns, key }: CatalogTable,
  { columns: chosen, deletedColumn }: TableMapping,
  refuse: Refuse,
): readonly CatalogColumn[] {
  const present = new Set(columns.map(({ name }) => name));
  const missing = [...(chosen?.keys() ?? [])].find((each) => !present.has(each));
  if (missing !== undefined) throw refuse(`has no column ${missing}`);
  if (deletedColumn !== undefined && !present.has(deletedColumn)) {
    throw refuse(`has no column ${deletedColumn}, which should mark deleted rows`);
  }
  return columns.filter(({ name }) => (chosen?.has(name) ?? true) || key.includes(name));
}

/**
 * The condition for the rows that are replicated, from `where` and `deletedColumn`; undefined if
 * all are. It names columns without their table.
 */
export function postgresCondition(
  { deletedColumn, where }: TableMapping,
  { columns }: Pick<CatalogTable, 'columns'>,
): string | undefined {
  const constant = (value: unknown) => quoteText(String(value));
  const filter = filterCondition(where, { quoteName, constant });
  const mark = columns.find(({ name }) => name === deletedColumn);
  if (mark === undefined) return filter;
  const isAlive = `${quoteName(mark.name)} ${mark.type === 'boolean' ? 'is not true' : 'is null'}`;
  return `(${filter ?? 'true'} and ${isAlive})`;
}

async function checkCondition(
  connection: SqlConnection,
  rows: string,
  refuse: Refuse,
): Promise<void> {
  const wrong = (reason: string) => refuse(`cannot be read; correct its option where: ${reason}`);
  if (rows.includes('\0')) throw wrong('PostgreSQL takes no NUL character');
  await connection.query('savepoint condition');
  try {
    // With a parameter, the server takes one statement only. Without, the condition may have none.
    await connection.query(`select from ${rows} t limit $1`, ['0']);
    await connection.query(`select from ${rows} t limit 0`);
  } catch (error) {
    if (!/^(08P01|0A|22|3F|42)/.test(sqlStateOf(error) ?? '')) throw error;
    await connection.query('rollback to savepoint condition');
    throw wrong(reasonOf(error));
  }
}
