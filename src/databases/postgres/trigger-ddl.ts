// The statements that make a PostgreSQL database note which rows change. Only the keys are noted:
// that costs writers little, and the rows are read when they are sent.

import { hashText, list, quoteName, quoteText, SCHEMA } from '../shared/sql-text.ts';
import type { CatalogTable } from './catalog.ts';

export const ROW_TRIGGER = 'coxswain_capture';
export const TRUNCATE_TRIGGER = 'coxswain_truncate';

/** Tells whoever listens to `CHANNEL` that a transaction has noted changes. */
export const WAKE_TRIGGER = 'coxswain_wake';
export const CHANNEL = 'coxswain_change';

/** Types whose text does not depend on the settings of a session. */
const PLAIN = /^(smallint|integer|bigint|numeric|boolean|text|character varying|bpchar|uuid)$/;

export const SOURCE_TABLES: readonly string[] = [
  `create schema if not exists ${SCHEMA}`,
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
 * each transaction, however many rows it has changed: the setting is forgotten at its end.
 */
export const CREATE_WAKE_TRIGGER: readonly string[] = [
  `create or replace function ${SCHEMA}.wake() returns trigger language plpgsql as $body$
begin
  perform pg_catalog.set_config('${SCHEMA}.has_notified', 'yes', true);
  perform pg_catalog.pg_notify('${CHANNEL}', '');
  return null;
end $body$`,
  `drop trigger if exists ${WAKE_TRIGGER} on ${SCHEMA}.change`,
  `create trigger ${WAKE_TRIGGER} after insert on ${SCHEMA}.change for each statement
  when (pg_catalog.current_setting('${SCHEMA}.has_notified', true) is distinct from 'yes')
  execute function ${SCHEMA}.wake()`,
  `alter table ${SCHEMA}.change enable always trigger ${WAKE_TRIGGER}`,
];

/** The trigger goes with its function. */
export const DROP_WAKE_TRIGGER: string = `drop function if exists ${SCHEMA}.wake() cascade`;

/** The function that notes the changes of a table. Names may be longer than a function's can be. */
export function captureFunction({ sql }: CatalogTable): string {
  return `${SCHEMA}.capture_${hashText(sql)}`;
}

/** The body of that function. It is compared with the one that is installed. */
export function captureBody({ key, sql }: CatalogTable): string {
  const keyOf = (row: string) => `array[${list(key, (name) => `${row}.${quoteName(name)}::text`)}]`;
  const note = (columns: string, values: string) =>
    `insert into ${SCHEMA}.change (${columns}) values (${quoteText(sql)}${values});`;
  return `
declare
  old_key text[];
  new_key text[];
begin
  if tg_op = 'TRUNCATE' then
    ${note('tab', '')}
    return null;
  end if;
  if tg_op <> 'DELETE' then
    new_key := ${keyOf('new')};
    ${note('tab, key', ', new_key')}
  end if;
  if tg_op <> 'INSERT' then
    old_key := ${keyOf('old')};
    if old_key is distinct from new_key then
      ${note('tab, key', ', old_key')}
    end if;
  end if;
  return null;
end `;
}

/** The function runs with the rights of its owner: the application needs none of its own. */
export function createTriggers(table: CatalogTable): readonly string[] {
  const name = captureFunction(table);
  const types = table.columns.filter((column) => table.key.includes(column.name));
  const settings = types.every(({ type }) => PLAIN.test(type))
    ? ''
    : `
  set datestyle = 'ISO, YMD' set intervalstyle = 'postgres' set timezone = 'UTC'
  set extra_float_digits = 1 set bytea_output = 'hex' set lc_monetary = 'C'`;
  return [
    `create or replace function ${name}() returns trigger language plpgsql security definer
  set search_path = pg_catalog, pg_temp${settings} as ${quoteBody(captureBody(table))}`,
    ...dropTriggers(table),
    `create trigger ${ROW_TRIGGER} after insert or update or delete on ${table.sql}
  for each row execute function ${name}()`,
    `create trigger ${TRUNCATE_TRIGGER} after truncate on ${table.sql}
  for each statement execute function ${name}()`,
    // Otherwise rows that a subscription writes would not be noted.
    ...[ROW_TRIGGER, TRUNCATE_TRIGGER]
      .filter(() => table.isOwned)
      .map((trigger) => `alter table ${table.sql} enable always trigger ${trigger}`),
  ];
}

export function dropTriggers({ sql }: CatalogTable): readonly string[] {
  return [
    `drop trigger if exists ${ROW_TRIGGER} on ${sql}`,
    `drop trigger if exists ${TRUNCATE_TRIGGER} on ${sql}`,
  ];
}

/** Between dollars, in which nothing is escaped. The tag must not appear in the body. */
function quoteBody(body: string): string {
  let tag = '$capture$';
  while (body.includes(tag)) tag = `$${hashText(body + tag)}$`;
  return tag + body + tag;
}
