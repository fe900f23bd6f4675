// Runs a statement that needs a table for itself, without aborting the application.
//
// Such a statement waits for the transactions that have used the table, and all later statements
// wait behind it. If one of those transactions has only read the table and now writes it, that is a
// deadlock. The server ends it at once, and always by aborting the application. No timeout is short
// enough to prevent that, so the statement must stay out of the queue while the table is in use.
//
// MariaDB can try without waiting. MySQL cannot, and only `performance_schema` shows whether a
// table is in use. `lock tables` joins the same queue, `max_execution_time` only ends a `select`,
// and a `kill query` comes too late for some transactions.
import type { SqlConnection } from '../shared/sql-database.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { quoteMysqlText } from './mysql-catalog.ts';
import type { MysqlTableName } from './mysql-foreign-keys.ts';
import { queryIfAllowed, readAccount, readServer } from './mysql-server.ts';

export const LOCK_WAIT_TIMEOUT = 1205;

/** It looks for a free moment for about a second. */
const TRIES = 50;
const PAUSE = 'do sleep(0.01 + rand() * 0.02)';

/**
 * Fails with a lock wait timeout if the table stays in use. With `mayQueue`, it joins the queue
 * then, which is the only way to get a table that is never free.
 */
export async function runExclusively(
  connection: SqlConnection,
  table: MysqlTableName,
  statement: string,
  mayQueue: boolean,
): Promise<void> {
  const { isMariadb } = await readServer(connection);
  for (let tries = 0; tries < TRIES; tries++) {
    const isDone = isMariadb
      ? await runWithoutWaiting(connection, statement)
      : await runIfUnused(connection, table, statement);
    if (isDone) return;
    await connection.query(PAUSE);
  }
  if (!mayQueue) {
    const message = `table ${table.name} is in use by open transactions`;
    throw Object.assign(new Error(message), { errno: LOCK_WAIT_TIMEOUT, code: 'HY000' });
  }
  await connection.query(statement);
}

async function runWithoutWaiting(connection: SqlConnection, statement: string): Promise<boolean> {
  const [[seconds] = []] = (await connection.query('select @@lock_wait_timeout')).rows;
  await connection.query('set session lock_wait_timeout = 0');
  const isDone = await connection.query(statement).then(
    () => true,
    (error: unknown) =>
      errorNumberOf(error) === LOCK_WAIT_TIMEOUT ? false : Promise.reject(error),
  );
  await connection.query(`set session lock_wait_timeout = ${Number(seconds)}`);
  return isDone;
}

/** MySQL waits for at least a second, so the locks are looked up first. */
async function runIfUnused(
  connection: SqlConnection,
  table: MysqlTableName,
  statement: string,
): Promise<boolean> {
  if ((await isInUse(connection, table)) !== false) return false;
  await connection.query(statement);
  return true;
}

/** Returns undefined if the role may not look. */
export async function isInUse(
  connection: SqlConnection,
  { name, schema }: MysqlTableName,
  lockType = '%',
): Promise<boolean | undefined> {
  const text = `select 1 from performance_schema.metadata_locks
    where object_type = 'TABLE' and object_schema = ${quoteMysqlText(schema)}
      and object_name = ${quoteMysqlText(name)} and lock_type like '${lockType}' limit 1`;
  const rows = await queryIfAllowed(connection, text);
  return rows && rows.length > 0;
}

/** Returns false if MySQL records no locks, and undefined if the role may not look. */
export function seesLocks(connection: SqlConnection): Promise<boolean | undefined> {
  // The query locks the table that it reads, so it finds that lock unless none are recorded.
  return isInUse(connection, { schema: 'performance_schema', name: 'metadata_locks' });
}

/** Returns an objection if `runExclusively` cannot tell whether a table is in use. */
export async function objectToHiddenLocks(
  connection: SqlConnection,
  database: string,
): Promise<readonly string[]> {
  if ((await readServer(connection)).isMariadb) return [];
  const own = await seesLocks(connection);
  if (own === true) return [];
  const fact = 'this account cannot see which tables are in use';
  const risk = "so a change of triggers would abort the application's open transactions";
  const remedy =
    own === undefined
      ? `grant select on performance_schema.metadata_locks to ${await readAccount(connection)}`
      : 'turn on performance_schema, and its instrument wait/lock/metadata/sql/mdl';
  return [`${database}: ${fact}, ${risk}: ${remedy}`];
}
