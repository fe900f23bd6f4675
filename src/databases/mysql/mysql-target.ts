// Finds out which table of MariaDB takes the rows of a table of the source, and whether it can.
// Errors have the statement that corrects the target.
import type { ColumnShape, TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';
import { type MysqlColumn, quoteMysqlName } from './mysql-catalog.ts';

export interface MysqlTargetColumn extends MysqlColumn {
  /** The name of the column in the source. */
  readonly source: string;
}

export interface MysqlTargetTable {
  /** The name that the host gave to the table. */
  readonly name: string;
  /** Its name in the target. */
  readonly oid: string;
  readonly sql: string;
  /** Those of the key come first. */
  readonly columns: readonly MysqlTargetColumn[];
  readonly key: readonly MysqlTargetColumn[];
  /** Whether a row can be deleted and written again without losing anything else. */
  readonly isReplaceable: boolean;
}

const COLUMNS = `
  select column_name, data_type, column_type like '%unsigned%', is_nullable = 'YES',
    character_set_name, collation_name, extra like '%GENERATED%',
    column_default is not null or extra like '%auto_increment%', column_type
  from information_schema.columns where table_schema = database() and table_name = ?
  order by ordinal_position`;
const UNIQUES = `
  select index_name, column_name from information_schema.statistics
  where table_schema = database() and table_name = ? and non_unique = 0 and sub_part is null`;
const IS_REFERENCED = `
  select 1 from information_schema.key_column_usage
  where referenced_table_schema = database() and referenced_table_name = ? limit 1`;

export async function matchMysqlTable(
  connection: SqlConnection,
  database: string,
  shape: TableShape,
  mapping: TableMapping,
): Promise<MysqlTargetTable> {
  const { target } = mapping;
  const sql = quoteMysqlName(target);
  const refuse = (reason: string, statement: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${target} ${reason}: ${statement}`);
  const nameOf = (name: string) => mapping.columns?.get(name) ?? name;
  const define = (column: ColumnShape) => {
    const isKey = shape.key.includes(column.name);
    const type = mysqlType(column.type, isKey);
    return `${quoteMysqlName(nameOf(column.name))} ${type}${column.isNullable ? '' : ' not null'}`;
  };
  const { rows } = await connection.query(COLUMNS, [target]);
  const keyNames = list(shape.key, (name) => quoteMysqlName(nameOf(name)));
  if (rows.length === 0) {
    const columns = list(shape.columns, define);
    throw refuse('does not exist', `create table ${sql} (${columns}, primary key (${keyNames}))`);
  }
  const written = shape.columns.flatMap((column) => {
    const row = rows.find(([name]) => name === nameOf(column.name));
    if (row === undefined) {
      throw refuse('lacks a column', `alter table ${sql} add column ${define(column)}`);
    }
    return row[6] === '1' ? [] : [columnOf(row, column.name)];
  });
  const key = shape.key.flatMap((name) => written.filter(({ source }) => source === name));
  const uniques = (await connection.query(UNIQUES, [target])).rows;
  const isKey = (index: string | null | undefined) => {
    const own = uniques.filter(([name]) => name === index).map(([, column]) => column);
    return own.length === key.length && key.every(({ name }) => own.includes(name));
  };
  if (!uniques.some(([index]) => isKey(index))) {
    throw refuse('needs the key of the source', `alter table ${sql} add unique (${keyNames})`);
  }
  const unfilled = rows.find(
    ([name, , , isNullable, , , isGenerated, hasDefault]) =>
      ![isNullable, isGenerated, hasDefault].includes('1') &&
      !written.some((column) => column.name === name),
  );
  if (unfilled !== undefined) {
    const column = `${quoteMysqlName(String(unfilled[0]))} ${unfilled[8]} null`;
    const reason = `needs a value for ${unfilled[0]}, which the source does not have`;
    throw refuse(reason, `alter table ${sql} modify ${column}`);
  }
  const isReferenced = (await connection.query(IS_REFERENCED, [target])).rows.length > 0;
  return {
    ...{ name: shape.name, oid: target, sql, key },
    columns: [...key, ...written.filter((column) => !key.includes(column))],
    isReplaceable: !isReferenced && written.length === rows.length,
  };
}

/** To PostgreSQL, 'a' and 'A' are two keys. Here, one row would overwrite the other. */
export function refuseLooseKey(
  { key, oid, sql }: MysqlTargetTable,
  { columns }: TableShape,
  database: string,
): void {
  const loose = key.find(({ source, text }) => {
    const type = columns.find(({ name }) => name === source)?.type ?? '';
    return isText(type) && text !== undefined && !text.collation.endsWith('_bin');
  });
  if (loose === undefined) return;
  const column = `${quoteMysqlName(loose.name)} varchar(191) ${EXACT} not null`;
  const message = `${database}: table ${oid} does not tell 'a' from 'A' in its key`;
  throw new CoxswainError('ERR_SCHEMA', `${message}: alter table ${sql} modify ${column}`);
}

function columnOf(row: readonly (string | null)[], source: string): MysqlTargetColumn {
  const [name, type, isUnsigned, isNullable, charset, collation] = row;
  return {
    ...{ source, name: String(name), type: String(type) },
    ...{ isUnsigned: isUnsigned === '1', isNullable: isNullable === '1' },
    text: charset && collation ? { charset, collation } : undefined,
  };
}

const EXACT = 'character set utf8mb4 collate utf8mb4_nopad_bin';

function isText(type: string): boolean {
  return /^(text|character|varchar|"char")/.test(type);
}

const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^(smallint|bigint|date)$/, '$1'],
  [/^integer$/, 'int'],
  [/^boolean$/, 'tinyint(1)'],
  [/^real$/, 'float'],
  [/^double precision$/, 'double'],
  [/^numeric(\(\d+, ?\d+\))$/, 'decimal$1'],
  [/^numeric\((\d+)\)$/, 'decimal($1)'],
  [/^numeric$/, 'decimal(65, 30)'],
  [/^timestamp.*$/, 'datetime(6)'],
  [/^uuid$/, 'char(36)'],
  [/^(?:character varying|varchar)\((\d+)\)$/, `varchar($1) ${EXACT}`],
];

/** The type that keeps every value of a PostgreSQL type. */
function mysqlType(type: string, isKey: boolean): string {
  const found = TYPES.find(([pattern]) => pattern.test(type));
  if (found !== undefined) return type.replace(...found);
  if (type === 'bytea') return isKey ? 'varbinary(255)' : 'longblob';
  return isKey ? `varchar(191) ${EXACT}` : `longtext ${EXACT}`;
}
