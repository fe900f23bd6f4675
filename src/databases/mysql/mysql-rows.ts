// The statements that write and compare rows in MariaDB and MySQL. The rows are one parameter, a
// JSON array, which becomes a table `x` with one column of texts for each column of the target.
//
// `insert … on duplicate key update` would not do: if a new row has a unique value of another one,
// it silently changes that other row.

import type { ColumnValue, Row } from '../../contracts/index.ts';
import { splitBySize } from '../../lib/split-by-size.ts';
import type { SqlConnection, SqlResult } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import type {
  KeyPage,
  RefusedRow,
  RowWriter,
  TableLink,
  TableStep,
  WriteFault,
} from '../sink/dialect.ts';
import { Savepoints } from '../sink/savepoint.ts';
import { keyedByConstants, type TargetTable } from '../sink/schema.ts';
import type { SinkWork } from '../sink/work.ts';
import { asText, forceIndex, fromText, isBinary, quoteMysqlName } from './mysql-catalog.ts';
import { fitterFor, type MysqlTargetColumn, spellForSource } from './mysql-fit.ts';
import { type KeyComparison, keyEquals, keyOrder, keyRange } from './mysql-keys.ts';
import type { MysqlStoredColumn } from './mysql-schema.ts';

export type MysqlTargetTable = TargetTable<MysqlStoredColumn>;
type MysqlStep = TableStep<MysqlStoredColumn>;

interface EncodedRow {
  readonly row: Row;
  readonly json: string;
  readonly bytes: number;
  /** Values that do not fit into one packet with the row, by the position of their column. */
  readonly staged?: ReadonlyMap<number, Buffer>;
}

interface EncodedRows {
  readonly columns: readonly MysqlTargetColumn[];
  readonly rows: readonly (EncodedRow | RefusedRow)[];
}

/** The table `x`, and how a statement gets at its values. */
interface Input {
  readonly from: string;
  /** The text of the value for a column. */
  text(at: number): string;
  /** The value itself, if it is bytes. */
  bytes(at: number): string;
}

/** Room for what the protocol adds to a parameter. */
const PACKET_OVERHEAD = 512;
const MAX_STATEMENT_BYTES = 16 * 1024 * 1024;
const MIN_STAGED_LENGTH = 1024;
const MAX_UNGROUPED = 100;
/** A statement can join 61 tables. */
const MAX_GROUPS = 32;
/** Steps with no more rows are tried row by row. */
const MAX_TRIED_ROWS = 64;

export class MysqlRows implements RowWriter<MysqlStoredColumn> {
  readonly #connection: SqlConnection;
  readonly #blame: (error: unknown) => WriteFault | undefined;
  readonly #savepoints: Savepoints;
  /** The rows of a step are checked, written and compared, but encoded only once. */
  readonly #encoded = new WeakMap<readonly Row[], EncodedRows>();

  constructor(connection: SqlConnection, blame: (error: unknown) => WriteFault | undefined) {
    this.#connection = connection;
    this.#blame = blame;
    this.#savepoints = new Savepoints(
      (statement) => connection.query(statement),
      (error) => blame(error) !== undefined,
    );
  }

  atomically(work: SinkWork<boolean>): SinkWork<boolean> {
    return this.#savepoints.atomically(work);
  }

  #encode(
    columns: readonly MysqlTargetColumn[],
    rows: readonly Row[],
  ): readonly (EncodedRow | RefusedRow)[] {
    const known = this.#encoded.get(rows);
    if (known?.columns === columns) return known.rows;
    const encoded = rows.map(encoderFor(columns));
    this.#encoded.set(rows, { columns, rows: encoded });
    return encoded;
  }

  findUnfit(step: MysqlStep): readonly RefusedRow[] {
    return this.#encode(columnsOf(step), step.rows).filter((each) => 'fault' in each);
  }

  /** Runs statements for the rows that fit, in as many parts as the size of a packet demands. */
  async #run(
    columns: readonly MysqlTargetColumn[],
    rows: readonly Row[],
    statements: (input: Input) => readonly string[],
    found?: (result: SqlResult['rows'], part: readonly EncodedRow[]) => void,
  ): Promise<void> {
    const maxBytes = Math.min(MAX_STATEMENT_BYTES, roomFor(columns));
    const fitting = this.#encode(columns, rows).filter((each) => 'json' in each);
    const sizeOf = ({ bytes, staged }: EncodedRow) => (staged === undefined ? bytes + 1 : maxBytes);
    for (const part of splitBySize(fitting, sizeOf, maxBytes)) {
      const staged = part[0]?.staged ?? new Map<number, Buffer>();
      const parameters = [`[${list(part, ({ json }) => json, ',')}]`];
      try {
        for (const [at, bytes] of staged) await this.#stage(at, bytes, maxBytes >> 1);
        for (const text of statements(inputFor(columns, staged))) {
          const result = await this.#connection.query(text, parameters);
          found?.(result.rows, part);
        }
      } finally {
        for (const at of staged.keys()) await this.#connection.query(`set ${variable(at)} = null`);
      }
    }
  }

  /** Sends a long value in pieces, to a variable of the session. */
  async #stage(at: number, bytes: Buffer, pieceBytes: number): Promise<void> {
    const name = variable(at);
    await this.#connection.query(`set ${name} = cast('' as binary)`);
    for (let start = 0; start < bytes.length; start += pieceBytes) {
      const piece = bytes.toString('hex', start, start + pieceBytes);
      await this.#connection.query(`set ${name} = concat(${name}, unhex(?))`, [piece]);
    }
  }

  async write(step: MysqlStep): Promise<void> {
    const { rows, table, type } = step;
    if (type !== 'truncate')
      await this.#run(columnsOf(step), rows, (input) => statementsOf(step, input));
    else if (table.constants === undefined)
      await this.#connection.query(`delete from ${table.sql}`);
    else
      await this.write({ table: keyedByConstants(table), type: 'delete', rows: [table.constants] });
  }

  /** A statement that fails leaves nothing behind, and each row takes only one. */
  async writeEach(step: MysqlStep): Promise<readonly RefusedRow[] | undefined> {
    if (step.rows.length > MAX_TRIED_ROWS) return undefined;
    const asked = step.type === 'put' ? step.rows : [];
    const existing = new Set(await this.findDifferent({ ...step, type: 'delete', rows: asked }));
    const refused: RefusedRow[] = [];
    for (const row of step.rows) {
      const put = existing.has(row) ? 'update' : 'insert';
      try {
        await this.write({ ...step, type: step.type === 'put' ? put : step.type, rows: [row] });
      } catch (error) {
        const fault = this.#blame(error);
        if (fault === undefined) throw error;
        refused.push({ row, fault });
      }
    }
    return refused;
  }

  async findDifferent(step: MysqlStep): Promise<readonly Row[]> {
    const { table, type } = step;
    const columns = columnsOf(step);
    const query = (input: Input) => {
      const isEqual = type === 'delete' ? '' : ` and ${isEqualRow(columns, input)}`;
      const [first] = table.key.map(nameOf);
      return [
        `select cast(x.n as char) from ${input.from}
        left join ${byKey(table)} on ${isSameKey(table, input)}${isEqual}
        where ${type === 'delete' ? 'not ' : ''}${isNull(first ?? '')}`,
      ];
    };
    const different = type === 'delete' ? [] : this.findUnfit(step).map(({ row }) => row);
    await this.#run(columns, step.rows, query, (rows, part) => {
      for (const [n] of rows) different.push(part[Number(n) - 1]?.row ?? {});
    });
    return different;
  }

  readKeys(table: MysqlTargetTable, { after, limit, until }: KeyPage): Promise<readonly Row[]> {
    const { sourceKey: key } = table;
    const range = keyRange(key, after && tupleOf(key, after), until && tupleOf(key, until));
    return this.#selectKeys(table, range, `${keyOrder(key)} limit ${limit}`);
  }

  async readLastKey(table: MysqlTargetTable): Promise<Row | undefined> {
    const all = keyRange(table.key, undefined, undefined);
    return (await this.#selectKeys(table, all, `${keyOrder(table.sourceKey, 'desc')} limit 1`))[0];
  }

  async #selectKeys(
    table: MysqlTargetTable,
    range: KeyComparison,
    rest: string,
  ): Promise<readonly Row[]> {
    const isKeyed = list(table.key, (column) => `${nameOf(column)} is not null`, ' and ');
    const { key: fixed } = keyedByConstants(table);
    const own = keyEquals(fixed, tupleOf(fixed, table.constants ?? {}));
    const text = `select ${selectKey(table, 't')} from ${table.sql} t
      where ${isKeyed} and ${range.text} and ${own.text} ${rest}`;
    const { rows } = await this.#connection.query(text, [...range.values, ...own.values]);
    return rows.map((row) => keyOf(table, row));
  }

  async readChildren(
    { child, foreignKey, parent }: TableLink<MysqlStoredColumn>,
    parents: readonly Row[],
    limit: number,
  ): Promise<readonly Row[]> {
    const isChild = list(
      foreignKey.columns,
      (name, at) =>
        `c.${quoteMysqlName(name)} = t.${quoteMysqlName(foreignKey.parentColumns[at] ?? '')}`,
      ' and ',
    );
    const query = (input: Input) => [
      `select ${selectKey(child, 'c')} from ${input.from}
      straight_join ${byKey(parent)} on ${isSameKey(parent, input)}
      join ${child.sql} c on ${isChild} limit ${limit}`,
    ];
    const children: Row[] = [];
    await this.#run(parent.key, parents, query, (rows) => {
      for (const row of rows.slice(0, limit - children.length)) children.push(keyOf(child, row));
    });
    return children;
  }
}

function roomFor([first]: readonly MysqlTargetColumn[]): number {
  return (first?.limits.maxPacketBytes ?? MAX_STATEMENT_BYTES) - PACKET_OVERHEAD;
}

function encoderFor(columns: readonly MysqlTargetColumn[]): (row: Row) => EncodedRow | RefusedRow {
  const fitters = columns.map((column) => ({ source: column.source, convert: fitterFor(column) }));
  const room = roomFor(columns);
  return (row) => {
    const values: ColumnValue[] = [];
    for (const { convert, source } of fitters) {
      const value = convert(row[source] ?? null);
      if (value !== null && typeof value === 'object') return { row, fault: value };
      values.push(value);
    }
    const json = toJson(values);
    const bytes = Buffer.byteLength(json);
    return bytes <= room ? { row, json, bytes } : encodeLong(columns, row, values);
  };
}

function encodeLong(
  columns: readonly MysqlTargetColumn[],
  row: Row,
  values: readonly ColumnValue[],
): EncodedRow | RefusedRow {
  const staged = new Map<number, Buffer>();
  const rest = values.map((value, at) => {
    const column = columns[at];
    if (value === null || value.length < MIN_STAGED_LENGTH || column?.from.isKey) return value;
    const isBytes = isBinary(column?.type ?? '');
    staged.set(at, isBytes ? Buffer.from(value.slice(2), 'hex') : Buffer.from(value));
    return '';
  });
  const json = toJson(rest);
  const bytes = Buffer.byteLength(json);
  const longest = Math.max(bytes, ...[...staged.values()].map(({ length }) => length));
  if (longest <= roomFor(columns)) return { row, json, bytes, staged };
  const message = `the row has a value of ${longest} bytes; raise max_allowed_packet in the target`;
  return { row, fault: { kind: 'value', code: '22001', message } };
}

function variable(at: number): string {
  return `@coxswain_value_${at}`;
}

/**
 * MariaDB parses a row from its start for each column. So a wide row is an array of JSON strings,
 * each with a group of its values. Returns the size of a group, or undefined for a narrow row.
 */
function groupSize(columns: number): number | undefined {
  return columns <= MAX_UNGROUPED ? undefined : Math.max(16, Math.ceil(columns / MAX_GROUPS));
}

function inGroups<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  return splitBySize(items, () => 1, size);
}

function toJson(values: readonly ColumnValue[]): string {
  const size = groupSize(values.length);
  if (size === undefined) return JSON.stringify(values);
  return JSON.stringify(inGroups(values, size).map((group) => JSON.stringify(group)));
}

function inputFor(
  columns: readonly MysqlTargetColumn[],
  staged: ReadonlyMap<number, Buffer>,
): Input {
  const paths = (items: readonly unknown[]) =>
    list(items, (_, at) => `c${at} longtext character set utf8mb4 path '$[${at}]'`);
  const size = groupSize(columns.length);
  const groups = size === undefined ? [] : inGroups(columns, size);
  const outer = `n for ordinality, ${paths(size === undefined ? columns : groups)}`;
  const inner = groups.map(
    (group, at) => ` straight_join json_table(x.c${at}, '$' columns (${paths(group)})) x${at}`,
  );
  const field = (at: number) =>
    size === undefined ? `x.c${at}` : `x${Math.floor(at / size)}.c${at % size}`;
  return {
    from: `json_table(?, '$[*]' columns (${outer})) x${inner.join('')}`,
    text: (at) => (staged.has(at) ? `convert(${variable(at)} using utf8mb4)` : field(at)),
    bytes: (at) => (staged.has(at) ? variable(at) : `unhex(substr(${field(at)}, 3))`),
  };
}

function columnsOf({ table, type }: MysqlStep): readonly MysqlTargetColumn[] {
  return type === 'delete' ? table.key : table.columns;
}

function nameOf({ name }: MysqlTargetColumn): string {
  return `t.${quoteMysqlName(name)}`;
}

function tupleOf(key: readonly MysqlTargetColumn[], row: Row): readonly ColumnValue[] {
  return key.map((column) => {
    const value = row[column.source] ?? null;
    const fitted = fitterFor(column)(value);
    return typeof fitted === 'string' ? fitted : value;
  });
}

function selectKey({ sourceKey: key }: MysqlTargetTable, alias: string): string {
  return list(key, (column) => asText(column, `${alias}.${quoteMysqlName(column.name)}`));
}

function keyOf({ sourceKey: key }: MysqlTargetTable, values: readonly ColumnValue[]): Row {
  return Object.fromEntries(
    key.map((column, at) => [column.source, spellForSource(column, values[at] ?? null)]),
  );
}

function isSameText(one: string, other: string): string {
  const bytes = (text: string) => `convert(convert(${text} using utf8mb4) using binary)`;
  return `${bytes(one)} <=> ${bytes(other)}`;
}

/** Whether the column of the row `t` has exactly the value of the row `x`. */
function holds(column: MysqlTargetColumn, at: number, input: Input): string {
  const stored = nameOf(column);
  const text = input.text(at);
  if (isBinary(column.type)) return `convert(${stored} using binary) <=> ${input.bytes(at)}`;
  if (column.type === 'json') return isSameText(stored, `cast(${text} as json)`);
  if (column.text !== undefined) return isSameText(stored, text);
  const isFloat = column.type === 'float' || column.type === 'double';
  const hasSign = isFloat ? ` and (concat(${stored}) = '-0') = (${text} = '-0')` : '';
  const isEqual = `${stored} = ${fromText(column, text)}${hasSign}`;
  // A cast returns null for a string that it cannot read.
  return `if(${text} is null, ${isNull(stored)}, (${isEqual}) is true)`;
}

function isEqualRow(columns: readonly MysqlTargetColumn[], input: Input): string {
  return list(columns, (column, at) => `(${holds(column, at, input)})`, ' and ');
}

/**
 * The condition for the row `t` that has the key of the row `x`. Unless the source has the same
 * collation, a key that is only equal by the collation belongs to another row.
 */
function isSameKey({ key }: MysqlTargetTable, input: Input): string {
  const isSame = (column: MysqlTargetColumn, at: number) => {
    const isEqual = `${nameOf(column)} = ${fromText(column, input.text(at))}`;
    const { from, text } = column;
    const isStrict = text !== undefined && text.collation !== from.native?.looseCollation;
    return isStrict ? `${isEqual} and ${holds(column, at, input)}` : isEqual;
  };
  return list(key, isSame, ' and ');
}

/** The table as `t`, for a join by its key. */
function byKey({ key, sql, stored: { keyNames, keys } }: MysqlTargetTable): string {
  const isKey = (columns: readonly string[] = []) =>
    columns.length === key.length && key.every(({ name }) => columns.includes(name));
  return `${sql} t ${forceIndex(keyNames?.find((name, at) => name && isKey(keys[at])))}`;
}

function statementsOf({ table, type }: MysqlStep, input: Input): readonly string[] {
  const { columns, sql, stored } = table;
  const same = isSameKey(table, input);
  const joined = `${input.from} straight_join ${byKey(table)} on ${same}`;
  if (type === 'delete') return [`delete t from ${joined}`];
  // The key is written as well: it may have changed from 'a' to 'A'.
  const written = columns.flatMap((column, at) => {
    if (column.isGenerated) return [];
    const text = column.type === 'bit' ? `cast(${input.text(at)} as unsigned)` : input.text(at);
    return [
      { name: quoteMysqlName(column.name), value: isBinary(column.type) ? input.bytes(at) : text },
    ];
  });
  // The server skips a row that is equal already, but only after it has run the triggers.
  const isChanged = stored.triggers.length === 0 ? 'true' : `not (${isEqualRow(columns, input)})`;
  const update = `update ${joined}
    set ${list(written, ({ name, value }) => `t.${name} = ${value}`)}
    where ${isChanged}`;
  const insert = `insert into ${sql} (${list(written, ({ name }) => name)})
    select ${list(written, ({ value }) => value)} from ${input.from}
    where not exists (select 1 from ${byKey(table)} where ${same}) order by x.n`;
  if (type === 'insert') return [insert];
  return type === 'update' ? [update] : [update, insert];
}

/** `is null` is also true for a zero date in a column that is declared `not null`. */
function isNull(value: string): string {
  return `(${value} <=> null)`;
}
