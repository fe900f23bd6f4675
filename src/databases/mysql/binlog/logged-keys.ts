// Turns the row events of the binary log into keys, spelled as a query returns them.
import { isBinary, type MysqlColumn, sizesOf } from '../mysql-catalog.ts';
import type { CascadingKey } from '../mysql-foreign-keys.ts';
import { membersOf } from '../mysql-keys.ts';
import type { MysqlTable } from '../mysql-source-table.ts';
import type { ColumnSchema, LogEvent, LoggedRow } from './zongji.ts';

export interface TouchedRow {
  readonly table: string;
  /** A list of values, as JSON. */
  readonly key: string;
  /** `cascade`: its children may have changed. `moved`: it has another key or another parent. */
  readonly effect: 'cascade' | 'moved' | undefined;
}

/** The log names no columns, so these are their positions. */
export interface LoggedTable {
  readonly name: string;
  readonly schemas: readonly ColumnSchema[];
  readonly key: readonly (readonly [at: number, column: MysqlColumn])[];
  /** The columns that children refer to. */
  readonly referenced: readonly number[];
  /** The columns that refer to a parent. */
  readonly referring: readonly number[];
}

const EXACT_TYPES =
  /^((tiny|small|medium|big)?int|decimal|bit|year|date|datetime|timestamp|uuid)$|binary|blob/;
/** The server's latin1 is Windows-1252, whose five gaps stand for themselves. */
const LATIN1_FROM_128 = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ';

/** The reader gets others wrong, such as negative times and large sets. */
export function isDecodedExactly(column: MysqlColumn): boolean {
  const { text, type } = column;
  if (type === 'enum') return membersOf(column) !== undefined;
  if (text === undefined) return EXACT_TYPES.test(type);
  return type !== 'set' && /^(utf8\w*|ascii|latin1)$/.test(text.charset);
}

/** Strings are left as bytes, which also spares decoding those that belong to no key. */
export function schemaOf(column: MysqlColumn | undefined, at: number): ColumnSchema {
  const members = (length: number) => Array.from({ length }, (_, each) => String(each));
  const { fullType = '', text, type = '' } = column ?? {};
  const isBytes = column === undefined || text !== undefined;
  return {
    COLUMN_NAME: String(at),
    COLUMN_TYPE: isBytes ? 'varbinary' : fullType,
    CHARACTER_SET_NAME: null,
    ENUM_VALUES: (column && membersOf(column)) ?? members(type === 'enum' ? fullType.length : 0),
    SET_VALUES: members(type === 'set' ? 64 : 0),
  };
}

export function loggedTable(table: MysqlTable, links: readonly CascadingKey[]): LoggedTable {
  const { allColumns, key, name } = table;
  const positionOf = (column: string) =>
    allColumns.findIndex((each) => each.name.toLowerCase() === column.toLowerCase());
  const below = links.filter(({ parent }) => parent.name === name);
  const above = links.filter(({ child }) => child.name === name);
  return {
    name,
    schemas: allColumns.map(schemaOf),
    key: key.map((column) => [positionOf(column.name), column]),
    referenced: below.flatMap(({ parentColumns }) => parentColumns.map(positionOf)),
    referring: above.flatMap(({ columns }) => columns.map(positionOf)),
  };
}

/** Returns undefined if the event lacks a column of the key. */
export function touchedRows(
  table: LoggedTable,
  event: LogEvent,
): readonly TouchedRow[] | undefined {
  const { key, name, referenced, referring } = table;
  const { columns_present_bitmap: inBefore, columns_present_bitmap2: inAfter } = event;
  if (!key.every(([at]) => has(inBefore, at))) return undefined;
  const isParent = referenced.length > 0;
  const keyOf = (rowOf: (at: number) => LoggedRow) =>
    JSON.stringify(key.map(([at, column]) => textOf(column, rowOf(at)[at])));
  const type = event.getTypeName();
  if (type !== 'UpdateRows') {
    const effect = type === 'DeleteRows' && isParent ? 'cascade' : undefined;
    return event.rows.map((row) => ({ table: name, key: keyOf(() => row), effect }));
  }
  const touched: TouchedRow[] = [];
  for (const row of event.rows) {
    const { after, before } = row as Readonly<Record<'after' | 'before', LoggedRow>>;
    // A minimal image has only the key before, and only the assigned columns after.
    const differs = (at: number) =>
      has(inAfter, at) && !(has(inBefore, at) && isSame(before[at], after[at]));
    const isRekeyed = key.some(([at]) => differs(at));
    const isMoved = isParent && (isRekeyed || referring.some(differs));
    const effect = referenced.some(differs) ? 'cascade' : isMoved ? 'moved' : undefined;
    touched.push({ table: name, key: keyOf(() => before), effect });
    if (!isRekeyed) continue;
    touched.push({ table: name, key: keyOf((at) => (has(inAfter, at) ? after : before)), effect });
  }
  return touched;
}

function has(bitmap: Uint8Array, at: number): boolean {
  return (((bitmap[at >> 3] ?? 0) >> (at & 7)) & 1) === 1;
}

function isSame(one: unknown, other: unknown): boolean {
  return Buffer.isBuffer(one) && Buffer.isBuffer(other) ? one.equals(other) : one === other;
}

function textOf(column: MysqlColumn, value: unknown): string {
  const { fullType, text, type } = column;
  if (Buffer.isBuffer(value)) {
    if (isBinary(type)) return `\\x${value.toString('hex')}`;
    if (text === undefined) return String(BigInt(`0x0${value.toString('hex')}`));
    if (text.charset !== 'latin1') return value.toString();
    const wide = (each: string) => LATIN1_FROM_128.charAt(each.charCodeAt(0) - 128);
    return value.toString('latin1').replace(/[\x80-\x9f]/g, wide);
  }
  if (type === 'year' && value === 1900) return '0000';
  // The invalid value of an enum has no member.
  const plain = String(value ?? '');
  if (!fullType?.endsWith('zerofill')) return plain;
  const [digits = 0, scale = 0] = sizesOf(column);
  return plain.padStart(digits + Math.sign(scale), '0');
}
