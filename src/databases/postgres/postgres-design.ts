// The defaults, indexes and foreign keys of a table in PostgreSQL.
import type { SqlConnection, SqlRows } from '../shared/sql-database.ts';
import { quoteName, quoteText } from '../shared/sql-text.ts';
import {
  type ColumnDefault,
  CREATED_MARK,
  type DesignSyntax,
  type ForeignKeyDesign,
  type IndexDesign,
  readLiteral,
  type TableDesign,
} from '../sink/table-design.ts';
import { withoutSearchPath } from './catalog.ts';

const COLUMNS = `
  select a.attname, format_type(a.atttypid, a.atttypmod), a.attgenerated <> '',
    coalesce(pg_get_expr(d.adbin, d.adrelid), pg_get_expr(t.typdefaultbin, 0))
  from pg_attribute a join pg_type t on t.oid = a.atttypid
    left join pg_attrdef d on (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
  where a.attrelid = to_regclass($1) and a.attnum > 0 and not a.attisdropped order by a.attnum`;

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
    columns: (await read(COLUMNS)).map(([name, type, isGenerated, sql]) => ({
      name: String(name),
      type: String(type),
      default: sql && isGenerated === 'f' ? defaultOf(sql, String(type)) : undefined,
      generated: isGenerated === 't' ? String(sql) : undefined,
    })),
    indexes: (await read(INDEXES)).map(indexOf),
    foreignKeys: (await read(FOREIGN_KEYS)).map(foreignKeyOf),
  }));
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
  now: (type) => (type.startsWith('timestamp') ? 'current_timestamp' : undefined),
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
