// The triggers that note changed keys in MariaDB and MySQL, for one reader. Each reader has
// triggers and notes of its own, so it can delete its notes once they are done.
import type { SqlConnection } from '../shared/sql-database.ts';
import { hashText, list } from '../shared/sql-text.ts';
import {
  asTextInTrigger,
  type MysqlTable,
  quoteMysqlName,
  quoteMysqlText,
} from './mysql-catalog.ts';

export const MYSQL_TABLES: readonly string[] = [
  `create table if not exists coxswain_reader (
  id char(16) character set ascii primary key,
  stream text character set utf8mb4 not null,
  done bigint not null default 0,
  seen_at timestamp not null default current_timestamp)`,
  `create table if not exists coxswain_change (
  id bigint unsigned not null auto_increment primary key,
  reader char(16) character set ascii not null,
  tab varchar(64) character set utf8mb4 collate utf8mb4_bin not null,
  row_key longtext character set utf8mb4 not null,
  at timestamp(6) not null default current_timestamp(6),
  key (reader, id))`,
];

export interface MysqlTrigger {
  /** It has a fingerprint of the statement, so an outdated trigger has another name. */
  readonly name: string;
  readonly statement: string;
}

const EVENTS = ['insert', 'update', 'delete'] as const;

/** Triggers of a reader have names with this start. */
function triggerPrefix(reader: string): string {
  return `coxswain_${reader}_`;
}

export function triggersOf(
  { key, shape, sql }: MysqlTable,
  reader: string,
): readonly MysqlTrigger[] {
  const keyOf = (row: string) =>
    `json_array(${list(key, (each) =>
      asTextInTrigger(each, `${row}.${quoteMysqlName(each.name)}`),
    )})`;
  const note = (row: string) => `insert into coxswain_change (reader, tab, row_key)
    values ('${reader}', ${quoteMysqlText(shape.name)}, ${keyOf(row)})`;
  return EVENTS.map((event) => {
    const bodies = {
      insert: note('new'),
      update: `begin ${note('new')};
        if binary ${keyOf('old')} <> binary ${keyOf('new')} then ${note('old')}; end if; end`,
      delete: note('old'),
    };
    const body = `after ${event} on ${sql} for each row ${bodies[event]}`;
    const name = triggerPrefix(reader) + hashText(body);
    return { name, statement: `create trigger ${name} ${body}` };
  });
}

const INSTALLED = `
  select trigger_name, cast(created as char) from information_schema.triggers
  where trigger_schema = database() and left(trigger_name, 26) = ?
    and event_object_table = coalesce(?, event_object_table) order by trigger_name`;

/** The names of the triggers that a reader has, on one table or on all. */
export async function readTriggers(
  connection: SqlConnection,
  reader: string,
  table?: string,
): Promise<readonly string[]> {
  const { rows } = await connection.query(INSTALLED, [triggerPrefix(reader), table ?? null]);
  return rows.map(([name]) => String(name));
}

/**
 * For each table, a text that differs once it has other columns, or once one of its triggers was
 * dropped or created again. Changes may have been missed then.
 */
export async function readLayouts(
  connection: SqlConnection,
  tables: readonly MysqlTable[],
  reader: string,
): Promise<Readonly<Record<string, string>>> {
  const layouts: (readonly [string, string])[] = [];
  for (const { layout, shape } of tables) {
    const { rows } = await connection.query(INSTALLED, [triggerPrefix(reader), shape.name]);
    layouts.push([shape.name, `${hashText(JSON.stringify(rows))}/${layout}`]);
  }
  return Object.fromEntries(layouts);
}
