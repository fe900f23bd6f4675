// Says how a table in MariaDB or MySQL gets a key. A table has one `auto_increment` column at most,
// and each unique index of a partitioned table must contain the partition columns.
import type { SqlConnection } from '../shared/sql-database.ts';
import { list, unusedName } from '../shared/sql-text.ts';
import { type MysqlColumn, quoteMysqlName } from './mysql-catalog.ts';

const OF_TABLE = 'where table_schema = database() and table_name = ?';
const EXPRESSIONS = `select concat_ws(',', partition_expression, subpartition_expression)
  from information_schema.partitions ${OF_TABLE} limit 1`;
const NUMBERED = `select column_name from information_schema.columns ${OF_TABLE}
  and extra like '%auto_increment%'`;

/** Returns those of the columns by which the table is partitioned. */
export async function readMysqlPartitionColumns<Column extends MysqlColumn>(
  connection: SqlConnection,
  table: string,
  columns: readonly Column[],
): Promise<readonly Column[]> {
  const text = (await connection.query(EXPRESSIONS, [table])).rows[0]?.[0] ?? '';
  // Not every server quotes the names.
  const words = text.match(/`(?:[^`]|``)+`|[\w$]+\b(?!\()/g) ?? [];
  const isNamed = (word: string, name: string) => word === name || word === quoteMysqlName(name);
  return columns.filter(({ name }) => words.some((word) => isNamed(word, name)));
}

/** Returns the end of a sentence about a table without a key, with a statement if one exists. */
export async function adviseMysqlKey(
  connection: SqlConnection,
  table: string,
  columns: readonly MysqlColumn[],
): Promise<string> {
  const parts = await readMysqlPartitionColumns(connection, table, columns);
  const nullable = parts.find(({ isNullable }) => isNullable);
  if (nullable !== undefined) {
    const fact = `a key must contain its partition column ${nullable.name}`;
    return `; ${fact}, so declare that column as not null first`;
  }
  const numbered = (await connection.query(NUMBERED, [table])).rows[0]?.[0];
  const first = numbered ?? unusedName('row_id', columns);
  const names = list([...new Set([first, ...parts.map(({ name }) => name)])], quoteMysqlName);
  // A visible column would break each `insert` that names no columns.
  const column = numbered ? '' : `add column ${first} bigint not null auto_increment invisible, `;
  return `: alter table ${quoteMysqlName(table)} ${column}add primary key (${names})`;
}
