// The defaults, indexes and foreign keys of a table in SQLite.
import { hashText, list, quoteName } from '../shared/sql-text.ts';
import {
  type CheckDesign,
  type CollationDesign,
  type ColumnDefault,
  CREATED_MARK,
  type DesignSyntax,
  FIXED_ZONE,
  type ForeignKeyDesign,
  type IndexDesign,
  readLiteral,
  type TableDesign,
} from '../sink/table-design.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import { quoteSqliteText } from './sqlite-triggers.ts';

const TABLE = "select sql as c0 from sqlite_schema where type = 'table' and name = ?";
const COLUMNS = `select name as c0, type as c1, dflt_value as c2, hidden as c3, pk as c4,
  "notnull" as c5 from pragma_table_xinfo(?) order by cid`;
const INDEXES = `select i.name as c0, i."unique" as c1, i.partial as c2, m.sql as c3
  from pragma_index_list(?) i left join sqlite_schema m on m.type = 'index' and m.name = i.name
  order by i.name`;
const INDEX_COLUMNS = `select name as c0, upper(coll) as c1 from pragma_index_xinfo(?)
  where key order by seqno`;
const FOREIGN_KEYS = `select f.id as c0, coalesce(p.name, f."table") as c1, f."from" as c2,
    coalesce(f."to", (select name from pragma_table_info(f."table") where pk = f.seq + 1)) as c3,
    lower(f.on_delete) as c4, lower(f.on_update) as c5
  from pragma_foreign_key_list(?) f
    left join sqlite_schema p on p.type = 'table' and p.name = f."table" collate nocase
  order by f.id, f.seq`;

/** Texts, quoted names and comments, in which any word may stand. */
export const QUOTED: RegExp = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|\/\*[\s\S]*?\*\//g;

/** The text with spaces in place of everything that is quoted. */
function blank(sql: string): string {
  return sql.replace(QUOTED, (quoted) => ' '.repeat(quoted.length));
}

export function readSqliteDesign(connection: SqliteConnection, id: string): TableDesign {
  const sql = String(connection.select(TABLE, [id])[0]?.[0]);
  const columns = connection.select(COLUMNS, [id]);
  const parts = splitDefinitions(sql);
  const key = columns.filter((row) => row[4] !== 0n).map(([name]) => String(name));
  const collations = new Map(columns.map(([name], at) => [name, collationIn(parts[at] ?? '')]));
  const indexes = connection
    .select(INDEXES, [id])
    .map((row) => indexOf(connection, row, collations));
  // A key that is the row's own number has no index.
  const own = { name: 'PRIMARY', columns: key, isUnique: true, isPlain: true, definition: '' };
  return {
    isCreated: sql.includes(`/* ${CREATED_MARK} */`),
    columns: columns.map(([name, type, given, hidden, , isRequired], at) => ({
      name: String(name),
      type: String(type),
      default: given === null ? undefined : defaultOf(String(given)),
      generated: hidden === 0n ? undefined : expressionIn(parts[at] ?? ''),
      isRequired: isRequired === 1n,
      collation: collations.get(name),
    })),
    indexes: key.length === 1 ? [...indexes, own] : indexes,
    foreignKeys: readForeignKeys(connection, id, parts),
    checks: parts.flatMap((part) => checksIn(part, [...collations.keys()].map(String))),
  };
}

/** The definitions of the columns, in their order, and then the constraints. No pragma has them. */
function splitDefinitions(sql: string): readonly string[] {
  const parts: string[] = [];
  let [depth, start] = [0, 0];
  for (const { 0: sign, index } of blank(sql).matchAll(/[(),]/g)) {
    if (depth === 1 && sign !== '(') parts.push(sql.slice(start, index));
    if (depth === 0 || (depth === 1 && sign === ',')) start = index + 1;
    if (sign !== ',') depth += sign === '(' ? 1 : -1;
  }
  return parts;
}

function expressionIn(definition: string): string {
  return splitDefinitions(definition.slice(blank(definition).search(/\bas\s*\(/i)))[0] ?? '';
}

const NAME = /^\s*(?:"((?:[^"]|"")*)"|['`[](.*?)['`\]]|([^\s(),]+))/s;

function nameAt(sql: string, start: number): string {
  const [, quoted, other, bare] = NAME.exec(sql.slice(start)) ?? [];
  return quoted?.replaceAll('""', '"') ?? other ?? bare ?? '';
}

/** The last `collate` outside all parentheses counts. */
function collationIn(definition: string): CollationDesign | undefined {
  let [depth, sql] = [0, 'BINARY'];
  for (const { 0: word, index } of blank(definition).matchAll(/[()]|\bcollate\b/gi)) {
    if (word.length === 1) depth += word === '(' ? 1 : -1;
    else if (depth === 0) sql = nameAt(definition, index + word.length).toUpperCase();
  }
  if (sql === 'BINARY') return undefined;
  // Any other collation is a function of the application.
  return { sql, isLoose: true, setup: /^(NOCASE|RTRIM)$/.test(sql) ? '' : undefined };
}

/** The words before a parenthesis that every build of SQLite knows. */
const BUILT_IN = new Set(
  `abs and between case cast coalesce date datetime else glob hex ifnull iif in instr is json_type
  json_valid julianday length like lower ltrim max min not nullif or replace round rtrim strftime
  substr then time trim typeof upper when`.split(/\s+/),
);

function checksIn(definition: string, columns: readonly string[]): readonly CheckDesign[] {
  const matches = blank(definition).matchAll(/(\bconstraint\b\s*\S*\s*)?\bcheck\s*\(/gi);
  return [...matches].map(({ 0: lead, 1: named, index }) => {
    const sql = splitDefinitions(definition.slice(index + lead.length - 1))[0] ?? '';
    const words = blank(sql).toLowerCase();
    // A function of the application, the table's own name, or a text in double quotes would make
    // `create table` fail.
    const isPortable =
      (words.match(/\w+(?=\s*\()/g) ?? []).every((word) => BUILT_IN.has(word)) &&
      !/(?<!\d)\.(?!\d)|\b(regexp|match|collate)\b/.test(words) &&
      (sql.match(QUOTED) ?? []).every((it) => it[0] !== '"' || columns.includes(nameAt(it, 0)));
    const name = named ? nameAt(definition, index + 'constraint'.length) : undefined;
    return { name: name ?? `check_${hashText(sql).slice(0, 8)}`, sql, isPortable };
  });
}

function defaultOf(sql: string): ColumnDefault | undefined {
  if (/^null$/i.test(sql)) return undefined;
  // SQLite takes a name for a text here.
  const [, quoted, bare] =
    /^(?:["`[](.*)["`\]]|((?!true$|false$|current_)[a-z_]\w*))$/is.exec(sql) ?? [];
  const name = quoted?.replaceAll('""', '"') ?? bare;
  if (name !== undefined) return { sql: quoteSqliteText(name), value: name };
  return { sql, value: readLiteral(sql) };
}

function indexOf(
  connection: SqliteConnection,
  [name, isUnique, isPartial, sql]: readonly unknown[],
  collations: ReadonlyMap<unknown, CollationDesign | undefined>,
): IndexDesign {
  const columns = connection.select(INDEX_COLUMNS, [String(name)]);
  const parts = list(
    columns,
    ([column, collation]) => `${quoteName(`${column}`)} collate ${collation}`,
  );
  return {
    name: String(name),
    columns: columns.flatMap(([column]) => (column === null ? [] : String(column))),
    isUnique: isUnique === 1n,
    isPlain:
      isPartial === 0n &&
      columns.every(
        ([column, how]) => column !== null && how === (collations.get(column)?.sql ?? 'BINARY'),
      ),
    definition: typeof sql === 'string' ? sql.slice(blank(sql).indexOf('(')) : `(${parts})`,
  };
}

function readForeignKeys(
  connection: SqliteConnection,
  table: string,
  parts: readonly string[],
): readonly ForeignKeyDesign[] {
  const rows = connection.select(FOREIGN_KEYS, [table]).map((row) => row.map(String));
  // SQLite numbers the keys from the last one to the first.
  const clauses = parts
    .flatMap((part) =>
      blank(part)
        .split(/\breferences\b/i)
        .slice(1),
    )
    .reverse();
  return [...new Set(rows.map(([id]) => id))].map((id) => {
    const own = rows.filter(([each]) => each === id);
    const [, parent = '', , , onDelete = '', onUpdate = ''] = own[0] ?? [];
    const isDeferred = /(?<!not\s+)deferrable\s+initially\s+deferred/i.test(
      clauses[Number(id)] ?? '',
    );
    return {
      name: undefined,
      columns: own.map((row) => String(row[2])),
      parent,
      parentColumns: own.map((row) => String(row[3])),
      actions: [onDelete, onUpdate],
      deferral: isDeferred ? ' deferrable initially deferred' : '',
      validity: '',
    };
  });
}

export const SQLITE_SYNTAX: DesignSyntax = {
  dialect: 'sqlite',
  canAlter: false,
  quote: quoteName,
  // The column's affinity turns the text of a number into that number, as for any other value.
  constant: quoteSqliteText,
  // SQLite knows no zone by its name, only that of its process.
  now: (_, zone = 'UTC') =>
    zone === 'UTC'
      ? 'current_timestamp'
      : `(datetime('now', '${FIXED_ZONE.test(zone) ? zone : 'localtime'}'))`,
  stamp: (table, column, trigger, key) => {
    const row = list(key, (name) => `${name} = new.${name}`, ' and ');
    const update = `update ${table} set ${column} = current_timestamp where ${row}`;
    const event = `after update on ${table} when new.${column} is old.${column}`;
    return `create trigger ${trigger} ${event} begin ${update}; end`;
  },
};
