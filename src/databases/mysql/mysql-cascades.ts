// The foreign keys with `on delete cascade` between the tables of a target in MariaDB.
import type { Cascade, ColumnValue } from '../../contracts/index.ts';
import { keyRow } from '../shared/rejected-rows.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import { withConnection } from '../shared/transaction.ts';
import { asText, fromText, quoteMysqlName } from './mysql-catalog.ts';
import { textFor } from './mysql-rows.ts';
import type { MysqlTargetTable } from './mysql-target.ts';

/** One row for each column of each foreign key. */
const CASCADES = `
  select k.table_name, k.referenced_table_name, k.constraint_name,
    k.column_name, k.referenced_column_name
  from information_schema.key_column_usage k join information_schema.referential_constraints r
    on r.constraint_name = k.constraint_name and r.table_name = k.table_name
  where k.table_schema = database() and k.referenced_table_schema = database()
    and r.constraint_schema = database() and r.delete_rule = 'CASCADE'`;

export async function readMysqlCascades(
  database: SqlDatabase,
  connection: SqlConnection,
  tables: readonly MysqlTargetTable[],
): Promise<readonly Cascade[]> {
  const { rows } = await connection.query(CASCADES);
  const idOf = (row: readonly ColumnValue[]) => JSON.stringify(row.slice(0, 3));
  return [...new Map(rows.map((row) => [idOf(row), row]))].flatMap(([id, row]) => {
    const [child, parent] = row.slice(0, 2).map((oid) => tables.find((each) => each.oid === oid));
    const isChild = list(
      rows.filter((each) => idOf(each) === id),
      ([, , , own, other]) => `c.${quoteMysqlName(`${own}`)} = t.${quoteMysqlName(`${other}`)}`,
      ' and ',
    );
    return child && parent ? [cascadeOf(database, child, parent, isChild)] : [];
  });
}

function cascadeOf(
  database: SqlDatabase,
  child: MysqlTargetTable,
  parent: MysqlTargetTable,
  isChild: string,
): Cascade {
  const paths = list(parent.key, (_, at) => `c${at} longtext path '$[${at}]'`);
  const isParent = list(
    parent.key,
    (each, at) => `t.${quoteMysqlName(each.name)} = ${fromText(each, `x.c${at}`)}`,
    ' and ',
  );
  const text = `select ${list(child.key, (each) => asText(each, `c.${quoteMysqlName(each.name)}`))}
    from json_table(?, '$[*]' columns (${paths})) x join ${parent.sql} t on ${isParent}
      join ${child.sql} c on ${isChild}`;
  return {
    parent: parent.name,
    child: child.name,
    readChildren: (keys, limit, signal) =>
      withConnection(database, signal, async (connection) => {
        const values = keys.map((key) => parent.key.map((column) => textFor(column, key)));
        const { rows } = await connection.query(`${text} limit ${limit}`, [JSON.stringify(values)]);
        return rows.map((row) => keyRow(child, row));
      }),
  };
}
