// The defaults, indexes and foreign keys of a table in PostgreSQL.
import type { SqlConnection, SqlRows } from '../shared/sql-database.ts';
import { quoteName, quoteText } from '../shared/sql-text.ts';
import {
  type CheckDesign,
  type ColumnDefault,
  type ColumnDesign,
  CREATED_MARK,
  type DesignSyntax,
  FIXED_ZONE,
  type ForeignKeyDesign,
  type IndexDesign,
  readLiteral,
  type TableDesign,
} from '../sink/table-design.ts';
import { withoutSearchPath } from './catalog.ts';

/** Creates the schema `n`, unless a target with the table $1 has it anyway. */
const CREATE_SCHEMA = `case when n.nspname in ('public', 'pg_catalog')
    or n.oid = (select relnamespace from pg_class where oid = a.attrelid) then ''
  else format('create schema if not exists %I; ', n.nspname) end`;

/** The collation of the column `a`. The field for the locale differs between versions. */
const COLLATION = `
  select json_build_object('sql', format('%I.%I', n.nspname, c.collname),
    'isLoose', not c.collisdeterministic, 'setup', case when c.oid < 16384 then '' else
      ${CREATE_SCHEMA} || format(
        'create collation if not exists %I.%I (provider = %s, %s, deterministic = %s%s); ',
        n.nspname, c.collname,
        case c.collprovider when 'i' then 'icu' when 'b' then 'builtin' else 'libc' end,
        case when c.collprovider = 'c'
          then format('lc_collate = %L, lc_ctype = %L', c.collcollate, c.collctype)
          else format('locale = %L',
            coalesce(j ->> 'colllocale', j ->> 'colliculocale', j ->> 'collcollate')) end,
        c.collisdeterministic::text, ', rules = ' || quote_literal(j ->> 'collicurules')) end)
  from pg_collation c join pg_namespace n on n.oid = c.collnamespace, to_jsonb(c) j
  where c.oid = a.attcollation and c.collname <> 'default'`;

/** The sequence of the column `a`: that of its identity, or the one that its default `d` names. */
const SEQUENCE = `
  select json_build_object('name', c.relname, 'sql', c.oid::regclass::text,
    'setup', ${CREATE_SCHEMA}, 'step', s.seqincrement::text,
    'options', format('as %s increment %s minvalue %s maxvalue %s start %s %scycle',
      s.seqtypid::regtype, s.seqincrement, s.seqmin, s.seqmax, s.seqstart,
      case when not s.seqcycle then 'no ' end),
    'isOwned', exists (select from pg_depend where classid = 'pg_class'::regclass
      and (objid, refobjid, refobjsubid) = (c.oid, a.attrelid, a.attnum)),
    'isShared', exists (select from pg_depend p join pg_attrdef o on o.oid = p.objid
      where p.classid = 'pg_attrdef'::regclass and p.refclassid = 'pg_class'::regclass
        and p.refobjid = c.oid and o.oid is distinct from d.oid
        and pg_partition_root(o.adrelid) is distinct from a.attrelid))
  from (select objid from pg_depend where refclassid = 'pg_class'::regclass and deptype = 'i'
        and classid = refclassid and (refobjid, refobjsubid) = (a.attrelid, a.attnum)
      union all select refobjid from pg_depend
      where classid = 'pg_attrdef'::regclass and objid = d.oid) used(id)
    join pg_sequence s on s.seqrelid = id join pg_class c on c.oid = id
    join pg_namespace n on n.oid = c.relnamespace
  order by c.relname limit 1`;

const COLUMNS = `
  select a.attname, format_type(a.atttypid, a.atttypmod), a.attgenerated <> '',
    coalesce(pg_get_expr(d.adbin, d.adrelid), pg_get_expr(t.typdefaultbin, 0)),
    a.attnotnull or t.typnotnull, format_type(nullif(t.typbasetype, 0), t.typtypmod),
    (${COLLATION}), (${SEQUENCE}),
    (select json_agg(enumlabel order by enumsortorder) from pg_enum
      where enumtypid in (t.oid, t.typbasetype))
  from pg_attribute a join pg_type t on t.oid = a.atttypid
    left join pg_attrdef d on (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
  where a.attrelid = to_regclass($1) and a.attnum > 0 and not a.attisdropped order by a.attnum`;

/** Those of the table, and those of the domains of its columns. */
const CHECKS = `
  with recursive types as (
    select attname, atttypid as type from pg_attribute
    where attrelid = to_regclass($1) and attnum > 0 and not attisdropped union all
    select attname, typbasetype from types join pg_type on oid = type where typbasetype <> 0)
  select conname::text, pg_get_expr(conbin, conrelid), convalidated, null from pg_constraint
  where conrelid = to_regclass($1) and contype = 'c' union all
  select (attname || '_' || conname)::name::text, pg_get_expr(conbin, 0), convalidated,
    quote_ident(attname)
  from types join pg_constraint on contypid = type and contype = 'c' order by 1`;

/** It has no row for UTC. A zone such as that of London equals UTC in one season. */
const zoneIn = (field: string) => `
  select ${field} from pg_settings, (values (now()), (now() + interval '6 months')) seasons (t)
  where name = 'TimeZone' and t at time zone ${field} <> t at time zone 'UTC'`;

/** The names of the columns with these numbers, joined by an aggregate. */
const namesOf = (aggregate: string, table: string, numbers: string) => `(
  select ${aggregate.replace('…', 'order by n')}
  from unnest(${numbers}) with ordinality u(number, n)
    join pg_attribute on (attrelid, attnum) = (${table}, number))`;
const AS_JSON = 'json_agg(attname …)';
const KEY = '(i.indkey::int2[])[0:i.indnkeyatts - 1]';

const INDEXES = `
  select c.relname, ${namesOf(AS_JSON, 'i.indrelid', KEY)},
    ${namesOf("string_agg(quote_ident(attname), ', ' …)", 'i.indrelid', KEY)},
    i.indisunique or i.indisexclusion, i.indimmediate and not i.indisexclusion,
    substr(text, strpos(text, lead) + length(lead)),
    (select pg_get_constraintdef(oid) from pg_constraint
      where conindid = i.indexrelid and contype in ('u', 'x'))
  from pg_index i join pg_class c on c.oid = i.indexrelid, pg_get_indexdef(i.indexrelid) text,
    format(' %s USING ', i.indrelid::regclass) lead
  where i.indrelid = to_regclass($1) and i.indisvalid order by c.relname`;

const FOREIGN_KEYS = `
  select k.conname, ${namesOf(AS_JSON, 'k.conrelid', 'k.conkey')}, n.nspname, p.relname,
    ${namesOf(AS_JSON, 'k.confrelid', 'k.confkey')}, k.confdeltype, k.confupdtype, k.condeferrable,
    k.condeferred, k.convalidated,
    pg_get_constraintdef(k.oid) ~ 'MATCH FULL|SET (NULL|DEFAULT) [(]|PERIOD |NOT ENFORCED'
  from pg_constraint k join pg_class p on p.oid = k.confrelid
    join pg_namespace n on n.oid = p.relnamespace
  where k.conrelid = to_regclass($1) and k.contype = 'f' and k.conparentid = 0 order by k.conname`;

const COMMENT = "select obj_description(to_regclass($1), 'pg_class')";

const ACTIONS: Readonly<Record<string, string>> = {
  a: 'no action',
  r: 'restrict',
  c: 'cascade',
  n: 'set null',
  d: 'set default',
};

/** It needs a transaction. */
export function readPostgresDesign(connection: SqlConnection, id: string): Promise<TableDesign> {
  const read = async (text: string) => (await connection.query(text, [id])).rows;
  return withoutSearchPath(connection, async () => ({
    isCreated: (await read(COMMENT))[0]?.[0] === CREATED_MARK,
    columns: (await read(COLUMNS)).map(columnOf),
    indexes: (await read(INDEXES)).map(indexOf),
    foreignKeys: (await read(FOREIGN_KEYS)).map(foreignKeyOf),
    checks: (await read(CHECKS)).map(checkOf),
    zone: await readPostgresZone(connection),
  }));
}

/** The time zone with which a session begins, or its present one. Undefined for UTC. */
export async function readPostgresZone(
  connection: SqlConnection,
  field: 'reset_val' | 'setting' = 'reset_val',
): Promise<string | undefined> {
  return (await connection.query(zoneIn(field))).rows[0]?.[0] ?? undefined;
}

function columnOf(row: SqlRows[number]): ColumnDesign {
  const [name, type, isGenerated, sql, isRequired, baseType, ...details] = row;
  const [collation, sequence, members] = details.map((it) => (it ? JSON.parse(it) : undefined));
  const isCitext = /(^|\.)citext$/.test(String(baseType ?? type));
  return {
    name: String(name),
    type: String(type),
    baseType: baseType ?? undefined,
    default: sql && isGenerated === 'f' ? defaultOf(sql, String(type)) : undefined,
    generated: isGenerated === 't' ? String(sql) : undefined,
    isRequired: isRequired === 't',
    collation: isCitext ? { sql: 'citext', isLoose: true } : collation,
    sequence,
    members,
  };
}

function checkOf([name, expression, isValid, column]: SqlRows[number]): CheckDesign {
  const sql = String(expression).replace(/'[^']*'|"[^"]*"|\bVALUE\b/g, (token) =>
    token === 'VALUE' ? (column ?? token) : token,
  );
  const validity = isValid === 't' ? '' : ' not valid';
  return { name: String(name), sql, isPortable: true, validity };
}

const CAST = /::[\w ."]+(\([\d,]+\))?[\w ]*(\[\])*$/;

function defaultOf(sql: string, type: string): ColumnDefault | undefined {
  const bare = sql.replace(CAST, '').replace(/^\(([\d.]+)\)$/, '$1');
  if (bare === 'NULL') return undefined;
  const isNow = /^(now\(\)|(CURRENT_|LOCAL)TIMESTAMP(\(\d\))?)$/.test(sql);
  // Other databases spell these values in another way.
  const isPortable = !/^(bytea|bit)|with time zone/.test(type);
  return { sql, value: isPortable ? readLiteral(bare) : undefined, isNow };
}

function indexOf(row: SqlRows[number]): IndexDesign {
  const [name, columns, quoted, isUnique, isImmediate, definition, constraint] = row;
  const simple = String(definition).replace(
    / DESC( NULLS LAST)?| NULLS FIRST| INCLUDE \(.*\)$/g,
    '',
  );
  return {
    name: String(name),
    columns: JSON.parse(columns ?? '[]'),
    isUnique: isUnique === 't',
    isPlain: isImmediate === 't' && simple === `btree (${quoted})`,
    definition: `using ${definition}`,
    constraint: constraint ?? undefined,
  };
}

function foreignKeyOf(row: SqlRows[number]): ForeignKeyDesign {
  const [name, columns = '', schema = '', parent = '', parentColumns = '', ...rest] =
    row.map(String);
  const [onDelete = '', onUpdate = '', isDeferrable, isDeferred, isValid, isSpecial] = rest;
  const start = isDeferred === 't' ? ' initially deferred' : '';
  return {
    name,
    columns: JSON.parse(columns),
    parent: `${quoteName(schema)}.${quoteName(parent)}`,
    parentColumns: JSON.parse(parentColumns),
    actions: isSpecial === 't' ? undefined : [`${ACTIONS[onDelete]}`, `${ACTIONS[onUpdate]}`],
    deferral: isDeferrable === 't' ? ` deferrable${start}` : '',
    validity: isValid === 't' ? '' : ' not valid',
  };
}

export const POSTGRES_SYNTAX: DesignSyntax = {
  dialect: 'postgres',
  canAlter: true,
  quote: quoteName,
  constant: quoteText,
  now: (type, zone) => {
    if (!type.startsWith('timestamp')) return undefined;
    if (zone === undefined) return 'current_timestamp';
    // As a text, an offset would count westwards.
    const kind = FIXED_ZONE.test(zone) ? 'interval ' : '';
    return `(current_timestamp at time zone ${kind}${quoteText(zone)})`;
  },
  stamp: (table, column, trigger) => {
    const event = `before update on ${table} for each row`;
    const same = `new.${column} is not distinct from old.${column}`;
    const body = `begin if ${same} then new.${column} = now(); end if; return new; end`;
    return [
      `create function ${trigger}() returns trigger language plpgsql as ${quoteText(body)}`,
      `create trigger ${trigger} ${event} execute function ${trigger}()`,
    ].join('; ');
  },
};
