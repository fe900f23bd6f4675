// Reads from the catalog of MariaDB and MySQL what a table of the source looks like, and whether it
// can be followed.

import type { ColumnValue, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import { filterCondition } from '../shared/row-filter.ts';
import type { SqlConnection, SqlRows } from '../shared/sql-database.ts';
import { hashText, list } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { conditionSuffix } from '../shared/table-traits.ts';
import { errorNumberOf } from './from-mysql2.ts';
import {
  COLUMN_FIELDS,
  forceIndex,
  fromText,
  IS_VISIBLE,
  type MysqlColumn,
  postgresType,
  quoteMysqlName,
  readMysqlColumn,
} from './mysql-catalog.ts';
import { type CascadingKey, type MysqlTableName, readCascadesInto } from './mysql-foreign-keys.ts';
import { adviseMysqlKey } from './mysql-key-advice.ts';
import { spellMysqlKey } from './mysql-keys.ts';
import { enforcesGtids, readAccount } from './mysql-server.ts';

export interface MysqlTable extends MysqlTableName {
  readonly shape: TableShape;
  readonly mapping: TableMapping;
  /** Quoted. */
  readonly sql: string;
  /** The table, or a subquery with those of its rows that are replicated. */
  readonly rows: string;
  /** `rows` as `t`, for a join by the key. */
  readonly byKey: string;
  /** Those that are replicated. */
  readonly columns: readonly MysqlColumn[];
  /** In the table's own order. */
  readonly allColumns: readonly MysqlColumn[];
  readonly key: readonly MysqlColumn[];
  /** The foreign keys whose actions may reach this table, directly or through others. */
  readonly cascades: readonly CascadingKey[];
  /** Which changes the triggers miss, with the remedy. */
  readonly blindSpot: string | undefined;
  /** False if triggers would make the application's writes fail. The table is then only copied. */
  readonly takesTriggers: boolean;
  /** Those of the generated columns that are replicated. */
  readonly expressions: readonly string[];
  /** It differs once the table has other columns or cascades, another condition, or no triggers. */
  readonly layout: string;
}

const OF_TABLE = 'where table_schema = database() and table_name = ?';
const FIND = `
  select table_schema, table_name, table_type, engine from information_schema.tables ${OF_TABLE}`;
const COLUMNS = `
  select ${COLUMN_FIELDS}, character_maximum_length, numeric_precision, numeric_scale,
    column_key = 'PRI', generation_expression
  from information_schema.columns ${OF_TABLE} order by ordinal_position`;
/** The fields before this one make up the layout. */
const IS_PRIMARY = 10;
const UNIQUES = `
  select index_name, column_name, nullable = 'YES' or column_name is null, ${IS_VISIBLE}
  from information_schema.statistics ${OF_TABLE} and non_unique = 0
  order by index_name, seq_in_index`;
const DENIED = [1142, 1143];

export async function readMysqlTable(
  connection: SqlConnection,
  database: string,
  mapping: TableMapping,
): Promise<MysqlTable> {
  const { columns: chosen, name } = mapping;
  const sql = quoteMysqlName(name);
  const refuse = (reason: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${name} ${reason}`);
  const [schema, actual, kind, engine] = (await connection.query(FIND, [name])).rows[0] ?? [];
  if (!schema || !actual) throw refuse('does not exist in this database');
  if (kind === 'VIEW') throw refuse('is a view; only tables can be replicated');
  const { blindSpot, takesTriggers } = await checkEngine(connection, String(engine), sql);
  const { rows } = await connection.query(COLUMNS, [name]);
  const all = rows.map(readMysqlColumn);
  const index = chooseIndex((await connection.query(UNIQUES, [name])).rows, rows);
  const key = index.flatMap(([, each]) => all.filter((column) => column.name === each));
  if (key.length === 0) {
    const advice = await adviseMysqlKey(connection, name, all);
    throw refuse(`has no primary key, and no unique index on not-null columns${advice}`);
  }
  const present = new Set(all.map((column) => column.name));
  const missing = [...(chosen?.keys() ?? [])].find((each) => !present.has(each));
  if (missing !== undefined) throw refuse(`has no column ${missing}`);
  const isUsed = all.map((column) => (chosen?.has(column.name) ?? true) || key.includes(column));
  const columns = all.filter((_, at) => isUsed[at]);
  const condition = mysqlCondition(database, mapping, all);
  const names = list(columns, (column) => quoteMysqlName(column.name));
  const hint = forceIndex(index[0]?.[3] === '1' ? String(index[0][0]) : undefined);
  // Without the hint, the server might test the condition on all rows, for each key or page.
  const select = `select ${names} from ${sql} ${hint} where ${condition ?? 'true'}`;
  await checkReading(connection, select, sql, refuse);
  const cascades = await readCascadesInto(connection, { schema, name: actual });
  // A condition may depend on any column.
  const relevant = rows.filter((_, at) => isUsed[at] || condition !== undefined);
  const layout = hashText(JSON.stringify(relevant.map((row) => row.slice(0, IS_PRIMARY))));
  const reached = cascades.length === 0 ? '' : `/${hashText(JSON.stringify(cascades))}`;
  return {
    schema,
    name: actual,
    shape: shapeOf(database, name, columns, key),
    mapping,
    sql,
    rows: condition === undefined ? sql : `(${select})`,
    byKey: condition === undefined ? `${sql} t ${hint}` : `(${select}) t`,
    columns,
    allColumns: all,
    key,
    cascades,
    blindSpot: blindSpot && `${database}: table ${name} ${blindSpot}`,
    takesTriggers,
    expressions: relevant.flatMap((row) => (row.at(-1) ? [`${row[0]} ${row.at(-1)}`] : [])),
    layout: layout + conditionSuffix(condition) + reached + (takesTriggers ? '' : '/copied'),
  };
}

/** Change records are in InnoDB, so a rollback removes them even if their rows stay. */
async function checkEngine(
  connection: SqlConnection,
  engine: string,
  sql: string,
): Promise<Pick<MysqlTable, 'blindSpot' | 'takesTriggers'>> {
  const text = "select 1 from information_schema.engines where engine = ? and transactions = 'YES'";
  if (engine === 'InnoDB' || (await connection.query(text, [engine])).rows.length > 0) {
    return { blindSpot: undefined, takesTriggers: true };
  }
  const fact = `uses ${engine}, which has no transactions`;
  const remedy = `alter table ${sql} engine = InnoDB`;
  const takesTriggers = !(await enforcesGtids(connection));
  const effect = takesTriggers
    ? 'the rows that a failed statement or a rollback leaves are missed'
    : 'with enforce_gtid_consistency it can have no triggers. The table is only copied, and ' +
      'caughtUp excludes its later changes';
  return { blindSpot: `${fact}, so ${effect}: ${remedy}`, takesTriggers };
}

function shapeOf(
  database: string,
  name: string,
  columns: readonly MysqlColumn[],
  key: readonly MysqlColumn[],
): TableShape {
  return {
    name,
    fullName: `${database}.${name}`,
    key: key.map((column) => column.name),
    columns: columns.map((column) => ({
      name: column.name,
      type: postgresType(column),
      isNullable: column.isNullable,
    })),
  };
}

/** The primary key, or else the unique index that the server uses in its place, or another one. */
function chooseIndex(uniques: SqlRows, columns: SqlRows): SqlRows {
  const partsOf = (index: ColumnValue | undefined) => uniques.filter(([name]) => name === index);
  if (partsOf('PRIMARY').length > 0) return partsOf('PRIMARY');
  const usable = [...new Set(uniques.map(([index]) => index))]
    .map(partsOf)
    .filter((parts) => parts.every(([, , isLoose]) => isLoose !== '1'));
  const primary = columns.filter((row) => row[IS_PRIMARY] === '1').map(([name]) => name);
  const isPrimary = (parts: SqlRows) =>
    parts.length === primary.length && parts.every(([, name]) => primary.includes(name));
  return usable.find(isPrimary) ?? usable[0] ?? [];
}

/**
 * The condition for the rows that are replicated; undefined if all are. It names columns without
 * their table. `columns` are all that the table has.
 */
export function mysqlCondition(
  database: string,
  { name, where }: TableMapping,
  columns: readonly MysqlColumn[],
): string | undefined {
  const constant = (value: unknown, columnName: string) => {
    const column = columns.find((each) => each.name === columnName);
    const [text] = column === undefined ? [] : spellMysqlKey(column, String(value));
    if (column !== undefined && text !== undefined) {
      return fromText(column, `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`);
    }
    const reason = column === undefined ? 'does not exist' : `cannot hold ${String(value)}`;
    const message = `${database}: the option where of table ${name} names column ${columnName}`;
    throw new CoxswainError('ERR_SCHEMA', `${message}, which ${reason}`);
  };
  return filterCondition(where, { quoteName: quoteMysqlName, constant });
}

async function checkReading(
  connection: SqlConnection,
  select: string,
  sql: string,
  refuse: (reason: string) => CoxswainError,
): Promise<void> {
  try {
    await connection.query(`select 1 from (${select}) t limit 0`, []);
  } catch (error) {
    const number = errorNumberOf(error) ?? 0;
    if (DENIED.includes(number)) {
      const grant = `grant select on ${sql} to ${await readAccount(connection)}`;
      throw refuse(`cannot be read by this role: ${grant}`);
    }
    // An aggregate, collations that do not match, and a parameter have no class of their own.
    const isWrong = /^(21|22|42)/.test(sqlStateOf(error) ?? '');
    if (!isWrong && ![1111, 1210, 1267, 1525, 1835].includes(number)) throw error;
    throw refuse(`cannot be read; correct its option where: ${reasonOf(error)}`);
  }
}
