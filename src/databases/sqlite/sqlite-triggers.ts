// The triggers that record changed keys in SQLite. They run in every program that writes to it.
//
// `insert or replace` deletes each row that has a unique value of the new one, and fires no delete
// trigger for it, unless the program has set `recursive_triggers`. So the keys of such rows are
// recorded before the insert. One too many does no harm: it only says which rows to read again.
import { hashText, list, quoteName } from '../shared/sql-text.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import {
  collationOf,
  type SqliteColumn,
  type SqliteIndex,
  type SqliteTable,
} from './sqlite-catalog.ts';

export const CHANGE = 'coxswain_change';
export const READER = 'coxswain_reader';

/** Columns k1, k2 and so on are added as keys need them. Without a type, they keep any value. */
export const SOURCE_TABLES: readonly string[] = [
  `create table if not exists ${CHANGE} (
  id integer primary key autoincrement,
  at real not null default (julianday('now')),
  tab text not null,
  k0)`,
  `create table if not exists ${READER} (
  id text primary key,
  stream text not null,
  tables text not null,
  released integer not null,
  seen_at real not null default (julianday('now')))`,
];

export function quoteSqliteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

export interface SqliteTrigger {
  readonly name: string;
  readonly statement: string;
}

/**
 * `capture` is part of the names. It distinguishes new triggers from earlier ones.
 * `isLegacy` returns those from before 0.2, which keep unique columns from being dropped.
 */
export function sqliteTriggers(
  table: SqliteTable,
  capture: string,
  isLegacy = false,
): readonly SqliteTrigger[] {
  const { key, name: tab, sql } = table;
  const into = `insert into ${CHANGE} (tab, ${list(key, (_, at) => `k${at}`)})
    select ${quoteSqliteText(tab)}`;
  const names = key.map(({ name }) => quoteName(name));
  const keyOf = (row: string) => list(names, (name) => `${row}.${name}`);
  const compare = (form: string, separator: string) =>
    list(names, (name) => form.replaceAll('?', () => name), separator);
  const isMoved = compare('old.? is not new.? collate binary', ' or ');
  const isOther = ` and not (${compare('t.? is old.?', ' and ')})`;
  const uniques = table.uniques.filter(({ isPrimary }) => !isPrimary || isLoose(table));
  const replaced = (rest: string) =>
    uniques.map((index) => {
      const from = `from ${sql} t where ${isTaken(table, index)}${rest}`;
      if (isLegacy) return `${into}, ${keyOf('t')} ${from}`;
      const values = list(names, (name, at) => `(select t.${name} ${from}) as k${at}`);
      const outer = standIns([...key, ...namedBy(table, index)]);
      return `${into}, * from (select ${values} ${outer} where exists (select 1 ${from}))`;
    });
  // SQLite never drops a column of a primary key.
  const record = (row: string, where = '') =>
    isLegacy || table.hasPrimaryKey
      ? `${into}, ${keyOf(row)}${where && ` where ${where}`}`
      : `${into}, ${list(names, (name) => `(select ${row}.${name})`)} ${standIns(key)}
        where (select ${where || 'true'})`;
  const bodies: readonly (readonly [event: string, statements: readonly string[]])[] = [
    ['before insert', replaced('')],
    ['before update', replaced(isOther)],
    ['after insert', [record('new')]],
    ['after update', [record('new'), record('old', isMoved)]],
    ['after delete', [record('old')]],
  ];
  return bodies
    .filter(([, statements]) => statements.length > 0)
    .map(([event, statements]) => {
      const body = `${event} on ${sql} for each row begin ${statements.join('; ')}; end`;
      const name = `coxswain_${capture}_${hashText(body)}`;
      return { name, statement: `create trigger ${name} ${body}` };
    });
}

/**
 * SQLite refuses to drop a column if a trigger could not run without it. A name that a subquery
 * does not find is looked up in the query around it, so that query has rows with these columns.
 */
function standIns(columns: readonly SqliteColumn[]): string {
  const row = `(select ${list([...new Set(columns)], ({ name }) => `0 as ${quoteName(name)}`)})`;
  // With a natural join, a name without a table is not ambiguous.
  return `from ${row} t natural join ${row} new natural join ${row} old`;
}

/** The columns that an index may refer to. */
function namedBy({ columns }: SqliteTable, index: SqliteIndex): readonly SqliteColumn[] {
  const { condition = '', terms = '' } = index.definition ? readDefinition(index.definition) : {};
  return columns.filter(
    (column) =>
      index.columns.some(({ name }) => name === column.name) ||
      (terms !== '' && isNamedIn(`${terms} ${condition}`, column)),
  );
}

function isNamedIn(text: string, { name }: SqliteColumn): boolean {
  return /["`\]]/.test(name) || text.toLowerCase().includes(name.toLowerCase());
}

/** Whether the key 'a' replaces the key 'A'. */
function isLoose(table: SqliteTable): boolean {
  return table.key.some((column) => collationOf(table, column) !== 'BINARY');
}

/** Whether the row t has the values of the row `new` in a unique index. */
function isTaken({ columns: all }: SqliteTable, { columns, definition }: SqliteIndex): string {
  if (definition === undefined) {
    const compare = ({ collation, name }: (typeof columns)[number]) =>
      `t.${quoteName(name)} = new.${quoteName(name)} collate ${quoteName(collation)}`;
    return list(columns, compare, ' and ');
  }
  const { condition, terms } = readDefinition(definition);
  const row = all
    .filter((column) => isNamedIn(terms, column))
    .map(({ name }) => `, new.${quoteName(name)} as ${quoteName(name)}`);
  return `(${terms}) = (select ${terms} from (select 0${row.join('')})) and (${condition})`;
}

/** Quoted names and texts, comments, words, and single characters. */
const TOKEN =
  /'(?:[^']|'')*'|"(?:[^"]|"")*"|`(?:[^`]|``)*`|\[[^\]]*\]|--.*|\/\*[\s\S]*?\*\/|\w+|[\s\S]/g;

/** The terms of a `create unique index`, without `asc` and `desc`, and its condition. */
function readDefinition(definition: string): {
  readonly terms: string;
  readonly condition: string;
} {
  const tokens = (definition.match(TOKEN) ?? []).map((token) =>
    /^(--|\/\*)/.test(token) ? ' ' : token,
  );
  const start = tokens.indexOf('(');
  let depth = 0;
  const length = tokens.slice(start).findIndex((token) => {
    if (token === '(') depth++;
    else if (token === ')') depth--;
    return depth === 0;
  });
  const terms = tokens
    .slice(start + 1, start + length)
    .filter((token) => !/^(asc|desc)$/i.test(token));
  const rest = tokens.slice(start + length + 1).join('');
  return { terms: terms.join(''), condition: rest.replace(/^\s*where\b/i, '').trim() || 'true' };
}

/**
 * Rejects if a trigger has a mistake. SQLite looks at it only when it runs, so the writes of the
 * application would fail.
 */
export function checkTriggers(connection: SqliteConnection, { key, sql }: SqliteTable): void {
  const name = quoteName(key[0]?.name ?? '');
  connection.select(`explain insert into ${sql} (${name}) values (null)`);
  connection.select(`explain update ${sql} set ${name} = ${name}`);
  connection.select(`explain delete from ${sql}`);
}

const IS_OURS = "type = 'trigger' and name glob 'coxswain_[0-9a-f]*'";

export function readTriggers(connection: SqliteConnection, table: string): readonly string[] {
  const text = `select name as c0 from sqlite_schema where ${IS_OURS} and tbl_name = ?`;
  return connection.select(text, [table]).map(([name]) => String(name));
}

/** The tables that have triggers. */
export function readCapturedTables(connection: SqliteConnection): readonly string[] {
  const text = `select distinct tbl_name as c0 from sqlite_schema where ${IS_OURS}`;
  return connection.select(text).map(([name]) => String(name));
}

export interface SqliteCapture {
  /** It is the same for as long as every change has been captured. */
  readonly id: string;
  readonly isLegacy: boolean;
}

/** Returns undefined if not every change is captured. */
export function readCapture(
  connection: SqliteConnection,
  table: SqliteTable,
): SqliteCapture | undefined {
  const present = readTriggers(connection, table.name);
  const [, id = ''] = /^coxswain_([^_]+)/.exec(present[0] ?? '') ?? [];
  const isLegacy = [false, true].find((each) => {
    const needed = sqliteTriggers(table, id, each);
    return present.length === needed.length && needed.every(({ name }) => present.includes(name));
  });
  return isLegacy === undefined ? undefined : { id, isLegacy };
}
