// Lists the tables of a database in MariaDB or MySQL. The server hides those without any right.
import { type CatalogEntry, OWN_TABLES } from '../shared/catalog-entry.ts';
import type { SqlConnection } from '../shared/sql-database.ts';

const TABLES = `select table_name from information_schema.tables
  where table_schema = database() and table_type in ('BASE TABLE', 'SYSTEM VERSIONED') order by 1`;

export async function listMysqlTables(connection: SqlConnection): Promise<readonly CatalogEntry[]> {
  const names = (await connection.query(TABLES)).rows.map(String);
  return names.filter((name) => !OWN_TABLES.test(name)).map((name) => ({ name }));
}
