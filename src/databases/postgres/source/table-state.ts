// Detects from PostgreSQL's catalog that rows have changed without running a trigger: partitions
// that come or go, renamed enum values, and the crash of an unlogged table.
import type { SqlConnection } from '../../shared/sql-database.ts';

/**
 * For the row `c` of `pg_class`: a hash that changes when the table gets another name, other
 * columns or another key, or is hidden from this role.
 */
export const DEFINITION = `md5(concat_ws(' ', c.relnamespace::regnamespace, c.relname,
  has_any_column_privilege(c.oid, 'select'), row_security_active(c.oid),
  (select string_agg(attname || ' ' || xmin, ',' order by attnum) from pg_attribute
    where attrelid = c.oid and attnum > 0 and not attisdropped),
  coalesce((select indkey::text from pg_index where indrelid = c.oid and indisprimary),
    (select string_agg(indkey::text, ',' order by indexrelid) from pg_index
      where indrelid = c.oid and indisunique and indisvalid)),
  exists (select from pg_inherits where inhparent = c.oid and c.relkind = 'r')))`;

/** The table `c` and all that inherit from it, as `tree`. Unlike `pg_partition_tree`, no locks. */
const TREE = `tree as (select c.oid, null::xid as attached union all
  select i.inhrelid, i.xmin from pg_inherits i join tree on i.inhparent = tree.oid)`;

/** The types of the columns that are listed in `x.columns`, and those that they are made from. */
const TYPES = `types as (
  select atttypid as oid from pg_attribute where attrelid = c.oid
    and attname = any (array(select json_array_elements_text(x.columns::json))::name[])
  union select part from types join pg_type t using (oid), unnest(array[t.typelem, t.typbasetype]
    || array(select atttypid from pg_attribute where attrelid = t.typrelid)
    || array(select rngsubtype from pg_range where rngtypid = t.oid)) part where part <> 0)`;

/** A crash discards the statistics, so this time differs after each one. */
const LAST_CRASH = '(select extract(epoch from stats_reset) from pg_stat_archiver)';

/**
 * The row type of a table is written when the table is renamed. $3 is the name of the triggers that
 * capture changes. Without them, a crash may also take back rows that were read already.
 */
const STATES = `
  select ${DEFINITION}, (with recursive ${TREE}, ${TYPES} select string_agg(trait, ' ') from (
    select 'n' || xmin from pg_type where oid = c.reltype
    union all select concat('p', p.oid, '.', p.relfilenode, '.', attached)
      from tree join pg_class p using (oid) where attached is not null and p.relkind <> 'p'
    union all select concat('g', g.oid, '.', g.xmin)
      from tree join pg_trigger g on g.tgrelid = tree.oid and g.tgname = $3 where tree.oid <> c.oid
    union all select concat('e', e.oid, '.', left(md5(e.enumlabel), 8))
      from types join pg_enum e on e.enumtypid = types.oid
    union all select concat('c', t.oid, '.', (select count(*) filter (where attisdropped) || '.'
        || count(*) from pg_attribute where attrelid = t.typrelid))
      from types join pg_type t using (oid) where t.typrelid <> 0
    union all select 'u' || ${LAST_CRASH} where $3 is null
      or exists (select from tree join pg_class p using (oid) where p.relpersistence = 'u')
    ) traits (trait))
  from unnest($1::oid[], $2::text[]) with ordinality as x(oid, columns, n)
    left join pg_class c using (oid) order by x.n`.replaceAll('$3', '$3::text');

export interface WatchedTable {
  readonly catalog: { readonly oid: string };
  readonly columns: readonly { readonly name: string }[];
}

export interface TableState {
  readonly definition: string;
  readonly traits: readonly string[];
}

/** One for each table. */
export async function readStates(
  connection: SqlConnection,
  tables: readonly WatchedTable[],
  trigger: string | null,
): Promise<readonly TableState[]> {
  const oids = tables.map(({ catalog }) => catalog.oid);
  const columns = tables.map((table) => JSON.stringify(table.columns.map(({ name }) => name)));
  const { rows } = await connection.query(STATES, [oids, columns, trigger]);
  return rows.map(([definition, traits]) => ({
    definition: String(definition),
    traits: traits?.split(' ') ?? [],
  }));
}

/** The oids of the partitions that only `now` has. */
export function newPartitions(known: readonly string[], now: readonly string[]): readonly string[] {
  const before = new Set(known);
  return now.flatMap((trait) => (before.has(trait) ? [] : (/^p(\d+)/.exec(trait)?.[1] ?? [])));
}

/**
 * A condition for the tables with the oids $1, at the end of a transaction that has read them. A
 * table that was rewritten or replaced after the snapshot was taken looks empty to that snapshot.
 * The query sees the catalog as the snapshot does, but the functions see it as it is now.
 */
export const IS_REWRITTEN: string = `exists (
  select from unnest($1::oid[], $2::text[]) x(oid, name) left join pg_class c using (oid)
  where to_regclass(x.name)::oid is distinct from x.oid or exists (with recursive ${TREE}
    select from tree join pg_class p using (oid)
    where nullif(p.relfilenode, 0) is distinct from pg_relation_filenode(p.oid)))`;
