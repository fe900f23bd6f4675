// The statements that write and compare rows in SQLite, one row at a time.

import type { Row } from '../../contracts/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { list } from '../shared/sql-text.ts';
import { keyText } from '../shared/steps.ts';
import type { KeyPage, RefusedRow, RowWriter, TableStep, WriteFault } from '../sink/dialect.ts';
import { Savepoints } from '../sink/savepoint.ts';
import { keyedByConstants } from '../sink/schema.ts';
import type { SinkWork } from '../sink/work.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import { sqliteCodeOf } from './sqlite-error.ts';
import { fieldOf, fitValue, type TargetField } from './sqlite-fit.ts';
import {
  boundValue,
  isInRange,
  type KeyedRows,
  parameterFor,
  readLastKey,
  selectFields,
  textOf,
} from './sqlite-keys.ts';
import type { SqliteStoredColumn } from './sqlite-schema.ts';
import type { SqliteTargetTable } from './sqlite-target.ts';
import { keyIndexOf } from './sqlite-target.ts';
import { quoteSqliteText } from './sqlite-triggers.ts';
import { type ExactValue, RawText, readExact } from './sqlite-values.ts';

type SqliteStep = TableStep<SqliteStoredColumn>;

export function blameSqlite(error: unknown): WriteFault | undefined {
  const code = sqliteCodeOf(error) ?? '';
  const message = reasonOf(error);
  if (/^SQLITE_CONSTRAINT_(UNIQUE|PRIMARYKEY)/.test(code)) return { kind: 'unique', code, message };
  if (/^SQLITE_(CONSTRAINT|MISMATCH|TOOBIG)/.test(code)) return { kind: 'value', code, message };
  return code === 'SQLITE_ERROR' ? { kind: 'table', code, message } : undefined;
}

export class SqliteWriter implements RowWriter<SqliteStoredColumn> {
  readonly #connection: SqliteConnection;
  readonly #savepoints: Savepoints;
  readonly #fatal: Map<string, unknown>;

  /** `fatal` has the error for each row at which a trigger has ended an earlier transaction. */
  constructor(connection: SqliteConnection, fatal: Map<string, unknown>) {
    this.#connection = connection;
    this.#fatal = fatal;
    this.#savepoints = new Savepoints(
      (statement) => connection.execute(statement),
      (error) => blameSqlite(error) !== undefined,
    );
  }

  atomically(work: SinkWork<boolean>): SinkWork<boolean> {
    return this.#savepoints.atomically(work);
  }

  write(step: SqliteStep): void {
    const { table, type } = step;
    if (type === 'truncate' && table.constants !== undefined) {
      this.write({ table: keyedByConstants(table), type: 'delete', rows: [table.constants] });
      return;
    }
    const write = this.#writerFor(step);
    for (const row of type === 'truncate' ? [{}] : step.rows) write(row);
  }

  /** A statement that fails leaves nothing behind, and the transaction continues. */
  writeEach(step: SqliteStep): readonly RefusedRow[] {
    return refusedBy(step.rows, this.#writerFor(step));
  }

  #writerFor(step: SqliteStep): (row: Row) => void {
    const { table, type } = step;
    const fields = fieldsOf(step);
    const idOf = (row: Row) => `${type} ${table.name} ${keyText(table, row)}`;
    const statement = statementOf(step);
    return (row) => {
      if (this.#fatal.size > 0 && this.#fatal.has(idOf(row))) throw this.#fatal.get(idOf(row));
      const values = fitAll(fields, row);
      try {
        this.#connection.run(statement(values), values.map(boundValue));
      } catch (error) {
        // Otherwise the next rows would be written without the cursor.
        if (blameSqlite(error) === undefined || !this.#connection.hasEnded()) throw error;
        this.#fatal.set(idOf(row), error);
        throw new Error(`a trigger has ended the transaction: ${reasonOf(error)}`);
      }
    };
  }

  findUnfit(step: SqliteStep): readonly RefusedRow[] {
    const fields = fieldsOf(step);
    return refusedBy(step.rows, (row) => fitAll(fields, row));
  }

  findDifferent(step: SqliteStep): readonly Row[] {
    const { table, type } = step;
    const fields = fieldsOf(step);
    const select = `select ${selectFields(keyedRows(table), fields)} from ${table.sql} t`;
    const hasKey = keyCondition(table);
    const different: Row[] = [];
    const unfit = refusedBy(step.rows, (row) => {
      const values = fitAll(fields, row);
      const key = values.slice(0, table.key.length);
      const [found] = this.#connection.select(
        `${select} where ${hasKey(key)}`,
        key.map(boundValue),
      );
      const isEqual = found?.every((value, at) =>
        isSameValue(readExact(value), values[at] ?? null),
      );
      if (type === 'delete' ? found !== undefined : isEqual !== true) different.push(row);
    });
    return type === 'delete' ? different : different.concat(unfit.map(({ row }) => row));
  }

  readLastKey(table: SqliteTargetTable): Row | undefined {
    return readLastKey(this.#connection, keyedRows(table));
  }

  readKeys(table: SqliteTargetTable, { after, limit, until }: KeyPage): readonly Row[] {
    const keyed = keyedRows(table);
    const { key, sql } = keyed;
    const texts = after && key.map(({ source }) => after[source] ?? null);
    const range = isInRange(this.#connection, keyed, texts, until);
    const text = `select ${selectFields(keyed, key)} from ${sql} t where ${range.text}
      order by ${list(key, (field) => `t.${field.sql}`)} limit ${limit}`;
    return this.#connection
      .select(text, range.values)
      .map((row) =>
        Object.fromEntries(
          key.map((field, at) => [field.source, textOf(field, readExact(row[at]))]),
        ),
      );
  }
}

/** Returns the rows for which `work` throws an error that is their fault. */
function refusedBy(rows: readonly Row[], work: (row: Row) => unknown): readonly RefusedRow[] {
  return rows.flatMap((row) => {
    try {
      work(row);
      return [];
    } catch (error) {
      const fault = blameSqlite(error);
      if (fault === undefined) throw error;
      return [{ row, fault }];
    }
  });
}

/** The rows of this stream. */
function keyedRows(table: SqliteTargetTable): KeyedRows {
  const { constants, sourceKey: key } = table;
  const isEqual = (field: TargetField) => {
    const value = fitValue(field, constants?.[field.source] ?? null);
    return `${field.sql} = ${typeof value === 'string' ? quoteSqliteText(value) : value}`;
  };
  const condition = list(keyedByConstants(table).key.map(fieldOf), isEqual, ' and ');
  const sql = constants ? `(select * from ${table.sql} where ${condition})` : table.sql;
  return { sql, key: key.map(fieldOf), isUtf8: key[0]?.table.isUtf8 ?? true };
}

function fieldsOf({ table, type }: SqliteStep): readonly TargetField[] {
  if (type === 'truncate') return [];
  return (type === 'delete' ? table.key : table.columns).map(fieldOf);
}

function fitAll(fields: readonly TargetField[], row: Row): readonly ExactValue[] {
  return fields.map((field) => fitValue(field, row[field.source] ?? null));
}

function isSameValue(one: ExactValue, other: ExactValue): boolean {
  if (one === null || other === null || typeof one === 'string' || typeof other === 'string') {
    return one === other;
  }
  if (typeof one === 'object' || typeof other === 'object') {
    const a = boundValue(one);
    const b = boundValue(other);
    const isSameKind = one instanceof RawText === other instanceof RawText;
    return (
      isSameKind && a instanceof Uint8Array && b instanceof Uint8Array && Buffer.compare(a, b) === 0
    );
  }
  // A column turns the integer 5 into 5.0, or the other way round.
  return one <= other && one >= other;
}

/** The condition for the row `t` with a key, by the collation of the unique index. */
function keyCondition(table: SqliteTargetTable): (values: readonly ExactValue[]) => string {
  const index = keyIndexOf(table);
  const parts = table.key.map((column) => {
    const collation = index.find(({ name }) => name === column.name)?.collation ?? 'BINARY';
    return `t.${fieldOf(column).sql} collate "${collation}" is`;
  });
  return (values) => list(parts, (part, at) => `${part} ${parameterFor(values[at])}`, ' and ');
}

/** SQLite limits the depth of an expression, so a long condition is a tree of short ones. */
function anyOf(conditions: readonly string[]): string {
  if (conditions.length <= 8) return conditions.join(' or ');
  const half = conditions.length >> 1;
  return `(${anyOf(conditions.slice(0, half))}) or (${anyOf(conditions.slice(half))})`;
}

/** The statement depends on the values, because text that is no UTF-8 needs a cast. */
function statementOf({ table, type }: SqliteStep): (values: readonly ExactValue[]) => string {
  const { sql } = table;
  if (type === 'truncate') return () => `delete from ${sql}`;
  if (type === 'delete') {
    const hasKey = keyCondition(table);
    return (values) => `delete from ${sql} as t where ${hasKey(values)}`;
  }
  const names = table.columns.map((column) => fieldOf(column).sql);
  const set = list(names, (name) => `${name} = excluded.${name}`);
  const isChanged = names.map(
    (name) => `t.${name} is not excluded.${name} collate binary
      or typeof(t.${name}) <> typeof(excluded.${name})`,
  );
  const key = names.slice(0, table.key.length).join();
  // The table may say `on conflict replace`, which would silently delete another row.
  const upsert = (
    values: readonly ExactValue[],
  ) => `insert or abort into ${sql} as t (${names.join()})
    values (${list(values, parameterFor)})
    on conflict (${key}) do update set ${set} where ${anyOf(isChanged)}`;
  const usual = upsert(names.map(() => null));
  return (values) => (values.some((value) => value instanceof RawText) ? upsert(values) : usual);
}
