// The triggers that capture changed keys in MariaDB and MySQL, for one reader. Each reader has
// triggers and change records of its own, so it can delete its records once they are applied.
//
// A trigger must never make the application's statement fail. If it cannot record a key, because a
// migration has renamed the column, it records a gap instead, and the table is copied again.
import { hashText, list } from '../shared/sql-text.ts';
import { type CascadePath, cascadePaths } from './mysql-cascade-paths.ts';
import { asTextInTrigger, quoteMysqlName, quoteMysqlText } from './mysql-catalog.ts';
import { type CascadingKey, type MysqlTableName, qualifiedName } from './mysql-foreign-keys.ts';
import type { MysqlTable } from './mysql-source-table.ts';

export const MYSQL_TABLES: readonly string[] = [
  `create table if not exists coxswain_reader (
  id char(16) character set ascii primary key,
  stream text character set utf8mb4 not null,
  done bigint not null default 0,
  seen_at timestamp not null default current_timestamp) engine = InnoDB`,
  `create table if not exists coxswain_change (
  id bigint unsigned not null auto_increment primary key,
  reader char(16) character set ascii not null,
  tab varchar(64) character set utf8mb4 collate utf8mb4_bin not null,
  row_key longtext character set utf8mb4 not null,
  at timestamp(6) not null default current_timestamp(6),
  key (reader, id)) engine = InnoDB`,
];

/** For a plain list of ids, the server may scan the table, and wait for uncommitted records. */
export function deletionOfRecords(ids: readonly unknown[]): string {
  return `delete c
    from json_table('[${ids.join()}]', '$[*]' columns (id bigint unsigned path '$')) x
      straight_join coxswain_change c force index (primary) on c.id = x.id`;
}

/** In place of a table. The key of such a record lists the tables that must be copied. */
export const GAP = '';

export interface MysqlTrigger {
  /** It has a fingerprint of the statement, so an outdated trigger has another name. */
  readonly name: string;
  readonly table: MysqlTableName;
  readonly statement: string;
  /** The replicated tables whose changes it captures. */
  readonly captured: readonly MysqlTable[];
}

export interface TriggerOwner {
  readonly reader: string;
  /** The database with the change records. */
  readonly schema: string;
  /** The account whose rights the triggers use. */
  readonly definer: string;
}

/** Triggers of a reader have names with this start. */
export function triggerPrefix(reader: string): string {
  return `coxswain_${reader}_`;
}

export function planTriggers(
  tables: readonly MysqlTable[],
  owner: TriggerOwner,
): readonly MysqlTrigger[] {
  const all = tables.flatMap(({ cascades }) => cascades);
  const keys = [...new Map(all.map((key) => [JSON.stringify(key), key])).values()];
  const parents = new Map(keys.map(({ parent }) => [qualifiedName(parent), parent]));
  return [
    ...tables
      .filter(({ takesTriggers }) => takesTriggers)
      .flatMap((table) => new TriggerWriter(table, owner).forRows(table)),
    ...[...parents.values()].flatMap((parent) =>
      new TriggerWriter(parent, owner).forCascades(keys, tables),
    ),
  ];
}

/** After these errors the server has undone the statement or the transaction. */
const UNDONE = "sqlstate '40001', 1020, 1205, 1206";
/** The table of change records is gone, or out of reach. */
const UNINSTALLED = '1049, 1054, 1142, 1143, 1146';
/** The application's statement uses that table too, or the account may only read it. */
const CANNOT_LOCK = '1142, 1143, 1442';

/** Writes the triggers on one table. */
class TriggerWriter {
  readonly #table: MysqlTableName;
  readonly #owner: TriggerOwner;

  constructor(table: MysqlTableName, owner: TriggerOwner) {
    this.#table = table;
    this.#owner = owner;
  }

  forRows(table: MysqlTable): readonly MysqlTrigger[] {
    const record = (row: string) => this.#record(table.shape.name, keyOf(table, row));
    const isMoved = differ(keyOf(table, 'old'), keyOf(table, 'new'));
    const update = `${record('new')} if ${isMoved} then ${record('old')} end if;`;
    return [
      this.#trigger('after insert', record('new'), [table]),
      this.#trigger('after update', update, [table]),
      this.#trigger('after delete', record('old'), [table]),
    ];
  }

  /** An update may change the keys of the children, so they are recorded before and after it. */
  forCascades(
    keys: readonly CascadingKey[],
    tables: readonly MysqlTable[],
  ): readonly MysqlTrigger[] {
    const events = [
      ['before', 'delete', 'old'],
      ['before', 'update', 'old'],
      ['after', 'update', 'new'],
    ] as const;
    return events.flatMap(([time, event, row]) => {
      const paths = cascadePaths(this.#table, event, keys, tables);
      const blocks = paths.map((path) => {
        const block = this.#follow(path, row);
        if (event === 'delete') return block;
        const names = path.keys[0]?.parentColumns.map(quoteMysqlName) ?? [];
        const isChanged = list(names, (name) => differ(`old.${name}`, `new.${name}`), ' or ');
        return `if ${isChanged} then ${block} end if;`;
      });
      const captured = [...new Set(paths.flatMap(capturedBy))];
      return paths.length === 0
        ? []
        : this.#trigger(`${time} ${event}`, blocks.join(' '), captured);
    });
  }

  /**
   * The read takes locks, as the cascade does, or it would miss children that were committed after
   * the application's snapshot. `insert … select` would lock the counter of the change records
   * while it waits for a row, and so cause deadlocks: hence the loop.
   *
   * InnoDB locks a child for writing before it turns to that child's descendants. A shared read
   * locks only an entry of the foreign key's index, and would pass a child that another transaction
   * has changed. So children with descendants are locked for writing first.
   */
  #follow({ keys, next, skipped, tables }: CascadePath, row: string): string {
    const refers = ({ columns, parentColumns }: CascadingKey, at: number) => {
      const parent = at === 0 ? row : `c${at - 1}`;
      const pair = (name: string, n: number) =>
        `c${at}.${quoteMysqlName(name)} = ${parent}.${quoteMysqlName(parentColumns[n] ?? '')}`;
      return list(columns, pair, ' and ');
    };
    const from = list(keys, ({ child }, at) => `${this.#nameOf(child)} c${at}`, ' straight_join ');
    const [table] = tables;
    const key = table === undefined ? "''" : keyOf(table, `c${keys.length - 1}`);
    const records = tables.map(({ shape }) => this.#record(shape.name, 'child_key'));
    const below = next.map((path) => this.#follow(path, row));
    if (skipped.length > 0) below.push(this.#recordGap(skipped));
    const where = list(keys, refers, ' and ');
    const lock = `begin
        declare locked bigint;
        declare continue handler for ${CANNOT_LOCK} begin end;
        select count(*) into locked from ${from} where ${where} for update;
      end; `;
    return `begin
      declare child_key longtext character set utf8mb4;
      declare is_done boolean default false;
      declare children cursor for select convert(${key} using utf8mb4) from ${from}
        where ${where} ${table ? '' : 'limit 1'} lock in share mode;
      declare continue handler for not found set is_done = true;
      ${next.length > 0 && row === 'old' ? lock : ''}open children;
      fetch children into child_key;
      while not is_done do ${records.join(' ')} fetch children into child_key; end while;
      close children;
      ${below.length === 0 ? '' : `if child_key is not null then ${below.join(' ')} end if;`}
    end;`;
  }

  #trigger(event: string, statements: string, captured: readonly MysqlTable[]): MysqlTrigger {
    const table = this.#table;
    const { definer, reader, schema } = this.#owner;
    const prefix = table.schema === schema ? '' : `${quoteMysqlName(table.schema)}.`;
    const body = `${event} on ${prefix}${quoteMysqlName(table.name)} for each row begin
      declare exit handler for ${UNDONE} resignal;
      declare exit handler for sqlexception begin
        declare continue handler for ${UNINSTALLED} begin end;
        ${this.#recordGap(captured)}
      end;
      ${statements}
    end`;
    const name = triggerPrefix(reader) + hashText(definer + body);
    return { name, table, statement: `create trigger ${prefix}${name} ${body}`, captured };
  }

  #recordGap(tables: readonly MysqlTable[]): string {
    return this.#record(GAP, quoteMysqlText(JSON.stringify(tables.map(({ shape }) => shape.name))));
  }

  #record(table: string, key: string): string {
    const { reader, schema } = this.#owner;
    return `insert into ${this.#nameOf({ schema, name: 'coxswain_change' })} (reader, tab, row_key)
      values ('${reader}', ${quoteMysqlText(table)}, ${key});`;
  }

  /** Without its database where possible, so that a dump can be restored under another name. */
  #nameOf(table: MysqlTableName): string {
    return table.schema === this.#table.schema ? quoteMysqlName(table.name) : qualifiedName(table);
  }
}

function capturedBy({ next, skipped, tables }: CascadePath): readonly MysqlTable[] {
  return [...tables, ...skipped, ...next.flatMap(capturedBy)];
}

function keyOf({ key }: MysqlTable, row: string): string {
  const texts = list(key, (each) => asTextInTrigger(each, `${row}.${quoteMysqlName(each.name)}`));
  return `json_array(${texts})`;
}

/** By their bytes: a cascade also carries a change from 'a' to 'A'. */
function differ(one: string, other: string): string {
  return `not (cast(${one} as binary) <=> cast(${other} as binary))`;
}
