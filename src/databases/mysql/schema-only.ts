// Recognises a source in MariaDB or MySQL that was made from a dump of the schema.
import type { SqlConnection } from '../shared/sql-database.ts';
import { ADOPTED, hasTable } from './mysql-installer.ts';
import { type MysqlLayouts, readState } from './mysql-layouts.ts';
import type { MysqlTable } from './mysql-source-table.ts';

/**
 * A reader that is removed loses its triggers before its row. So triggers without a row, created at
 * another time than the cursor says, come from such a dump. If the dump has left out the triggers,
 * it shows only as long as every table is empty.
 */
export async function isSchemaOnly(
  connection: SqlConnection,
  tables: readonly MysqlTable[],
  reader: string,
  known: MysqlLayouts,
): Promise<boolean> {
  const hasRow = async (rows: string) =>
    (await connection.query(`select 1 from ${rows} limit 1`)).rows.length > 0;
  if (!(await hasTable(connection, 'coxswain_reader'))) return false;
  if (await hasRow(`coxswain_reader where id = '${reader}' and done <> ${ADOPTED}`)) return false;
  const { installed, layouts } = await readState(connection, tables, reader);
  if (installed.length > 0) {
    return Object.entries(layouts).every(([table, layout]) => known.layouts[table] !== layout);
  }
  for (const sql of ['coxswain_reader', ...tables.map((table) => table.sql)]) {
    if (await hasRow(sql)) return false;
  }
  return true;
}
