// Finds all that keeps a stream from reading the binary log, and words it as one objection.
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { list } from '../../shared/sql-text.ts';
import {
  isReplica,
  queryIfAllowed,
  readAccount,
  readServer,
  seesStorage,
} from '../mysql-server.ts';
import { isMariadb, type LogSettings, statusStatement } from './log-server.ts';
import { loadReader, READER_PACKAGE } from './zongji.ts';

export interface Obstacle {
  /** What is wrong, or what to do. */
  readonly text: string;
  /** `PRIVILEGES on OBJECT`, if a grant removes the obstacle. */
  readonly grant?: string;
}

/** A server that lacks a setting behaves as required. */
const REQUIRED: LogSettings = {
  binlog_format: 'ROW',
  binlog_transaction_compression: 'OFF',
  binlog_row_value_options: '',
  binlog_order_commits: 'ON',
  show_gipk_in_create_table_and_information_schema: 'ON',
};
const MAY_REPLICATE = /^GRANT [^`]*\b(REPLICATION (SLAVE|REPLICA)|ALL PRIVILEGES)\b[^`]* ON \*\.\*/;

export async function findServerObstacles(
  connection: SqlConnection,
  { driver }: SqlDatabase,
  settings: LogSettings,
): Promise<readonly Obstacle[]> {
  const server = await readServer(connection);
  const texts: string[] = [];
  if (driver === undefined) texts.push("pass a pool of 'mysql2/promise' itself to fromMysql2");
  if ((await loadReader()) === undefined) texts.push(`run npm install ${READER_PACKAGE}`);
  if (settings.log_bin !== 'ON') texts.push('restart the server with the option log_bin');
  for (const [name, value] of Object.entries(REQUIRED)) {
    if ((settings[name as keyof LogSettings] ?? value) === value) continue;
    const statement = `set ${isMariadb(settings) ? 'global' : 'persist'} ${name} = '${value}'`;
    const file = isMariadb(settings) ? ", add that setting to the server's options" : '';
    texts.push(`run ${statement}${file}, and let the application connect again`);
  }
  const logsReplicated = (settings.log_replica_updates ?? settings.log_slave_updates) === 'ON';
  if (!logsReplicated && (await isReplica(connection, server))) {
    texts.push('restart this replica with the option log_slave_updates');
  }
  const status = await queryIfAllowed(connection, statusStatement(settings));
  const [only = [], ignored = []] =
    status?.[0]?.slice(2, 4).map((each) => each?.split(',').filter(Boolean)) ?? [];
  if (only.length > 0 ? !only.includes(server.schema) : ignored.includes(server.schema)) {
    texts.push(`let the server's options binlog_do_db and binlog_ignore_db pass ${server.schema}`);
  }
  const grants = (await connection.query('show grants')).rows;
  const privileges = [
    ...(grants.some(([each]) => MAY_REPLICATE.test(String(each))) ? [] : ['replication slave']),
    ...(status === undefined ? ['replication client'] : []),
    // Only InnoDB's numbers show a table that a dump has replaced with `sql_log_bin = 0`.
    ...((await seesStorage(connection)) ? [] : ['process']),
  ].join(', ');
  const text = `grant ${privileges}, which only reaches new connections`;
  return [
    ...texts.map((each) => ({ text: each })),
    ...(privileges === '' ? [] : [{ text, grant: `${privileges} on *.*` }]),
  ];
}

/** The result ends with the grants. */
export async function objectTo(
  connection: SqlConnection,
  { label }: SqlDatabase,
  obstacles: readonly Obstacle[],
): Promise<string | undefined> {
  if (obstacles.length === 0) return undefined;
  const account = await readAccount(connection);
  const steps = [...new Set(obstacles.map(({ text }) => text))].join('; ');
  const grants = [...new Set(obstacles.flatMap(({ grant }) => grant ?? []))];
  const statements = list(grants, (each) => `grant ${each} to ${account}`, '; ');
  return (
    `${label}: changes cannot be read from the binary log. To read them, ${steps}. ` +
    "Or pass capture: 'triggers', which needs no log; but triggers slow the application's " +
    'writes, add deadlocks, break dumps, and make last_insert_id(x) return the id 0 to its driver' +
    (statements === '' ? '' : `. For the log, run this: ${statements}`)
  );
}
