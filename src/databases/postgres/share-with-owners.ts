// Keeps a database dumpable by its owner. `pg_dump` reads every table and sequence, including those
// that belong to the stream's role.
//
// Those tables hold keys and values from the replicated tables. So only an owner, of the database
// or of a replicated table, may read them, and only while that role may read all replicated rows.
import type { SqlConnection } from '../shared/sql-database.ts';
import { SCHEMA } from '../shared/sql-text.ts';

export interface SharedTables {
  /** The tables and sequences in the library's schema. Missing ones are skipped. */
  readonly own: readonly string[];
  /** The replicated tables, quoted and with their schemas. */
  readonly replicated: readonly string[];
  /** The tables that have this trigger are replicated too. */
  readonly trigger?: string;
}

/**
 * A redundant privilege on the column `tableoid` marks the grants that were made here, so that an
 * administrator's own are never revoked. A role that may also insert runs a stream, and keeps its
 * privileges. Unlike `to_regclass`, these joins need no right on a schema.
 */
const STATEMENTS = `
  with replicated as (
    select c.oid from unnest($2::text[]) u(sql), parse_ident(sql) p(path)
      join pg_namespace n on n.nspname = path[1]::name
      join pg_class c on c.relnamespace = n.oid and c.relname = path[2]::name
    union select tgrelid from pg_trigger where tgname = $3 and tgparentid = 0),
  owners as materialized (
    select oid from pg_roles r
    where oid in (select datdba from pg_database where datname = current_database()
        union select relowner from replicated join pg_class using (oid))
      and not exists (select from replicated join pg_class c using (oid)
        where not has_table_privilege(r.oid, c.oid, 'select')
          or not has_schema_privilege(r.oid, relnamespace, 'usage')
          or relrowsecurity and not rolbypassrls
            and (relforcerowsecurity or not pg_has_role(r.oid, relowner, 'usage')))),
  own as materialized (
    select c.oid, relname, relkind from pg_class c join pg_namespace n on n.oid = relnamespace
    where nspname = '${SCHEMA}' and relname = any ($1::name[]) and pg_has_role(relowner, 'usage'))
  select format('grant usage on schema ${SCHEMA} to %s', r.oid::regrole)
  from owners r, pg_namespace n
  where nspname = '${SCHEMA}' and pg_has_role(nspowner, 'usage')
    and not has_schema_privilege(r.oid, n.oid, 'usage')
  union all
  select format('grant select%s on ${SCHEMA}.%I to %s',
    case when relkind = 'r' then ', select (tableoid)' end, relname, r.oid::regrole)
  from owners r, own where not has_table_privilege(r.oid, own.oid, 'select')
  union all
  select format('revoke select on ${SCHEMA}.%I from %s', relname, grantee::regrole)
  from own join pg_attribute on attrelid = own.oid and attname = 'tableoid', aclexplode(attacl)
  where grantee <> 0 and grantee not in (select oid from owners)
    and not has_table_privilege(grantee, own.oid, 'insert')`;

/**
 * Changes only what the connection's role owns. The caller holds the lock of the schema, because
 * concurrent grants on one table fail.
 */
export async function shareWithOwners(
  connection: SqlConnection,
  { own, replicated, trigger }: SharedTables,
): Promise<void> {
  const { rows } = await connection.query(STATEMENTS, [own, replicated, trigger ?? null]);
  if (rows.length > 0) await connection.query(rows.join(';'));
}
