// Detects that a MariaDB or MySQL server has changed rows without running a trigger: by
// replication, by a crash, or by `truncate`.
import { sqlStateOf } from '../shared/database-error.ts';
import type { SqlConnection, SqlResult } from '../shared/sql-database.ts';
import { quoteMysqlName } from './mysql-catalog.ts';
import type { MysqlTableName } from './mysql-foreign-keys.ts';

export interface MysqlServer {
  readonly isMariadb: boolean;
  readonly schema: string;
  readonly account: string;
  readonly isReadOnly: boolean;
  /**
   * It differs after each start of a server that shows commits before they are on disk. A crash
   * takes those back, together with their change records. Undefined if commits are durable.
   */
  readonly start: string | undefined;
}

/** The upper bits of `uuid_short()` are the time at which the server was started. */
const SERVER = `
  select version() like '%MariaDB%', database(), current_user(),
    cast(@@global.read_only as char) not in ('0', 'OFF'),
    if(@@innodb_flush_log_at_trx_commit in (1, 3), null, cast(uuid_short() >> 24 as char))`;

export async function readServer(connection: SqlConnection): Promise<MysqlServer> {
  const [isMariadb, schema, account, isReadOnly, start] =
    (await connection.query(SERVER)).rows[0] ?? [];
  return {
    isMariadb: isMariadb === '1',
    schema: schema ?? '',
    account: String(account),
    isReadOnly: isReadOnly === '1',
    start: start ?? undefined,
  };
}

/** The current account, quoted, for remedies that another one runs. */
export async function readAccount(connection: SqlConnection): Promise<string> {
  const { account } = await readServer(connection);
  const at = account.lastIndexOf('@');
  return `${quoteMysqlName(account.slice(0, at))}@${quoteMysqlName(account.slice(at + 1))}`;
}

const COLUMN_LIST = / \((?:`(?:[^`]|``)*`|, )+\)/g;
const NAME = /\*|`(?:[^`]|``)+`/.source;
const MAY_TRIGGER = new RegExp(
  `^GRANT [^\`]*\\b(?:TRIGGER|ALL PRIVILEGES)\\b[^\`]* ON (${NAME})\\.(${NAME}) TO `,
);

/** Returns a test of whether this account sees a table's triggers. In doubt, it says no. */
export async function readTriggerAccess(
  connection: SqlConnection,
): Promise<(table: string) => boolean> {
  const tables: string[] = [];
  for (const [grant] of (await connection.query('show grants')).rows) {
    const [, schema, table] = MAY_TRIGGER.exec(String(grant).replace(COLUMN_LIST, '')) ?? [];
    if (schema === undefined || table === undefined) continue;
    // The database in a grant is a pattern.
    const pattern = schema === '*' ? '%' : schema.slice(1, -1).replaceAll('``', '`');
    const { rows } = await connection.query('select 1 from dual where database() like ?', [
      pattern,
    ]);
    if (rows.length > 0) tables.push(table);
  }
  return (table) => tables.includes('*') || tables.includes(quoteMysqlName(table));
}

/** MySQL then refuses a statement that writes tables with and without transactions. */
export async function enforcesGtids(connection: SqlConnection): Promise<boolean> {
  const names = "('log_bin', 'enforce_gtid_consistency')";
  const { rows } = await connection.query(`show global variables where variable_name in ${names}`);
  return rows.filter(([, value]) => value === 'ON').length === 2;
}

/**
 * Lets the next transaction take no gap locks, which would block other writers. A server that logs
 * statements refuses all writes at that isolation level, so there the locks remain.
 */
export async function avoidGapLocks(connection: SqlConnection): Promise<void> {
  const { rows } = await connection.query("select @@log_bin and @@binlog_format = 'STATEMENT'");
  const level = rows[0]?.[0] === '1' ? 'repeatable read' : 'read committed';
  await connection.query(`set transaction isolation level ${level}`);
}

/** Returns undefined if this role may not run the statement, or the server does not know it. */
export async function queryIfAllowed(
  connection: SqlConnection,
  text: string,
): Promise<SqlResult['rows'] | undefined> {
  try {
    return (await connection.query(text)).rows;
  } catch (error) {
    if (sqlStateOf(error)?.startsWith('42') === true) return undefined;
    throw error;
  }
}

/** Returns undefined if MySQL does not tell this account. */
export async function isReplica(
  connection: SqlConnection,
  server: MysqlServer,
): Promise<boolean | undefined> {
  const text = server.isMariadb ? 'show all replicas status' : 'show replica status';
  const sources = await queryIfAllowed(connection, text);
  if (sources !== undefined) return sources.length > 0;
  if (!server.isMariadb) return undefined;
  const [row] =
    (await queryIfAllowed(connection, "show global status like 'Slaves_running'")) ?? [];
  return Number(row?.[1]) > 0;
}

function storageView({ isMariadb }: MysqlServer): string {
  return `information_schema.${isMariadb ? 'innodb_sys_tables' : 'innodb_tables'}`;
}

/** Whether this account has the privilege `process`, which `readStorageIds` needs. */
export async function seesStorage(connection: SqlConnection): Promise<boolean> {
  const view = storageView(await readServer(connection));
  return (await queryIfAllowed(connection, `select 1 from ${view} limit 1`)) !== undefined;
}

/**
 * InnoDB's numbers for each table and its partitions. `truncate`, and dropping or exchanging a
 * partition, take a number away. There are none without the right `process`.
 */
export async function readStorageIds(
  connection: SqlConnection,
  server: MysqlServer,
  tables: readonly MysqlTableName[],
): Promise<readonly (readonly string[])[]> {
  const { schema } = server;
  const view = storageView(server);
  const folder = schema.replace(/\W/g, '%');
  const text = `select name, cast(table_id as char) from ${view} where name like '${folder}/%'`;
  const rows = (await queryIfAllowed(connection, text)) ?? [];
  return tables.map(({ name }) => {
    const file = new RegExp(`^${filePattern(schema)}/${filePattern(name)}(#[pP]#|$)`);
    return rows.filter(([each]) => file.test(String(each))).map(([, id]) => `i${id}`);
  });
}

/** InnoDB has the names of files: a space is `@0020`, and many letters have shorter codes. */
function filePattern(name: string): string {
  return name.replace(/\W/g, (character) => {
    const code = character.charCodeAt(0);
    const long = code.toString(16).padStart(4, '0');
    return code < 128 ? `@${long}` : `@(${long}|[^/#]{2})`;
  });
}
