// Lists the tables of an SQLite database, without the shadow tables of its virtual ones.
import { type CatalogEntry, OWN_TABLES } from '../shared/catalog-entry.ts';
import type { SqliteConnection } from './from-sqlite.ts';

const TABLES = `select name as c0 from pragma_table_list
  where schema = 'main' and type in ('table', 'virtual') and name not like 'sqlite!_%' escape '!'
  order by name`;

export function listSqliteTables(connection: SqliteConnection): readonly CatalogEntry[] {
  const names = connection.select(TABLES).map(String);
  return names.filter((name) => !OWN_TABLES.test(name)).map((name) => ({ name }));
}
