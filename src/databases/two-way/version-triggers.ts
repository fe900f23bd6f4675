// The triggers that give each write of a two-way table its version, in the write's own transaction.
//
// The first one is on the table of change records, not on the application's table. So it sees
// exactly the changes that are captured, and survives the same migrations. The second one turns a
// `truncate` into a change record for each row, because each deleted row needs a tombstone. A
// `truncate` also removes rows that an older snapshot does not show, so it needs `read committed`.
import type { CatalogTable } from '../postgres/catalog.ts';
import { quoteBody } from '../postgres/source/trigger-ddl.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { hashText, list, quoteName, quoteText, SCHEMA } from '../shared/sql-text.ts';
import { newOrigin, nextVersion, type TwoWayRule } from './row-version.ts';
import { CREATE_VERSIONS, FOLLOWED_TABLES, hashKey, VERSIONS, widthOf } from './version-table.ts';

export interface TwoWayRole {
  readonly rule: TwoWayRule;
  readonly isPrimary: boolean;
}

/** While this setting is `yes`, writes get no new version: they come from the other database. */
export const IS_APPLYING: string = `${SCHEMA}.is_applying`;

const TRUNCATE_TRIGGER = 'coxswain_tombstones';

function functionName(sql: string): string {
  return `version_${hashText(sql)}`;
}

/** Like the function that captures changes, it does nothing if a migration has broken it. */
function functionBody({ key, name, schema, sql }: CatalogTable, role: TwoWayRole): string {
  const first = nextVersion(role.rule, role.isPrimary, ['0', '0']);
  const next = nextVersion(role.rule, role.isPrimary, ['v.major', 'v.minor']);
  const keys = `insert into ${SCHEMA}.change (tab, key)
      select ${quoteText(sql)}, array[${list(key, (each) => `t.${quoteName(each)}::text`)}]
      from ${sql} t`;
  const refusal = `the two-way table ${sql} can only be truncated in read committed`;
  return `
begin
  if tg_op = 'INSERT' then
    if to_regclass('${VERSIONS}') is not null then
      insert into ${VERSIONS} as v (tab, key_hash, major, minor, origin, width)
      values (new.tab, ${hashKey('new.key')}, ${first.join(', ')},
        ${newOrigin(role.isPrimary)}, ${widthOf('new.tab')})
      on conflict (tab, key_hash) do update set (major, minor) = (${next.join(', ')}),
        origin = coalesce(v.origin, excluded.origin), width = excluded.width, undecided = null;
    end if;
  elsif tg_table_schema = ${quoteText(schema)} and tg_table_name = ${quoteText(name)} then
    if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
      raise feature_not_supported using message = ${quoteText(refusal)},
        hint = 'Use delete, or a transaction in read committed.';
    end if;
    begin
      execute ${quoteText(keys)};
    exception when syntax_error_or_access_rule_violation then
      null;
    end;
  end if;
  return null;
end `;
}

/** The triggers go with their function, which only needs the right to drop that. */
export function createVersionTriggers(table: CatalogTable, role: TwoWayRole): readonly string[] {
  const { isOwned, sql } = table;
  const call = `${SCHEMA}.${functionName(sql)}()`;
  const trigger = `coxswain_${functionName(sql)}`;
  return [
    ...CREATE_VERSIONS,
    `drop function if exists ${call} cascade`,
    `create function ${call} returns trigger language plpgsql security definer
      set search_path = pg_catalog, pg_temp set datestyle = 'ISO, YMD' set timezone = 'UTC'
      set bytea_output = 'hex' as ${quoteBody(functionBody(table, role))}`,
    `drop trigger if exists ${TRUNCATE_TRIGGER} on ${sql}`,
    `create trigger ${TRUNCATE_TRIGGER} before truncate on ${sql}
      for each statement execute function ${call}`,
    ...(isOwned ? [`alter table ${sql} enable always trigger ${TRUNCATE_TRIGGER}`] : []),
    `create trigger ${trigger} after insert on ${SCHEMA}.change for each row
      when (new.tab = ${quoteText(sql)} and new.key is not null
        and pg_catalog.current_setting('${IS_APPLYING}', true) is distinct from 'yes')
      execute function ${call}`,
    `alter table ${SCHEMA}.change enable always trigger ${trigger}`,
  ];
}

const IS_INTACT = `
  select to_regclass('${VERSIONS}') is not null and exists (select from pg_attribute
    where attrelid = to_regclass('${VERSIONS}') and attname = 'origin') and 2 = (
    select count(*) from pg_trigger t join pg_proc p on p.oid = t.tgfoid
    where t.tgrelid in (x.oid, to_regclass('${SCHEMA}.change')) and t.tgenabled in ('O', 'A')
      and p.prosrc = x.body)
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
