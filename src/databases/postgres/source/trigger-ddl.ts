// The statements that make a PostgreSQL database record which rows change. Only the keys are
// recorded: that costs writers little, and the rows are read when they are sent.

import { hashText, list, quoteName, quoteText, SCHEMA } from '../../shared/sql-text.ts';
import type { CatalogTable } from '../catalog.ts';

export const ROW_TRIGGER = 'coxswain_capture';
export const TRUNCATE_TRIGGER = 'coxswain_truncate';

/** Notifies the listeners on `CHANNEL` that a transaction has recorded changes. */
export const WAKE_TRIGGER = 'coxswain_wake';
export const CHANNEL = 'coxswain_change';

/** Types whose text does not depend on the settings of a session. */
const PLAIN = /^(smallint|integer|bigint|numeric|boolean|text|character varying|bpchar|uuid)$/;

/** It needs the right `create` in the database, even if the schema exists. */
export const CREATE_SCHEMA: string = `create schema if not exists ${SCHEMA}`;

export const SOURCE_TABLES: readonly string[] = [
  `create table if not exists ${SCHEMA}.change (
  xid xid8 not null default pg_current_xact_id(),
  id bigint not null generated always as identity,
  tab text not null,
  key text[],
  at timestamptz not null default clock_timestamp(),
  primary key (xid, id))`,
  `create table if not exists ${SCHEMA}.reader (
  id uuid primary key default gen_random_uuid(),
  stream text not null,
  tables text[] not null,
  snapshot pg_snapshot not null default pg_current_snapshot(),
  released bigint not null default 0,
  seen_at timestamptz not null default now())`,
  `create table if not exists ${SCHEMA}.source (
  id uuid not null default gen_random_uuid(),
  pruned xid8 not null default '0',
  is_only boolean primary key default true check (is_only))`,
  `insert into ${SCHEMA}.source default values on conflict do nothing`,
];

/**
 * A notification takes a lock of the whole server when its transaction commits. So there is one for
 * each transaction, however many rows it has changed: the setting is forgotten at its end. The
 * trigger is deferred to see how the transaction ends: one that notifies cannot be prepared.
 */
export const CREATE_WAKE_TRIGGER: readonly string[] = [
  `create or replace function ${SCHEMA}.wake() returns trigger language plpgsql as $body$
begin
  if pg_catalog.current_setting('max_prepared_transactions') = '0'
    or pg_catalog.current_query() !~* 'prepare[[:space:]]+transaction' then
    perform pg_catalog.pg_notify('${CHANNEL}', '');
  end if;
  return null;
end $body$`,
  `drop trigger if exists ${WAKE_TRIGGER} on ${SCHEMA}.change`,
  `create constraint trigger ${WAKE_TRIGGER} after insert on ${SCHEMA}.change
  deferrable initially deferred for each row
  when (case when pg_catalog.current_setting('${SCHEMA}.has_notified', true) = 'yes' then false
    else pg_catalog.set_config('${SCHEMA}.has_notified', 'yes', true) = 'yes' end)
  execute function ${SCHEMA}.wake()`,
  `alter table ${SCHEMA}.change enable always trigger ${WAKE_TRIGGER}`,
];

/** The trigger goes with its function. */
export const DROP_WAKE_TRIGGER: string = `drop function if exists ${SCHEMA}.wake() cascade`;

/**
 * The function that captures the changes of a table, by the table's quoted name. Names may be
 * longer than a function's can be.
 */
export function captureFunction(sql: string): string {
  return `${SCHEMA}.capture_${hashText(sql)}`;
}

function isPlainKey({ columns, key }: CatalogTable): boolean {
  return columns.every(({ name, type }) => !key.includes(name) || PLAIN.test(type));
}

/**
 * The body of that function, which is compared with the one that is installed. No migration may
 * make it fail:
 *
 * - A session keeps its plan when the key gets another type, so the key is then read without one.
 * - Without the key column, it records nothing. The reader sees that the table was altered, and
 *   copies it again.
 * - Without the table of change records, the cast to `regclass` fails, and it records nothing.
 * - A renamed table takes its triggers along. Its `truncate` must not empty its successor's target.
 *
 * Nothing is written inside the exception block, so that it uses up no transaction ids.
 */
export function captureBody(table: CatalogTable): string {
  const { key, name, schema, sql } = table;
  const keyOf = (row: string) => `array[${list(key, (each) => `${row}.${quoteName(each)}::text`)}]`;
  const record = (values: string) =>
    `insert into ${SCHEMA}.change (tab, key) values (${quoteText(sql)}, ${values});`;
  return `
-- The text of the key ${isPlainKey(table) ? 'does not depend' : 'depends'} on settings.
declare
  old_key text[];
  new_key text[];
  records regclass;
begin
  if tg_op = 'TRUNCATE' then
    if tg_table_schema = ${quoteText(schema)} and tg_table_name = ${quoteText(name)}
      and to_regclass('${SCHEMA}.change') is not null then
      ${record('null')}
    end if;
    return null;
  end if;
  begin
    records := '${SCHEMA}.change'::regclass;
    if tg_op <> 'DELETE' then new_key := ${keyOf('new')}; end if;
    if tg_op <> 'INSERT' then old_key := ${keyOf('old')}; end if;
  exception when syntax_error_or_access_rule_violation then
    declare
      query text := ${quoteText(`select ${keyOf('($1)')}`)};
    begin
      records := '${SCHEMA}.change'::regclass;
      if tg_op <> 'DELETE' then execute query into new_key using new; end if;
      if tg_op <> 'INSERT' then execute query into old_key using old; end if;
    exception when syntax_error_or_access_rule_violation then
      return null;
    end;
  end;
  if new_key is not null then
    ${record('new_key')}
  end if;
  if old_key is not null and old_key is distinct from new_key then
    ${record('old_key')}
  end if;
  return null;
end `;
}

/** The body before 0.2. It captures the same changes, but fails once a key column is renamed. */
export function legacyCaptureBody({ key, sql }: CatalogTable): string {
  const keyOf = (row: string) => `array[${list(key, (name) => `${row}.${quoteName(name)}::text`)}]`;
  const record = (columns: string, values: string) =>
    `insert into ${SCHEMA}.change (${columns}) values (${quoteText(sql)}${values});`;
  return `
declare
  old_key text[];
  new_key text[];
begin
  if tg_op = 'TRUNCATE' then
    ${record('tab', '')}
    return null;
  end if;
  if tg_op <> 'DELETE' then
    new_key := ${keyOf('new')};
    ${record('tab, key', ', new_key')}
  end if;
  if tg_op <> 'INSERT' then
    old_key := ${keyOf('old')};
    if old_key is distinct from new_key then
      ${record('tab, key', ', old_key')}
    end if;
  end if;
  return null;
end `;
}

/** The function runs with the rights of its owner: the application needs none of its own. */
export function createFunction(table: CatalogTable): string {
  const settings = isPlainKey(table)
    ? ''
    : `
  set datestyle = 'ISO, YMD' set intervalstyle = 'postgres' set timezone = 'UTC'
  set extra_float_digits = 1 set bytea_output = 'hex' set lc_monetary = 'C'`;
  const name = captureFunction(table.sql);
  return `create or replace function ${name}() returns trigger language plpgsql security definer
  set search_path = pg_catalog, pg_temp${settings} as ${quoteBody(captureBody(table))}`;
}

export function createTriggers(table: CatalogTable): readonly string[] {
  const { isOwned, sql } = table;
  const name = captureFunction(sql);
  return [
    createFunction(table),
    `drop trigger if exists ${ROW_TRIGGER} on ${sql}`,
    `drop trigger if exists ${TRUNCATE_TRIGGER} on ${sql}`,
    `create trigger ${ROW_TRIGGER} after insert or update or delete on ${sql}
  for each row execute function ${name}()`,
    `create trigger ${TRUNCATE_TRIGGER} after truncate on ${sql}
  for each statement execute function ${name}()`,
    ...(isOwned ? [enableAlways(table)] : []),
  ];
}

/** Without it, rows that a subscription writes are not captured. Only the owner may run it. */
export function enableAlways({ sql }: CatalogTable): string {
  const enable = (trigger: string) => `enable always trigger ${trigger}`;
  return `alter table ${sql} ${list([ROW_TRIGGER, TRUNCATE_TRIGGER], enable)}`;
}

/** Between dollars, in which nothing is escaped. The tag must not appear in the body. */
export function quoteBody(body: string): string {
  let tag = '$capture$';
  while (body.includes(tag)) tag = `$capture_${hashText(body + tag)}$`;
  return tag + body + tag;
}
