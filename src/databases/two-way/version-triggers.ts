// The triggers that give each write of a two-way table its version, in the write's own transaction.
//
// The first one sees each row. The second one turns a `truncate` into a change record for each row,
// because each deleted row needs a tombstone. A `truncate` also removes rows that an older snapshot
// does not show, so it needs `read committed`.
//
// They read and write versions by upserts. A query would take predicate locks, and make
// serializable transactions fail that write different rows.
import type { CatalogTable } from '../postgres/catalog.ts';
import { quoteBody } from '../postgres/source/trigger-ddl.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { hashText, list, quoteName, quoteText, SCHEMA } from '../shared/sql-text.ts';
import { newOrigin, nextVersion, type TwoWayRule, timeAfter } from './row-version.ts';
import {
  CREATE_VERSIONS,
  FOLLOWED_TABLES,
  hashKey,
  overUndecided,
  reuseColumn,
  VERSIONS,
  widthOf,
} from './version-table.ts';

export interface TwoWayRole {
  readonly rule: TwoWayRule;
  readonly isPrimary: boolean;
}

/** While this setting is `yes`, writes get no new version: they come from the other database. */
export const IS_APPLYING: string = `${SCHEMA}.is_applying`;

const ROW_TRIGGER = 'coxswain_versions';
const TRUNCATE_TRIGGER = 'coxswain_tombstones';

function functionName(sql: string): string {
  return `version_${hashText(sql)}`;
}

/** Gives a new version to each `key` of the query `keys`. `isNew` says whether it has a new row. */
function writeVersions(tab: string, keys: string, isNew: string, role: TwoWayRole): string {
  const first = nextVersion(role.rule, role.isPrimary, ['0', '0']);
  const next = nextVersion(role.rule, role.isPrimary, ['v.major', 'v.minor']);
  const reuse = reuseColumn(role.isPrimary);
  return `insert into ${VERSIONS} as v (tab, key_hash, major, minor, origin, width)
    select ${tab}, ${hashKey('k.key')}, ${first.join(', ')}, ${newOrigin(role.isPrimary)},
      case when ${isNew} then ${widthOf(tab)} end from ${keys} k (key)
    on conflict (tab, key_hash) do update set (major, minor) = (${next.join(', ')}),
      origin = coalesce(v.origin, excluded.origin), width = coalesce(excluded.width, v.width),
      undecided = case when not ${isNew} then v.undecided end,
      ${reuse} = case when ${isNew} then ${timeAfter(`v.${reuse}`)} else v.${reuse} end`;
}

function keyOf({ key }: CatalogTable, row: string): string {
  return `array[${list(key, (each) => `${row}.${quoteName(each)}::text`)}]`;
}

function onTruncate(table: CatalogTable, role: TwoWayRole): string {
  const { name, schema, sql } = table;
  const tab = quoteText(sql);
  const statement = `with gone as (insert into ${SCHEMA}.change (tab, key)
    select ${tab}, ${keyOf(table, 't')} from ${sql} t returning key)
    ${writeVersions(tab, 'gone', 'false', role)}`;
  const refusal = `the two-way table ${sql} can only be truncated in read committed`;
  return `if tg_table_schema = ${quoteText(schema)} and tg_table_name = ${quoteText(name)} then
    if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
      raise feature_not_supported using message = ${quoteText(refusal)},
        hint = 'Use delete, or a transaction in read committed.';
    end if;
    begin
      execute ${quoteText(statement)};
    exception when syntax_error_or_access_rule_violation then
      null;
    end;
  end if;`;
}

/** After a migration of the key, its columns are found by their numbers. */
function readKeys(table: CatalogTable): string {
  const numbers = table.key.map((name) => table.columns.find((it) => it.name === name)?.number);
  return `begin
    if tg_op <> 'DELETE' then new_key := ${keyOf(table, 'new')}; end if;
    if tg_op <> 'INSERT' then old_key := ${keyOf(table, 'old')}; end if;
  exception when syntax_error_or_access_rule_violation then
    begin
      select 'select array[' || string_agg(format('($1).%I::text', attname), ',' order by n) || ']'
      into query from unnest(array[${numbers.join()}]) with ordinality k (number, n)
        join pg_attribute on attrelid = to_regclass(${quoteText(table.sql)}) and attnum = number;
      if query is null then return null; end if;
      if tg_op <> 'DELETE' then execute query into new_key using new; end if;
      if tg_op <> 'INSERT' then execute query into old_key using old; end if;
    exception when syntax_error_or_access_rule_violation then
      return null;
    end;
  end;`;
}

/** An update decides a new column only by changing it: the other side's value may be on its way. */
function decideColumns(tab: string): string {
  const text = (row: string) => `(${row}).%1$I::text collate "C"`;
  const test = `case when ${text('$1')} is not distinct from ${text('$2')} then %1$L end`;
  const tests = `string_agg(format('${test}', attname), ',')`;
  return `query := ${overUndecided(tests, tab, 'version')};
    if query is null then return null; end if;
    begin
      execute 'select array_remove(array[' || query || '], null)' into unchanged using old, new;
    exception when syntax_error_or_access_rule_violation then
      return null;
    end;
    insert into ${VERSIONS} (tab, key_hash) values (${tab}, ${hashKey('new_key')})
    on conflict (tab, key_hash) do update
      set width = ${widthOf(tab)}, undecided = to_jsonb(nullif(unchanged, '{}'));`;
}

/** Like the function that captures changes, it does nothing if a migration has broken it. */
function functionBody(table: CatalogTable, role: TwoWayRole): string {
  const tab = quoteText(table.sql);
  return `
declare
  old_key text[];
  new_key text[];
  query text;
  version record;
  unchanged text[];
begin
  if tg_op = 'TRUNCATE' then
    ${onTruncate(table, role)}
    return null;
  end if;
  if to_regclass('${VERSIONS}') is null then return null; end if;
  ${readKeys(table)}
  if new_key is not null and new_key is distinct from old_key then
    ${writeVersions(tab, '(select new_key)', 'true', role)};
  end if;
  if old_key is null then return null; end if;
  ${writeVersions(tab, '(select old_key)', 'false', role)} returning width, undecided into version;
  if new_key = old_key then
    ${decideColumns(tab)}
  end if;
  return null;
end `;
}

/** The triggers go with their function, which only needs the right to drop that. */
export function createVersionTriggers(table: CatalogTable, role: TwoWayRole): readonly string[] {
  const { isOwned, sql } = table;
  const tab = quoteText(sql);
  const call = `${SCHEMA}.${functionName(sql)}()`;
  const triggers = [ROW_TRIGGER, TRUNCATE_TRIGGER];
  const enable = list(triggers, (trigger) => `enable always trigger ${trigger}`);
  return [
    ...CREATE_VERSIONS,
    `insert into ${VERSIONS} as v (tab, key_hash, origin, width)
      values (${tab}, '', null, ${widthOf(tab)})
      on conflict (tab, key_hash) do update set width = coalesce(v.width, excluded.width)`,
    `drop function if exists ${call} cascade`,
    `create function ${call} returns trigger language plpgsql security definer
      set search_path = pg_catalog, pg_temp set datestyle = 'ISO, YMD' set timezone = 'UTC'
      set bytea_output = 'hex' as ${quoteBody(functionBody(table, role))}`,
    ...triggers.map((trigger) => `drop trigger if exists ${trigger} on ${sql}`),
    `create trigger ${TRUNCATE_TRIGGER} before truncate on ${sql}
      for each statement execute function ${call}`,
    `create trigger ${ROW_TRIGGER} after insert or update or delete on ${sql} for each row
      when (pg_catalog.current_setting('${IS_APPLYING}', true) is distinct from 'yes')
      execute function ${call}`,
    ...(isOwned ? [`alter table ${sql} ${enable}`] : []),
  ];
}

const IS_INTACT = `
  select to_regclass('${VERSIONS}') is not null and exists (select from pg_attribute
    where attrelid = to_regclass('${VERSIONS}') and attname = 'origin') and 2 = (
    select count(*) from pg_trigger t join pg_proc p on p.oid = t.tgfoid
    where t.tgrelid = x.oid and t.tgenabled in ('O', 'A') and p.prosrc = x.body)
  from unnest($1::oid[], $2::text[]) with ordinality as x(oid, body, n) order by x.n`;

/** Returns the tables whose triggers are missing, switched off, or made for another role. */
export async function findUnversioned(
  connection: SqlConnection,
  tables: readonly CatalogTable[],
  role: TwoWayRole,
): Promise<readonly CatalogTable[]> {
  const values = [tables.map(({ oid }) => oid), tables.map((each) => functionBody(each, role))];
  const { rows } = await connection.query(IS_INTACT, values);
  return tables.filter((_, at) => rows[at]?.[0] !== 't');
}

const FUNCTIONS = `select proname from pg_proc
  where pronamespace = to_regnamespace('${SCHEMA}') and proname ~ '^version_[0-9a-f]{16}$'`;

/** Removes the triggers and the versions of all tables that no two-way stream reads. */
export async function dropUnusedVersions(connection: SqlConnection): Promise<void> {
  const select = async (text: string) => (await connection.query(text)).rows.map(String);
  const [hasReaders] = await select(`select to_regclass('${SCHEMA}.reader') is not null`);
  const tables = hasReaders === 't' ? await select(FOLLOWED_TABLES) : [];
  const kept = new Set(tables.map(functionName));
  for (const name of await select(FUNCTIONS)) {
    if (!kept.has(name)) await connection.query(`drop function ${SCHEMA}.${name}() cascade`);
  }
  if (tables.length === 0) await connection.query(`drop table if exists ${VERSIONS}`);
  else await connection.query(`delete from ${VERSIONS} where tab <> all ($1::text[])`, [tables]);
}
