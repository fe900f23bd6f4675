// The columns of MariaDB and MySQL, and how their values are written as text and read from it.
import type { ColumnValue } from '../../contracts/index.ts';

export interface MysqlColumn {
  readonly name: string;
  /** Without a length: `varchar`. */
  readonly type: string;
  /** The catalog's `column_type`, such as `decimal(40,2)` or `enum('a','b')`. */
  readonly fullType?: string | undefined;
  readonly isUnsigned: boolean;
  readonly isNullable: boolean;
  /** The character set and the collation; undefined if it is no text. */
  readonly text: { readonly charset: string; readonly collation: string } | undefined;
}

/** The fields of `information_schema.columns` that `readMysqlColumn` needs. More may follow. */
export const COLUMN_FIELDS = `column_name, data_type, column_type like '%unsigned%',
  is_nullable = 'YES', character_set_name, collation_name, column_type`;

export function readMysqlColumn(row: readonly ColumnValue[]): MysqlColumn {
  const [name, type, isUnsigned, isNullable, charset, collation, fullType] = row;
  return {
    name: String(name),
    type: String(type),
    fullType: String(fullType),
    isUnsigned: isUnsigned === '1',
    isNullable: isNullable === '1',
    text: charset && collation ? { charset, collation } : undefined,
  };
}

export function quoteMysqlName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

/** For `information_schema.statistics`. Each server reads only the comment that is meant for it. */
export const IS_VISIBLE =
  "true /*!80000 and is_visible = 'YES' */ /*M!100600 and ignored = 'NO' */";

/** With outdated statistics, the server would scan the whole table for each row of a batch. */
export function forceIndex(name: string | undefined): string {
  return name === undefined ? '' : `force index (${quoteMysqlName(name)})`;
}

export function quoteMysqlText(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;
}

const SAME_TYPES = /^(smallint|bigint|date|time|json|uuid)$/;
const TYPES: Readonly<Record<string, string>> = {
  tinyint: 'smallint',
  mediumint: 'integer',
  int: 'integer',
  year: 'smallint',
  float: 'real',
  double: 'double precision',
  bit: 'numeric(20)',
  datetime: 'timestamp',
  timestamp: 'timestamptz',
  inet4: 'inet',
  inet6: 'inet',
};
const UNSIGNED: Readonly<Record<string, string>> = {
  smallint: 'integer',
  mediumint: 'integer',
  int: 'bigint',
  bigint: 'numeric(20)',
};

/** The type that PostgreSQL needs to keep every value. */
export function postgresType(column: MysqlColumn): string {
  const { isUnsigned, type } = column;
  if (isBinary(type)) return 'bytea';
  const unsigned = isUnsigned ? UNSIGNED[type] : undefined;
  if (unsigned !== undefined) return unsigned;
  const [size, scale] = sizesOf(column);
  if (type === 'decimal') return `numeric(${size}, ${scale})`;
  if ((type === 'varchar' || type === 'char') && size !== 0) return `varchar(${size})`;
  return TYPES[type] ?? (SAME_TYPES.test(type) ? type : 'text');
}

/** The numbers in the type: 40 and 2 for `decimal(40,2)`. */
export function sizesOf({ fullType = '' }: MysqlColumn): readonly number[] {
  return /^\w+\(([\d,]+)\)/.exec(fullType)?.[1]?.split(',').map(Number) ?? [];
}

/** Whether values travel as bytes. A geometry does, in the form in which it is stored. */
export function isBinary(type: string): boolean {
  return /(blob|binary|point|linestring|polygon)$|^(geom|vector$)/.test(type);
}

/** Not `point`. */
export function isWholeNumber(type: string): boolean {
  return /^((tiny|small|medium|big)?int|bit|year)$/.test(type);
}

/**
 * The text of a value, in the form that PostgreSQL reads as well. For bytes, it is NULL if it would
 * be longer than `max_allowed_packet`: `selectValue` has no such limit.
 */
export function asText({ type }: MysqlColumn, value: string): string {
  if (isBinary(type)) return `concat('\\\\x', lower(hex(${value})))`;
  if (type === 'bit') return `cast(cast(${value} as unsigned) as char)`;
  // As a float, it would be written with six digits.
  if (type === 'float') return `cast(cast(${value} as double) as char)`;
  // Unlike `cast`, this does not turn a long text into NULL.
  return `convert(${value} using utf8mb4)`;
}

/** An item of a `select` for which the connection returns the text of a value of any length. */
export function selectValue(column: MysqlColumn, value: string): string {
  return isBinary(column.type) ? `convert(${value} using binary)` : asText(column, value);
}

/** As `asText` in a trigger, where times have the zone of the application's session. */
export function asTextInTrigger(column: MysqlColumn, value: string): string {
  if (column.type !== 'timestamp') return asText(column, value);
  const seconds = `unix_timestamp(${value})`;
  const type = `datetime(${sizesOf(column)[0] ?? 0})`;
  const utc = `cast('1970-01-01 00:00:00' + interval ${seconds} second as ${type})`;
  // The zero date is the same in every zone.
  return `if(${seconds} > 0, ${asText(column, utc)}, ${asText(column, value)})`;
}

const CASTS: Readonly<Record<string, string>> = {
  datetime: 'datetime(6)',
  timestamp: 'datetime(6)',
  date: 'date',
  time: 'time(6)',
  float: 'float',
  double: 'double',
  uuid: 'uuid',
  inet4: 'inet4',
  inet6: 'inet6',
};

/**
 * Casts a string for a comparison with the column, so that an index is used. The cast silently
 * coerces a string that does not fit, so check it with `spellMysqlKey` first.
 */
export function fromText(column: MysqlColumn, text: string): string {
  const { isUnsigned, text: form, type } = column;
  if (isBinary(type)) return `unhex(substr(${text}, 3))`;
  if (form !== undefined) {
    return `convert(${text} using ${form.charset}) collate ${form.collation}`;
  }
  // MySQL would give a bare parameter the type of the cast, and cut it to 2^63 - 1.
  const cast = (to: string) => `cast(convert(${text} using utf8mb4) as ${to})`;
  if (isWholeNumber(type)) return cast(isUnsigned || type === 'bit' ? 'unsigned' : 'signed');
  const [precision = 65, scale = 30] = sizesOf(column);
  const to = type === 'decimal' ? `decimal(${precision}, ${scale})` : CASTS[type];
  return to === undefined ? text : cast(to);
}
