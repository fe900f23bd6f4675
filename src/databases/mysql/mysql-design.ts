// The defaults, indexes and foreign keys of a table in MariaDB or MySQL.
import type { SqlConnection, SqlRows } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import {
  type CheckDesign,
  type ColumnDefault,
  type ColumnDesign,
  CREATED_MARK,
  type DesignSyntax,
  type ForeignKeyDesign,
  type IndexDesign,
  isNumber,
  readLiteral,
  type TableDesign,
} from '../sink/table-design.ts';
import { quoteMysqlName, quoteMysqlText } from './mysql-catalog.ts';

const OF_TABLE = 'where table_schema = database() and table_name = ?';
const COLUMNS = `select column_name, convert(column_type using utf8mb4),
    convert(column_default using utf8mb4), extra, convert(generation_expression using utf8mb4),
    version() like '%MariaDB%', collation_name, is_nullable = 'YES'
  from information_schema.columns ${OF_TABLE} order by ordinal_position`;
const INDEXES = `select index_name, column_name, non_unique = 0, index_type, cast(sub_part as char),
    collation = 'D' /*!80013 , convert(expression using utf8mb4) */
  from information_schema.statistics ${OF_TABLE} order by index_name, seq_in_index`;
const FOREIGN_KEYS = `select constraint_name, column_name, referenced_table_name,
    referenced_column_name, nullif(referenced_table_schema, database())
  from information_schema.key_column_usage
  ${OF_TABLE} and referenced_table_name is not null order by constraint_name, ordinal_position`;
const ACTIONS = `select constraint_name, lower(delete_rule), lower(update_rule)
  from information_schema.referential_constraints
  where constraint_schema = database() and table_name = ?`;
const CHECKS = `select constraint_name, convert(check_clause using utf8mb4)
  from information_schema.check_constraints`;
const MARIADB_CHECKS = `${CHECKS} where constraint_schema = database() and table_name = ?
  order by 1`;
const MYSQL_CHECKS = `${CHECKS} join information_schema.table_constraints
  using (constraint_schema, constraint_name)
  ${OF_TABLE} and constraint_type = 'CHECK' and enforced = 'YES' order by 1`;
/** It has no row for UTC. A zone such as that of London equals UTC in one season. */
const ZONE = `
  select if(@@global.time_zone = 'SYSTEM', @@system_time_zone, @@global.time_zone)
  from (select now() as t union select now() + interval 6 month) seasons
  where convert_tz(t, '+00:00', @@global.time_zone) <> t`;
const COMMENT = `select table_comment from information_schema.tables ${OF_TABLE}`;

export async function readMysqlDesign(connection: SqlConnection, id: string): Promise<TableDesign> {
  const read = async (text: string) => (await connection.query(text, [id])).rows;
  const actions = await read(ACTIONS);
  const columns = await read(COLUMNS);
  const isMariadb = columns[0]?.[5] === '1';
  const checks = columns.length === 0 ? [] : await read(isMariadb ? MARIADB_CHECKS : MYSQL_CHECKS);
  return {
    isCreated: (await read(COMMENT))[0]?.[0] === CREATED_MARK,
    columns: columns.map(columnOf),
    indexes: groupBy(await read(INDEXES), ([name]) => `${name}`).map(indexOf),
    foreignKeys: groupBy(await read(FOREIGN_KEYS), ([name]) => `${name}`).map((rows) =>
      foreignKeyOf(rows, actions),
    ),
    checks: checks.map((row) => checkOf(row, isMariadb)),
    zone: await readMysqlZone(connection),
  };
}

/** The default time zone of the sessions. Undefined for UTC. */
export async function readMysqlZone(connection: SqlConnection): Promise<string | undefined> {
  return (await connection.query(ZONE)).rows[0]?.[0] ?? undefined;
}

/** MySQL's catalog shows each byte of a check's UTF-8 as a character. */
function mendText(text: string): string {
  const mended = Buffer.from(text, 'latin1').toString();
  return Buffer.from(mended).toString('latin1') === text ? mended : text;
}

function checkOf([name, clause]: SqlRows[number], isMariadb: boolean): CheckDesign {
  const shown = isMariadb ? String(clause) : expressionOf(mendText(String(clause)));
  const sql = shown.replace(/\\./gs, (pair) => (pair === "\\'" ? "''" : pair));
  // The catalog may garble characters outside ASCII, or show them as `?`.
  return { name: String(name), sql, isPortable: !/[^ -~]|\?/.test(sql) };
}

function membersOf(type: string): readonly string[] | undefined {
  if (!/^(enum|set)\(/.test(type)) return undefined;
  const members = type.match(/'(?:[^']|'')*'/g) ?? [];
  return members.map((member) => `${readLiteral(member)}`.replaceAll('\\\\', '\\'));
}

export function groupBy(rows: SqlRows, idOf: (row: SqlRows[number]) => string): readonly SqlRows[] {
  return [...Map.groupBy(rows, idOf).values()];
}

/** MySQL's catalog escapes the quotes in an expression, and names each text's character set. */
function expressionOf(text: string): string {
  return text.replace(/\\(['\\])/g, '$1').replace(/\b_(utf8\w*|latin1|ascii)'/g, "'");
}

function columnOf(row: SqlRows[number]): ColumnDesign {
  const [name, type, given, extra, generated, isMariadb, collation, isNullable] = row;
  const text = collation ? ` collate ${collation}` : '';
  const read = (text: string) => (isMariadb === '1' ? text : expressionOf(text));
  // MariaDB shows every default as SQL. MySQL shows a constant as its value.
  const isSql = isMariadb === '1' || /DEFAULT_GENERATED/.test(`${extra}`);
  const isSpelled = isSql || /^(bit|(var)?binary)/.test(`${type}`);
  const sql = typeof given === 'string' && (isSpelled ? read(given) : quoteMysqlText(given));
  return {
    name: String(name),
    type: String(type),
    default: sql ? defaultOf(sql, `${type}`, isSpelled ? undefined : `${given}`) : undefined,
    generated: generated ? read(generated) : undefined,
    isVirtual: /virtual/i.test(`${extra}`),
    attributes: `${type}${text}${isNullable === '1' ? '' : ' not'} null`,
    isStamped: /on update/i.test(`${extra}`),
    isRequired: isNullable !== '1',
    collation: collation ? { sql: collation, isLoose: collation.endsWith('_ci') } : undefined,
    members: membersOf(`${type}`),
  };
}

function defaultOf(
  sql: string,
  type: string,
  known: string | undefined,
): ColumnDefault | undefined {
  if (sql === 'NULL') return undefined;
  const bits = /^b'([01]+)'$/.exec(sql)?.[1];
  const isPortable = !/binary|blob/.test(type) && !sql.includes('\\');
  const literal = isPortable ? readLiteral(sql) : undefined;
  return {
    sql,
    value: known ?? (bits === undefined ? literal : `${BigInt(`0b${bits}`)}`),
    isNow: /^(current_timestamp|now)(\(\d?\))?$/i.test(sql),
    // The catalog shows a character of four bytes as `?`.
    isGarbled: sql.includes('?'),
  };
}

function indexOf(rows: SqlRows): IndexDesign {
  const [name, , isUnique, type] = rows[0] ?? [];
  const kind = /^(FULLTEXT|SPATIAL)$/.test(`${type}`) ? type?.toLowerCase() : undefined;
  const parts = list(rows, ([, column, , , length, isDescending, expression]) => {
    const part = column ? quoteMysqlName(column) : `(${expressionOf(`${expression}`)})`;
    return `${part}${length && !kind ? `(${length})` : ''}${isDescending === '1' ? ' desc' : ''}`;
  });
  return {
    name: String(name),
    columns: rows.flatMap(([, column]) => column ?? []),
    isUnique: isUnique === '1',
    isPlain: kind === undefined && rows.every(([, column, , , length]) => column && !length),
    definition: `(${parts})`,
    kind,
  };
}

function foreignKeyOf(rows: SqlRows, actions: SqlRows): ForeignKeyDesign {
  const [name, , parent, , database] = rows[0] ?? [];
  const [, onDelete, onUpdate] = actions.find(([each]) => each === name) ?? [];
  return {
    name: String(name),
    columns: rows.map((row) => String(row[1])),
    parent: String(parent),
    parentDatabase: database ?? undefined,
    parentColumns: rows.map((row) => String(row[3])),
    actions: onDelete && onUpdate ? [onDelete, onUpdate] : undefined,
    deferral: '',
    validity: '',
  };
}

const LONG = /text$|blob$|^json$/;
/** InnoDB's limit of 3,072 bytes for an index, at four bytes a character. */
const MAX_INDEX_CHARACTERS = 768;

export const MYSQL_SYNTAX: DesignSyntax = {
  dialect: 'mysql',
  canAlter: true,
  quote: quoteMysqlName,
  constant: (value, type) => {
    if (type.startsWith('bit') && isNumber(value)) return value;
    // MySQL takes only an expression as the default of such a column.
    return LONG.test(type) ? `(${quoteMysqlText(value)})` : quoteMysqlText(value);
  },
  now: (type, zone) => {
    const [found, digits = '()'] = /^(?:datetime|timestamp)(\(\d\))?/.exec(type) ?? [];
    if (zone === undefined) return found && `(current_timestamp${digits})`;
    const utc = `utc_timestamp${digits}`;
    const local = `convert_tz(${utc}, '+00:00', ${quoteMysqlText(zone)})`;
    return found && `(${zone === 'UTC' ? utc : local})`;
  },
  prefixLength: (type, columns) => {
    const most = Math.floor(MAX_INDEX_CHARACTERS / columns);
    const length = Number(/^var(?:char|binary)\((\d+)\)/.exec(type)?.[1] ?? 0);
    const characters = type.startsWith('varbinary') ? length / 4 : length;
    return LONG.test(type) || characters > most ? most : undefined;
  },
  stamp: (table, column, trigger) => {
    const value = `if(new.${column} <=> old.${column}, now(6), new.${column})`;
    const event = `before update on ${table} for each row`;
    return `create trigger ${trigger} ${event} set new.${column} = ${value}`;
  },
};
