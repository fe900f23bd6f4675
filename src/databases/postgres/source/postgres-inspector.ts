// Reads from a source in PostgreSQL what a sink needs to know about it.
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { BEGIN_READING, SCHEMA } from '../../shared/sql-text.ts';
import { inTransaction, withConnection } from '../../shared/transaction.ts';
import type {
  NativeTable,
  SourceCatalog,
  SourceInspector,
  TypeDefinition,
} from '../../sink/schema.ts';
import type { TableDesign } from '../../sink/table-design.ts';
import { withoutSearchPath } from '../catalog.ts';
import { readPostgresDesign, readPostgresZone } from '../postgres-design.ts';
import { tryQuery } from '../target/postgres-attempt.ts';
import { READ_IDENTITY, readPostgresTables } from '../target/postgres-schema.ts';
import { cursorRows, PostgresStreams } from '../target/postgres-streams.ts';

/**
 * For each of the types $1, the types that it is made of, the innermost first. Those below the
 * number 16384 are built in. The checks of a domain may call functions, so they come later.
 */
const DEFINITIONS = `
  with recursive used as (
    select oid as root, oid, 0 as depth from unnest($1::oid[]) oid where oid >= 16384 union
    select root, part, depth + 1 from used join pg_type t using (oid), lateral (
      select t.typelem union select t.typbasetype
      union select rngsubtype from pg_range where rngtypid = t.oid
      union select atttypid from pg_attribute where attrelid = t.typrelid and attnum > 0) p(part)
    where part >= 16384)
  select root, n.nspname, quote_ident(n.nspname), format_type(t.oid, null), e.extname,
    quote_ident(e.extname), case t.typtype
      when 'e' then format('create type %s as enum (%s)', t.oid::regtype, (
        select string_agg(quote_literal(enumlabel), ', ' order by enumsortorder)
        from pg_enum where enumtypid = t.oid))
      when 'd' then
        format('create domain %s as %s', t.oid::regtype, format_type(t.typbasetype, t.typtypmod))
      when 'r' then format('create type %s as range (subtype = %s)', t.oid::regtype,
        (select rngsubtype::regtype from pg_range where rngtypid = t.oid))
      when 'c' then format('create type %s as (%s)', t.oid::regtype, (
        select string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', '
          order by attnum)
        from pg_attribute where attrelid = t.typrelid and attnum > 0 and not attisdropped))
    end
  from used join pg_type t using (oid) join pg_namespace n on n.oid = t.typnamespace
    left join pg_depend d on d.classid = 'pg_type'::regclass and d.objid = t.oid and d.deptype = 'e'
    left join pg_extension e on e.oid = d.refobjid
  order by root, depth desc`;

/** A query for a row that breaks the constraint $2 of the table $1. */
const FIND_BROKEN = `
  select case k.contype
    when 'c' then format('select from %s where not (%s) limit 1', k.conrelid::regclass,
      pg_get_expr(k.conbin, k.conrelid))
    else (
      select format('select from %s c where %s and not exists (select from %s p where %s) limit 1',
        k.conrelid::regclass, string_agg(format('c.%I is not null', c.attname), ' and '),
        k.confrelid::regclass, string_agg(format('p.%I = c.%I', p.attname, c.attname), ' and '))
      from unnest(k.conkey, k.confkey) as x(own, other)
        join pg_attribute c on c.attrelid = k.conrelid and c.attnum = x.own
        join pg_attribute p on p.attrelid = k.confrelid and p.attnum = x.other) end
  from pg_constraint k where k.conrelid = $1::regclass and k.conname = $2`;

export function postgresInspector(database: SqlDatabase): SourceInspector {
  return {
    readCatalog: (tables, signal) =>
      inTransaction(database, BEGIN_READING, signal, (connection) =>
        readCatalog(connection, database.label, tables),
      ),
    readDesigns: async (ids, signal) => {
      // A pool may set a zone for its sessions, which the settings of the transaction would hide.
      const zone = await withConnection(database, signal, (it) => readPostgresZone(it, 'setting'));
      return inTransaction(database, BEGIN_READING, signal, async (connection) => {
        const designs: TableDesign[] = [];
        for (const id of ids) designs.push(await readPostgresDesign(connection, id));
        return designs.map((design) => ({ ...design, zone: zone ?? design.zone }));
      });
    },
    isBroken: (table, constraint, signal) =>
      inTransaction(database, BEGIN_READING, signal, async (connection) => {
        const text = (await connection.query(FIND_BROKEN, [table, constraint])).rows[0]?.[0];
        if (text === undefined || text === null) return false;
        // If the role may not read the parent, such rows are found as the target rejects them.
        const result = await tryQuery(connection, text);
        return 'rows' in result && result.count > 0;
      }),
  };
}

async function readCatalog(
  connection: SqlConnection,
  database: string,
  names: readonly string[],
): Promise<SourceCatalog> {
  const found = await readPostgresTables(connection, database, names);
  const types = found.flatMap((table) => table?.columns.map(({ typeOid }) => typeOid) ?? []);
  const definitions = await readDefinitions(connection, [...new Set(types)]);
  const tables = new Map<string, NativeTable>();
  for (const [at, name] of names.entries()) {
    const table = found[at];
    if (table === undefined) continue;
    const columns = table.columns.map(
      (each) =>
        [each.name, { ...each.native, definitions: definitions.get(each.typeOid) ?? [] }] as const,
    );
    tables.set(name, { ...table, columns: new Map(columns) });
  }
  const identity = String((await connection.query(READ_IDENTITY)).rows[0]?.[0]);
  const zone = await readPostgresZone(connection);
  // A role that only reads the source may have no right on this table.
  const cursors = (await new PostgresStreams(connection).isInstalled())
    ? await tryQuery(connection, `select stream, progress from ${SCHEMA}.cursor`)
    : undefined;
  const rows = cursors !== undefined && 'rows' in cursors ? cursors.rows : [];
  return { dialect: 'postgres', identity, zone, tables, cursors: cursorRows(rows) };
}

async function readDefinitions(
  connection: SqlConnection,
  types: readonly string[],
): Promise<ReadonlyMap<string, readonly TypeDefinition[]>> {
  const definitions = new Map<string, TypeDefinition[]>(types.map((oid) => [oid, []]));
  if (types.every((oid) => Number(oid) < 16_384)) return definitions;
  const { rows } = await withoutSearchPath(connection, () =>
    connection.query(DEFINITIONS, [types]),
  );
  for (const [root, schema, quotedSchema, type, extension, quotedExtension, statement] of rows) {
    const own = definitions.get(String(root));
    own?.push({ kind: 'schema', name: String(schema), statement: `create schema ${quotedSchema}` });
    if (typeof extension === 'string') {
      const create = `create extension ${quotedExtension} with schema ${quotedSchema}`;
      own?.push({ kind: 'extension', name: extension, statement: create });
    } else if (typeof statement === 'string') {
      own?.push({ kind: 'type', name: String(type), statement });
    }
  }
  return definitions;
}
