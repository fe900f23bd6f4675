// Reads from PostgreSQL's catalog what a sink has to know about the tables on either side: their
// triggers, foreign keys, indexes and types.

import type { ColumnValue } from '../../../contracts/index.ts';
import type { SqlConnection, SqlRows } from '../../shared/sql-database.ts';
import { quoteName } from '../../shared/sql-text.ts';
import type {
  ForeignKey,
  NativeColumn,
  StoredTable,
  Trigger,
  UncheckedConstraint,
  WriteMode,
} from '../../sink/schema.ts';
import {
  type CatalogColumn,
  type CatalogTable,
  type FoundTable,
  findTable,
  readColumns,
  withoutSearchPath,
} from '../catalog.ts';

export interface PostgresColumn extends CatalogColumn {
  readonly native: NativeColumn;
  readonly typeOid: string;
}

export interface PostgresTable extends StoredTable<PostgresColumn> {
  readonly catalog: CatalogTable;
  readonly path: readonly [table: string, schema: string];
}

export const READ_IDENTITY: string = `
  select system_identifier::text || '/' || current_database() from pg_control_system()`;

/** The name of the partitioned table above a relation, as `CatalogTable.sql` writes it. */
const nameOf = (oid: string) => `(
  select '"' || replace(n.nspname, '"', '""') || '"."' || replace(c.relname, '"', '""') || '"'
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.oid = coalesce((select root from family where member = ${oid} limit 1), ${oid}))`;

/** The tables $1 with their partitions, which may have triggers and constraints of their own. */
const FAMILY = `
  with family as (
    select root, root as member from unnest($1::oid[]) root union
    select root, relid from unnest($1::oid[]) root, pg_partition_tree(root))`;

const columnsOf = (table: string, numbers: string) => `(
  select json_agg(a.attname order by u.n) from unnest(${numbers}) with ordinality u(attnum, n)
    join pg_attribute a on a.attrelid = ${table} and a.attnum = u.attnum)`;

/** The first column of each result is the table. */
const TRIGGERS = `${FAMILY}
  select distinct on (f.root, t.tgname, t.tgenabled) f.root, t.tgname, t.tgenabled,
    case when p.prolang in (12, 13) then p.prosrc || ' ' || encode(t.tgargs, 'escape')
      else p.prosrc end,
    format('alter table %s disable trigger %I', t.tgrelid::regclass, t.tgname)
  from family f join pg_trigger t on t.tgrelid = f.member join pg_proc p on p.oid = t.tgfoid
  where t.tgenabled <> 'D' and (t.tgconstraint = 0 or not t.tgisinternal) and t.tgtype & 28 <> 0
  order by f.root, t.tgname, t.tgenabled, f.member <> f.root`;

const FOREIGN_KEYS = `${FAMILY}
  select distinct f.root, ${nameOf('k.conrelid')}, ${columnsOf('k.conrelid', 'k.conkey')}::text,
    ${nameOf('k.confrelid')}, ${columnsOf('k.confrelid', 'k.confkey')}::text, k.confdeltype
  from pg_constraint k, unnest(array[k.conrelid, k.confrelid]) side, family f
  where k.contype = 'f' and f.member = side`;

const UNCHECKED = `
  select conrelid, conname, contype, format('alter table %s', conrelid::regclass),
    pg_get_constraintdef(oid)
  from pg_constraint
  where conrelid = any ($1::oid[]) and not convalidated and contype in ('c', 'f')`;

/** The third column says whether `on conflict` can use the index. */
const INDEXES = `${FAMILY}
  select f.root, ${columnsOf('i.indrelid', '(i.indkey::int2[])[0:i.indnkeyatts - 1]')},
    i.indrelid = f.root and i.indisunique and i.indisvalid and i.indimmediate
      and not i.indisexclusion and i.indpred is null and i.indexprs is null,
    (select json_agg(a.attname) from pg_depend d
        join pg_attribute a on a.attrelid = d.refobjid and a.attnum = d.refobjsubid
      where i.indexprs is not null and d.classid = 'pg_class'::regclass and d.objid = i.indexrelid)
  from family f join pg_index i on i.indrelid = f.member
  where i.indisunique or i.indisexclusion`;

/** `pg_get_expr` would find `nextval` too, at a cost for each call that grows with the table. */
const COLUMNS = `
  select a.attrelid, a.attname, a.atttypid,
    case when a.atttypid < 10000 then format_type(a.atttypid, a.atttypmod) else (
      with recursive chain as (
        select a.atttypid as oid, a.atttypmod as modifier, 0 as depth union all
        select t.typbasetype, t.typtypmod, depth + 1 from chain join pg_type t on t.oid = chain.oid
        where t.typbasetype <> 0)
      select format_type(oid, modifier) from chain order by depth desc limit 1) end,
    (select collname from pg_collation where oid = a.attcollation and not collisdeterministic),
    a.attidentity <> '' or a.atthasdef and exists (
      select from pg_depend p where p.classid = 'pg_attrdef'::regclass
        and p.objid = (select oid from pg_attrdef where adrelid = a.attrelid and adnum = a.attnum)
        and (select relkind from pg_class where oid = p.refobjid) = 'S' offset 0)
  from pg_attribute a where a.attrelid = any ($1::oid[]) and a.attnum > 0 and not a.attisdropped`;

/** Returns undefined for each table that does not exist. Must run in a transaction. */
export async function readPostgresTables(
  connection: SqlConnection,
  database: string,
  names: readonly string[],
): Promise<readonly (PostgresTable | undefined)[]> {
  const found: (FoundTable | undefined)[] = [];
  for (const name of names) found.push(await findTable(connection, database, name));
  const oids = found.flatMap((table) => table?.oid ?? []);
  if (oids.length === 0) return found.map(() => undefined);
  const read = async (text: string) => {
    const byTable = new Map<ColumnValue | undefined, (readonly ColumnValue[])[]>();
    for (const oid of oids) byTable.set(oid, []);
    for (const [oid, ...rest] of (await connection.query(text, [oids])).rows) {
      byTable.get(oid)?.push(rest);
    }
    return (oid: string): SqlRows => byTable.get(oid) ?? [];
  };
  return withoutSearchPath(connection, async () => {
    const catalogs: (CatalogTable | undefined)[] = [];
    for (const table of found) catalogs.push(table && (await readColumns(connection, table)));
    const columns = await read(COLUMNS);
    const unchecked = await read(UNCHECKED);
    const indexes = await read(INDEXES);
    // Planning these queries takes as long as copying a few thousand rows.
    const isPlain = !found.some((table) => table?.hasTriggers || table?.isPartitioned);
    const triggers = isPlain ? noRows : await read(TRIGGERS);
    // The catalog has no index for the parents of foreign keys. The setting ends with this work.
    if (!isPlain) await connection.query('set local enable_hashjoin = on');
    const foreignKeys = isPlain ? noRows : await read(FOREIGN_KEYS);
    return catalogs.map((catalog): PostgresTable | undefined => {
      if (catalog === undefined) return undefined;
      const { oid, sql } = catalog;
      return {
        id: sql,
        sql,
        catalog,
        path: pathOf(sql),
        columns: columnsWithTypes(catalog, columns(oid)),
        primaryKey: catalog.key,
        keys: indexes(oid).flatMap(([own, isUsable]) => (isUsable === 't' ? [parse(own)] : [])),
        uniques: indexes(oid).map(([own, , used]) => [...parse(own), ...parse(used)]),
        triggers: triggers(oid).map(triggerOf),
        foreignKeys: foreignKeys(oid).map(foreignKeyOf),
        unchecked: unchecked(oid).map(uncheckedOf),
      };
    });
  });
}

function noRows(): SqlRows {
  return [];
}

function parse(names: ColumnValue | undefined): readonly string[] {
  return JSON.parse(names ?? '[]');
}

function pathOf(sql: string): PostgresTable['path'] {
  const [schema = '', table = ''] = [...sql.matchAll(/"((?:[^"]|"")*)"/g)].map(([, name]) =>
    name?.replaceAll('""', '"'),
  );
  return [table, schema];
}

function columnsWithTypes({ columns }: CatalogTable, rows: SqlRows): readonly PostgresColumn[] {
  const byName = new Map(rows.map((row) => [row[0], row]));
  return columns.map((column) => {
    const [, typeOid, type, collation, isIdentity] = byName.get(column.name) ?? [];
    const ignoresCase = /(^|\.)citext$/.test(column.type);
    const native: NativeColumn = {
      type: type ?? column.fullType,
      looseCollation: ignoresCase ? 'citext' : (collation ?? undefined),
      isIdentity: isIdentity === 't',
      definitions: [],
    };
    return { ...column, typeOid: typeOid ?? '0', native };
  });
}

/** By `pg_trigger.tgenabled`. */
const RUNS_AS: Readonly<Record<string, readonly WriteMode[]>> = {
  O: ['origin'],
  R: ['replica'],
  A: ['origin', 'replica'],
};

function triggerOf(row: readonly ColumnValue[]): Trigger {
  const [name = '', enabled = '', body = '', remedy = ''] = row.map(String);
  return { name, body, remedy, runsAs: RUNS_AS[enabled] ?? [] };
}

function foreignKeyOf([
  child,
  columns,
  parent,
  parentColumns,
  action,
]: SqlRows[number]): ForeignKey {
  const changes = action === 'n' || action === 'd' ? 'change' : 'refuse';
  return {
    child: String(child),
    columns: parse(columns),
    parent: String(parent),
    parentColumns: parse(parentColumns),
    onDelete: action === 'c' ? 'cascade' : changes,
  };
}

function uncheckedOf([name, kind, alter, definition]: SqlRows[number]): UncheckedConstraint {
  const quoted = quoteName(String(name));
  const later = `add it again as ${definition} once the rows are copied`;
  return {
    name: String(name),
    kind: kind === 'c' ? 'check' : 'foreign key',
    remedy: `leave it out of the target for now, and ${later}: ${alter} drop constraint ${quoted}`,
  };
}
