// Finds open transactions that may have written some tables. The binary log has none of them.
import { randomUUID } from 'node:crypto';
import type { SqlConnection, SqlRows } from '../../shared/sql-database.ts';
import { errorNumberOf } from '../from-mysql2.ts';
import { quoteMysqlText } from '../mysql-catalog.ts';
import { type MysqlTableName, qualifiedName, readCascadesInto } from '../mysql-foreign-keys.ts';
import { queryIfAllowed, readServer } from '../mysql-server.ts';
import { isInUse, LOCK_WAIT_TIMEOUT, seesLocks } from '../mysql-table-lock.ts';

/** Each look takes over 0.1 s. A transaction that ends meanwhile is in the log. */
const MAX_LOOKS = 15;
const MAX_STALE_LOOKS = 50;

/** Returns a description of such a transaction, if one is open. */
export async function findOpenWrite(
  connection: SqlConnection,
  names: readonly string[],
): Promise<string | undefined> {
  let writers = names.length === 0 ? [] : await readWriters(connection);
  if (writers.length === 0) return undefined;
  const written = await findWritten(connection, names);
  if (written?.[0] !== undefined) return `a transaction that writes to ${written[0]} is open`;
  // A prepared XA transaction may have no session, and then no locks on tables.
  if (written !== undefined) writers = writers.filter(([, session]) => session === '0');
  for (let looks = 1; writers.length > 0 && looks < MAX_LOOKS; looks++) {
    const open = new Set((await readWriters(connection)).map(([id]) => id));
    writers = writers.filter(([id]) => open.has(id));
  }
  const [, session] = writers[0] ?? [];
  if (session === undefined) return undefined;
  const owner =
    session === '0' ? 'a prepared XA transaction' : `the transaction of session ${session}`;
  return `${owner} is open, and has written rows that may belong to these tables`;
}

/** InnoDB renews its list only after 0.1 s without a reader. A fresh list has this very query. */
async function readWriters(connection: SqlConnection): Promise<SqlRows> {
  await connection.query('start transaction with consistent snapshot');
  for (let looks = 0; looks < MAX_STALE_LOOKS; looks++) {
    await connection.query('do sleep(0.11 + rand() * 0.05)');
    const isOwn = `locate(${quoteMysqlText(randomUUID())}, trx_query) > 0`;
    const { rows } = await connection.query(`select concat(trx_id), concat(trx_mysql_thread_id),
      ${isOwn} from information_schema.innodb_trx where trx_rows_modified > 0 or ${isOwn}`);
    if (!rows.some(([, , own]) => own === '1')) continue;
    await connection.query('commit');
    return rows.filter(([, , own]) => own !== '1');
  }
  throw new Error('information_schema.innodb_trx is outdated, because another session polls it');
}

/** The first table or parent that is being written; undefined if the account cannot tell. */
async function findWritten(
  connection: SqlConnection,
  names: readonly string[],
): Promise<readonly string[] | undefined> {
  const { isMariadb, schema } = await readServer(connection);
  if (!isMariadb && !(await seesLocks(connection))) return undefined;
  const tables = new Map<string, MysqlTableName>();
  for (const name of names) {
    const cascades = await readCascadesInto(connection, { schema, name });
    for (const each of [{ schema, name }, ...cascades.map(({ parent }) => parent)]) {
      tables.set(qualifiedName(each), each);
    }
  }
  for (const table of tables.values()) {
    const isWritten = await (isMariadb
      ? resistsLock(connection, table)
      : isInUse(connection, table, 'SHARED_WRITE'));
    if (isWritten !== false) return isWritten && [table.name];
  }
  return [];
}

/** MariaDB shows no locks by default, but can try one without waiting. */
async function resistsLock(
  connection: SqlConnection,
  table: MysqlTableName,
): Promise<boolean | undefined> {
  try {
    const text = `lock tables ${qualifiedName(table)} read nowait`;
    if ((await queryIfAllowed(connection, text)) === undefined) return undefined;
  } catch (error) {
    if (errorNumberOf(error) === LOCK_WAIT_TIMEOUT) return true;
    throw error;
  }
  await connection.query('unlock tables');
  return false;
}
