// Lists the tables in all schemas of a PostgreSQL database. A partition is part of its table.
import type { CatalogEntry } from '../shared/catalog-entry.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { quoteName, SCHEMA } from '../shared/sql-text.ts';

/** An extension may create further tables in its own schema, which are not recorded as its own. */
const TABLES = `
  select n.nspname, c.relname, n.nspname = current_schema() and pg_table_is_visible(c.oid),
    c.relkind = 'f', c.relkind = 'r' and exists (select from pg_inherits where inhparent = c.oid),
    (select e.extname from pg_depend d join pg_extension e on e.oid = d.refobjid
      where d.deptype = 'e' and (d.classid, d.objid)
        in (('pg_class'::regclass, c.oid), ('pg_namespace'::regclass, n.oid)) limit 1)
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind in ('r', 'p', 'f') and not c.relispartition
    and n.nspname !~ '^pg_' and n.nspname not in ('information_schema', '${SCHEMA}')
  order by 1, 2`;

const INHERITED =
  'has children by inheritance, which are taken as tables of their own; ' +
  'to replicate its own rows, name it in a list of tables';

export async function listPostgresTables(
  connection: SqlConnection,
): Promise<readonly CatalogEntry[]> {
  const { rows } = await connection.query(TABLES);
  return rows.map(([schema, table, isCurrent, isForeign, isParent, extension]) => {
    const name = nameOf(String(schema), String(table), isCurrent === 't');
    if (isForeign === 't') return { name, obstacle: 'is a foreign table' };
    if (extension) return { name, obstacle: `belongs to the extension ${extension}` };
    return isParent === 't' ? { name, obstacle: INHERITED } : { name };
  });
}

/** Quotes are only used where a dot or a quote could be misread. */
function nameOf(schema: string, table: string, isCurrent: boolean): string {
  if (/[".]/.test(isCurrent ? table : schema + table)) {
    return `${quoteName(schema)}.${quoteName(table)}`;
  }
  return isCurrent ? table : `${schema}.${table}`;
}
