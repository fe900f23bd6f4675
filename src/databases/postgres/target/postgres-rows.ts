// The statements that write and compare rows in PostgreSQL: one for each table and kind of change.
// The rows are parameters, as a table `x` with one column of texts for each column of the target.

import type { ColumnValue, Row } from '../../../contracts/index.ts';
import { textStart } from '../../../lib/clip.ts';
import { splitBySize } from '../../../lib/split-by-size.ts';
import type { PackedRows } from '../../shared/packed-rows.ts';

import type { SqlConnection, SqlParameter } from '../../shared/sql-database.ts';
import { list, quoteName, SCHEMA, unnest } from '../../shared/sql-text.ts';
import { divide } from '../../sink/attempts.ts';
import type { KeyPage, RefusedRow, RowWriter, TableLink, TableStep } from '../../sink/dialect.ts';
import { findUnfilled } from '../../sink/match-table.ts';
import { Savepoints } from '../../sink/savepoint.ts';
import type { TargetTable } from '../../sink/schema.ts';
import { baseTypeOf, keyedByConstants } from '../../sink/schema.ts';
import type { SinkWork } from '../../sink/work.ts';
import { keyOrder, keyRange, type RangeCondition } from '../key-range.ts';
import { blamePostgres, faultOf } from '../postgres-faults.ts';
import { usualText } from '../usual-text.ts';
import { tryQuery } from './postgres-attempt.ts';
import {
  columnValues,
  EXACT,
  holds,
  isLooseKey,
  mayChange,
  type PostgresTargetColumn,
  spellForSource,
} from './postgres-fit.ts';
import type { PostgresColumn } from './postgres-schema.ts';

type PostgresTargetTable = TargetTable<PostgresColumn>;
type PostgresStep = TableStep<PostgresColumn>;

/** Keys whose values are equal only if their texts are. */
const ONE_TEXT = new RegExp(`${EXACT.source}|^(text|character varying)$`);
/** Steps with no more rows are tried row by row, by a function in the database. */
const MAX_TRIED_ROWS = 256;
/** The server takes 1 GB for a statement, and needs several times as much memory as it is long. */
const MAX_CHARACTERS = 32 * 1024 * 1024;

export class PostgresRows implements RowWriter<PostgresColumn> {
  readonly #connection: SqlConnection;
  readonly #savepoints: Savepoints;
  readonly writeCopied: RowWriter<PostgresColumn>['writeCopied'];

  constructor(connection: SqlConnection) {
    this.#connection = connection;
    this.#savepoints = new Savepoints(
      (statement) => connection.query(statement),
      (error) => blamePostgres(error) !== undefined,
    );
    const { copy } = connection;
    this.writeCopied =
      copy &&
      (({ columns, sql }, { lines, names }) => {
        const targets = new Map(columns.map(({ name, source }) => [source, name]));
        const own = list(names, (name) => quoteName(targets.get(name) ?? name));
        return copy.write(`copy ${sql} (${own}) from stdin`, lines);
      });
  }

  atomically(work: SinkWork<boolean>): SinkWork<boolean> {
    return this.#savepoints.atomically(work);
  }

  async checkImmediately(): Promise<void> {
    await this.#connection.query('set constraints all immediate');
  }

  async write(step: PostgresStep): Promise<void> {
    if (step.type === 'truncate') {
      // `truncate` would fail if other tables reference this one, and would not wait for readers.
      const { text, values } = isOfStream(step.table, 0);
      await this.#connection.query(`delete from ${step.table.sql} t where ${text}`, values);
      return;
    }
    const columns = columnsOf(step);
    const text = statementOf(step, unnest(columns.length));
    for (const rows of split(columns, step.rows)) {
      await this.#connection.query(text, valuesOf(columns, rows));
    }
  }

  async writePacked(
    table: PostgresTargetTable,
    { columns: values, names, type }: PackedRows,
  ): Promise<void> {
    const columns = columnsOf({ table, type });
    const byName = new Map(names.map((name, at) => [name, values[at]]));
    const text = statementOf({ table, type }, unnest(columns.length));
    await this.#connection.query(
      text,
      columns.map(({ source }) => byName.get(source) ?? null),
    );
  }

  /** Foreign keys are checked at the end of a statement, however many tables it writes. */
  async writeTogether(steps: readonly PostgresStep[]): Promise<void> {
    const parameters: SqlParameter[] = [];
    const parts = list(steps, (step, at) => {
      const columns = columnsOf(step);
      const from = unnest(columns.length, parameters.length + 1);
      parameters.push(...valuesOf(columns, step.rows));
      return `step${at} as (${statementOf(step, from)})`;
    });
    await this.#connection.query(`with ${parts} select`, parameters);
  }

  writeEach(step: PostgresStep): Promise<readonly RefusedRow[] | undefined> {
    return this.#tryEach(columnsOf(step), step.rows, (from) => statementOf(step, from));
  }

  /**
   * Runs a statement for each row separately, and returns the rows for which it fails. Returns
   * undefined if there are too many, or if the list is refused as a whole, as for its encoding.
   */
  async #tryEach(
    columns: readonly PostgresTargetColumn[],
    rows: readonly Row[],
    statement: (from: string) => string,
  ): Promise<readonly RefusedRow[] | undefined> {
    if (rows.length > MAX_TRIED_ROWS || split(columns, rows).length > 1) return undefined;
    const byColumn = valuesOf(columns, rows);
    const values = rows.map((_, at) => byColumn.map((each) => each[at]));
    // `offset 0` makes it parse the row once, and not once for each column.
    const item = 'select array(select json_array_elements_text($1)) as v offset 0';
    const fields = list(columns, (_, at) => `v[${at + 1}] as c${at}`);
    const from = `(select ${fields}, 1 as n from (${item}) i) x`;
    const text = `select n, code, message from ${SCHEMA}.try_rows($1, $2::text::json)`;
    const result = await tryQuery(this.#connection, text, [
      statement(from),
      JSON.stringify(values),
    ]);
    if (!('rows' in result)) return undefined;
    return result.rows.map(([n, code, message]) => ({
      row: rows[Number(n) - 1] ?? {},
      fault: faultOf(String(code), String(message)),
    }));
  }

  /** Runs a query for rows, and leaves out those whose values make it fail. */
  async #select(
    columns: readonly PostgresTargetColumn[],
    all: readonly Row[],
    query: (from: string) => string,
    found: (values: readonly ColumnValue[], rows: readonly Row[]) => void,
  ): Promise<readonly RefusedRow[]> {
    const failed: RefusedRow[] = [];
    const text = query(unnest(columns.length));
    const run = async (rows: readonly Row[], mayTryEach: boolean): Promise<void> => {
      if (rows.length === 0) return;
      const result = await tryQuery(this.#connection, text, valuesOf(columns, rows));
      if ('rows' in result) {
        for (const values of result.rows) found(values, rows);
        return;
      }
      if (result.kind === 'table')
        throw Object.assign(new Error(result.message), { code: result.code });
      if (rows.length === 1) {
        failed.push(...rows.map((row) => ({ row, fault: result })));
        return;
      }
      const refused = mayTryEach ? await this.#tryEach(columns, rows, query) : undefined;
      if (refused === undefined) {
        for (const part of divide(rows)) await run(part, mayTryEach);
        return;
      }
      failed.push(...refused);
      const excluded = new Set(refused.map(({ row }) => row));
      await run(
        rows.filter((row) => !excluded.has(row)),
        false,
      );
    };
    for (const rows of split(columns, all)) await run(rows, true);
    return failed;
  }

  async findUnfit(step: PostgresStep): Promise<readonly RefusedRow[]> {
    const columns = columnsOf(step).filter(mayChange);
    if (columns.length === 0) return [];
    const stored = (column: PostgresTargetColumn, at: number) =>
      `x.c${at}::${column.type}::${column.native.type}`;
    const cases = list(
      columns,
      (column, at) => `when not ${holds(column, stored(column, at), `x.c${at}`)} then ${at}`,
      ' ',
    );
    const query = (from: string) =>
      `select * from (select x.n, case ${cases} end as at from ${from}) y where at is not null`;
    const changed: RefusedRow[] = [];
    const failed = await this.#select(columns, step.rows, query, ([n, at], rows) => {
      const row = rows[Number(n) - 1] ?? {};
      const column = columns[Number(at)];
      if (column !== undefined) changed.push({ row, fault: explainUnfit(column, row) });
    });
    return changed.concat(failed);
  }

  async findDifferent(step: PostgresStep): Promise<readonly Row[]> {
    const { table, type } = step;
    const columns = columnsOf(step);
    const isHeld = (column: PostgresTargetColumn, at: number) =>
      holds(column, `t.${quoteName(column.name)}`, `x.c${at}`);
    const isEqual =
      type === 'delete'
        ? isSameKey(table)
        : `${isSameKey(table)} and ${list(columns, isHeld, ' and ')}`;
    // With `offset 0`, the planner only looks at the key, whatever the number of columns.
    const row = `select * from ${table.sql} t where ${isSameKey(table)} offset 0`;
    const query = (from: string) => `select x.n from ${from}
      where ${type === 'delete' ? '' : 'not'} exists (select from (${row}) t where ${isEqual})`;
    const different: Row[] = [];
    const failed = await this.#select(columns, step.rows, query, ([n], rows) => {
      different.push(rows[Number(n) - 1] ?? {});
    });
    return type === 'delete' ? different : different.concat(failed.map(({ row }) => row));
  }

  readKeys(table: PostgresTargetTable, { after, limit, until }: KeyPage): Promise<readonly Row[]> {
    const { sourceKey: key } = table;
    const tupleOf = (row?: Row) => row && valuesOf(key, [row]).flat();
    const range = keyRange(key, tupleOf(after), tupleOf(until));
    return this.#selectKeys(table, range, `${keyOrder(key)} limit ${limit}`);
  }

  async readLastKey(table: PostgresTargetTable): Promise<Row | undefined> {
    const all = keyRange(table.key, undefined, undefined);
    return (await this.#selectKeys(table, all, `${keyOrder(table.sourceKey, 'desc')} limit 1`))[0];
  }

  async #selectKeys(
    table: PostgresTargetTable,
    range: RangeCondition,
    rest: string,
  ): Promise<readonly Row[]> {
    const isKeyed = list(table.key, ({ name }) => `t.${quoteName(name)} is not null`, ' and ');
    const own = isOfStream(table, range.values.length);
    const text = `select ${selectKey(table, 't')} from ${table.sql} t
      where ${isKeyed} and ${range.text} and ${own.text} ${rest}`;
    const { rows } = await this.#connection.query(text, [...range.values, ...own.values]);
    return rows.map((row) => keyOf(table, row));
  }

  async readChildren(
    { child, foreignKey, parent }: TableLink<PostgresColumn>,
    parents: readonly Row[],
    limit: number,
  ): Promise<readonly Row[]> {
    const isChild = list(
      foreignKey.columns,
      (name, at) => `c.${quoteName(name)} = t.${quoteName(foreignKey.parentColumns[at] ?? '')}`,
      ' and ',
    );
    const query = (from: string) => `select ${selectKey(child, 'c')} from ${from}
      join ${parent.sql} t on ${isSameKey(parent)} join ${child.sql} c on ${isChild}
      limit ${limit}`;
    // The columns of a foreign key often have no index.
    await this.#connection.query('set local enable_seqscan = on; set local enable_hashjoin = on');
    const children: Row[] = [];
    await this.#select(parent.key, parents, query, (values) => {
      if (children.length < limit) children.push(keyOf(child, values));
    });
    return children;
  }
}

function explainUnfit(
  { name, native, source }: PostgresTargetColumn,
  row: Row,
): RefusedRow['fault'] {
  const value = row[source] ?? '';
  const length = Number(/^character(?: varying)?\((\d+)\)$/.exec(native.type)?.[1]);
  if (value.length > length) {
    return faultOf('22001', `value too long for type ${native.type} in column ${name}`);
  }
  const problem = `column ${name} of the type ${native.type} would change the value`;
  return faultOf('22000', `${problem} ${textStart(value, 80)}; widen the type`);
}

/** The condition for the rows `t` with the stream's constants, after `offset` other parameters. */
function isOfStream(table: PostgresTargetTable, offset: number): RangeCondition {
  const { key } = keyedByConstants(table);
  const isEqual = ({ name, type }: PostgresTargetColumn, at: number) =>
    `t.${quoteName(name)} = $${offset + at + 1}::text::${type}`;
  const values = valuesOf(key, [table.constants ?? {}]).flat();
  return { text: list(key, isEqual, ' and ') || 'true', values };
}

function selectKey({ sourceKey: key }: PostgresTargetTable, alias: string): string {
  return list(key, ({ from, name, type }) => {
    const value = `${alias}.${quoteName(name)}`;
    // The source would take the mask that a `cidr` always has for another spelling of its key.
    const isAddress = type === 'cidr' && baseTypeOf(from) === 'inet';
    return isAddress ? usualText('inet', `${value}::inet`) : usualText(type, value);
  });
}

function columnsOf({ table, type }: Omit<PostgresStep, 'rows'>): readonly PostgresTargetColumn[] {
  return type === 'delete' ? table.key : table.columns;
}

function valuesOf(
  columns: readonly PostgresTargetColumn[],
  rows: readonly Row[],
): readonly (readonly ColumnValue[])[] {
  return columns.map((column) => columnValues(column, rows));
}

function keyOf({ sourceKey: key }: PostgresTargetTable, values: readonly ColumnValue[]): Row {
  return Object.fromEntries(
    key.map((column, at) => [column.source, spellForSource(column, values[at] ?? null)]),
  );
}

function split(
  columns: readonly PostgresTargetColumn[],
  rows: readonly Row[],
): readonly (readonly Row[])[] {
  const sizeOf = (row: Row) =>
    columns.reduce((sum, { source }) => sum + 3 + (row[source]?.length ?? 0), 0);
  return splitBySize(rows, sizeOf, MAX_CHARACTERS);
}

function cast({ type }: PostgresTargetColumn, at: number): string {
  return `x.c${at}::${type}`;
}

/** The condition for the row `t` that has the key of the row `x`. */
function isSameKey({ key }: PostgresTargetTable): string {
  const isSame = (column: PostgresTargetColumn, at: number) => {
    const stored = `t.${quoteName(column.name)}`;
    const isEqual = `${stored} = ${cast(column, at)}`;
    const isStrict = isLooseKey(column) || mayChange(column);
    return isStrict ? `${isEqual} and ${holds(column, stored, `x.c${at}`)}` : isEqual;
  };
  return list(key, isSame, ' and ');
}

function statementOf({ table, type }: Omit<PostgresStep, 'rows'>, from: string): string {
  const { columns, key, sql } = table;
  if (type === 'delete') return `delete from ${sql} t using ${from} where ${isSameKey(table)}`;
  if (type === 'update') {
    const set = (column: PostgresTargetColumn, at: number) =>
      `${quoteName(column.name)} = ${cast(column, key.length + at)}`;
    return `update ${sql} t set ${list(columns.slice(key.length), set)}
      from ${from} where ${isSameKey(table)}`;
  }
  const written = columns.flatMap((column, at) => (column.isGenerated ? [] : [{ column, at }]));
  // `not null` is checked before the conflict, so a row that exists provides its own values.
  const own = findUnfilled(table.stored, columns).map(({ name }) => quoteName(name));
  const names = [...written.map(({ column }) => quoteName(column.name)), ...own];
  const values = [
    ...written.map(({ at, column }) => cast(column, at)),
    ...own.map((name) => `(select t.${name} from ${sql} t where ${isSameKey(table)})`),
  ];
  const insert = `insert into ${sql} as t (${names.join(', ')})
    overriding system value select ${values.join(', ')}
    from ${from} order by x.n on conflict (${list(key, ({ name }) => quoteName(name))})`;
  // A key may be equal, and be written in another way: 1.0 and 1.00, or a and A as `citext`.
  const isFixed = ({ from: { isKey }, native, type: its }: PostgresTargetColumn) =>
    isKey && ONE_TEXT.test(its) && native.looseCollation === undefined;
  const rest = columns.filter(
    (each) => !(isFixed(each) || each.isAlwaysIdentity || each.isGenerated),
  );
  if (type === 'insert' || rest.length === 0) return `${insert} do nothing`;
  const set = list(rest, ({ name }) => `${quoteName(name)} = excluded.${quoteName(name)}`);
  // If the source has both keys, the row that is here must not be replaced by the other one.
  const guards = key.filter(isLooseKey).map((column) => ` and not ${isChanged(column)}`);
  const isWritten = `(${list(rest, isChanged, ' or ')})${guards.join('')}`;
  return `${insert} do update set ${set} where ${isWritten}`;
}

function isChanged({ name, type }: PostgresTargetColumn): string {
  const of = (row: string) => {
    const value = `${row}.${quoteName(name)}`;
    return EXACT.test(type) ? value : `${usualText(type, value)} collate "C"`;
  };
  return `(${of('t')} is distinct from ${of('excluded')})`;
}
