// Writes changed rows into SQLite, one by one: a statement that fails leaves nothing behind, and
// the transaction goes on. So a row that is refused keeps no other one from being written.
import type { Row } from '../../contracts/index.ts';
import { messageOf } from '../shared/database-error.ts';
import { list } from '../shared/sql-text.ts';
import type { Step } from '../shared/steps.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import { sqliteCodeOf } from './sqlite-error.ts';
import { fitValue, type TargetField } from './sqlite-fit.ts';
import { boundValue, hasKey, parameterFor } from './sqlite-keys.ts';
import type { SqliteTarget } from './sqlite-target.ts';
import type { ExactValue } from './sqlite-values.ts';

interface RowWrite {
  readonly table: SqliteTarget;
  readonly type: 'put' | 'delete';
  readonly row: Row;
}

export interface SqliteRefusal extends RowWrite {
  readonly code: string;
  readonly message: string;
}

/**
 * Returns the rows that cannot be written. A row may have to wait for the one that still has its
 * unique value, so refused rows are tried again as long as others succeed.
 */
export function writeSteps(
  connection: SqliteConnection,
  steps: readonly Step<SqliteTarget>[],
): readonly SqliteRefusal[] {
  for (const { table, type } of steps) {
    if (type === 'truncate') connection.execute(`delete from ${table.sql}`);
  }
  let open: readonly RowWrite[] = steps.flatMap(({ rows, table, type }) =>
    rows.map((row): RowWrite => ({ table, row, type: type === 'delete' ? 'delete' : 'put' })),
  );
  for (;;) {
    const refusals = open.flatMap((write) => tryRow(connection, write));
    if (refusals.length === 0 || refusals.length === open.length) {
      return replaceAll(connection, refusals);
    }
    open = refusals;
  }
}

function tryRow(connection: SqliteConnection, write: RowWrite): readonly SqliteRefusal[] {
  try {
    if (write.type === 'put') putRow(connection, write);
    else deleteRow(connection, write);
    return [];
  } catch (error) {
    const code = sqliteCodeOf(error) ?? '';
    if (!/^SQLITE_(CONSTRAINT|MISMATCH|TOOBIG)/.test(code)) throw error;
    // Otherwise the next rows would be written without the cursor.
    if (connection.hasEnded()) throw new Error(`a trigger has ended it: ${messageOf(error)}`);
    return [{ ...write, code, message: messageOf(error) }];
  }
}

function fitAll(fields: readonly TargetField[], row: Row): readonly ExactValue[] {
  return fields.map((field) => fitValue(field, row[field.source] ?? null));
}

function deleteRow(connection: SqliteConnection, { row, table }: RowWrite): void {
  const { text, values } = hasKey(
    table,
    fitAll(table.key, row).map((value) => [value]),
  );
  connection.run(`delete from ${table.sql} as t where ${text}`, values);
}

/** With more columns, the condition would be too deep for SQLite. */
const MOST_COMPARED = 200;

function putRow(connection: SqliteConnection, { row, table }: RowWrite): void {
  const { fields, key, sql } = table;
  const values = fitAll(fields, row);
  if (values.slice(0, key.length).includes(null)) throw new MissingKey();
  const names = list(fields, (field) => field.sql);
  const set = list(fields, (field) => `${field.sql} = excluded.${field.sql}`);
  // A row that is equal already is not written, so that no trigger runs.
  const isChanged = list(
    fields.slice(0, MOST_COMPARED),
    (field) => `t.${field.sql} is not excluded.${field.sql} collate binary
      or typeof(t.${field.sql}) <> typeof(excluded.${field.sql})`,
    ' or ',
  );
  const condition = fields.length > MOST_COMPARED ? 'true' : isChanged;
  // The table may say `on conflict replace`, which would silently delete another row.
  const text = `insert or abort into ${sql} as t (${names}) values (${list(values, parameterFor)})
    on conflict (${list(key, (field) => field.sql)}) do update set ${set} where ${condition}`;
  connection.run(text, values.map(boundValue));
}

/** SQLite accepts any number of rows whose key is null. */
class MissingKey extends Error {
  readonly code = 'SQLITE_CONSTRAINT_NOTNULL';
  override readonly message = 'the key of the row contains null, so nothing tells it from others';
}

/** Rows that exchange a unique value only fit once all of them are gone. */
function replaceAll(
  connection: SqliteConnection,
  refusals: readonly SqliteRefusal[],
): readonly SqliteRefusal[] {
  const isTaken = ({ code, table, type }: SqliteRefusal) =>
    type === 'put' && table.isReplaceable && /UNIQUE|PRIMARYKEY/.test(code);
  let taken = refusals.filter(isTaken);
  while (taken.length > 0) {
    connection.execute('savepoint replacing');
    for (const each of taken) deleteRow(connection, each);
    const left = taken.flatMap((each) => tryRow(connection, each)).map(({ row }) => row);
    if (left.length > 0) connection.execute('rollback to replacing');
    connection.execute('release replacing');
    if (left.length === 0) break;
    // These are refused for another reason. The others may fit without them.
    taken = taken.filter(({ row }) => !left.includes(row));
  }
  return refusals.filter((each) => !taken.includes(each));
}
