// What a server of MariaDB or MySQL says about its binary log: its end, how far its transactions
// are visible, and which transactions it has.
import type { SqlConnection } from '../../shared/sql-database.ts';
import { list } from '../../shared/sql-text.ts';

export interface LogPlace {
  readonly file: string;
  readonly offset: number;
}

/** The number of the file, times 2^32, plus the offset. */
export type BinlogPosition = bigint;

export function positionOf({ file, offset }: LogPlace): BinlogPosition {
  return (BigInt(file.slice(file.lastIndexOf('.') + 1)) << 32n) + BigInt(offset);
}

const SETTINGS = [
  'binlog_format',
  'binlog_order_commits',
  'binlog_row_value_options',
  'binlog_transaction_compression',
  'gtid_mode',
  'log_bin',
  'log_replica_updates',
  'log_slave_updates',
  'lower_case_table_names',
  'server_id',
  'server_uuid',
  'show_gipk_in_create_table_and_information_schema',
  'sync_binlog',
  'version',
] as const;

/** Global variables, by name. A server lacks those of the other kind. */
export type LogSettings = Readonly<Partial<Record<(typeof SETTINGS)[number], string>>>;

export async function readLogSettings(connection: SqlConnection): Promise<LogSettings> {
  const names = list(SETTINGS, (name) => `'${name}'`);
  const text = `show global variables where variable_name in (${names})`;
  return Object.fromEntries((await connection.query(text)).rows);
}

export function isMariadb({ version = '' }: LogSettings): boolean {
  return /mariadb/i.test(version);
}

/** It stays the same when the server is restarted. */
export function serverOf({ server_id, server_uuid }: LogSettings): string {
  return server_uuid ?? String(server_id);
}

/** An expression that differs between servers, and after each start of one. */
export const INSTANCE = "concat(uuid_short() >> 24 /*!80000 , '/', @@server_uuid */)";

export async function readInstance(connection: SqlConnection): Promise<string> {
  return String((await connection.query(`select ${INSTANCE}`)).rows[0]?.[0]);
}

export function statusStatement(settings: LogSettings): string {
  const isOld = isMariadb(settings) || /^8\.[01]\./.test(settings.version ?? '');
  return isOld ? 'show master status' : 'show binary log status';
}

/** The last transactions before this place may not be visible yet. */
export async function readLogEnd(
  connection: SqlConnection,
  settings: LogSettings,
): Promise<LogPlace> {
  const [file, offset] = (await connection.query(statusStatement(settings))).rows[0] ?? [];
  if (!file) throw new Error('the binary log is off');
  return { file, offset: Number(offset) };
}

/**
 * A transaction is in the log before it is visible, with semi-synchronous replication for seconds.
 * Returns a place up to which all are visible, or undefined if none is found with so many tries.
 */
export async function readVisibleEnd(
  connection: SqlConnection,
  settings: LogSettings,
  maxTries: number,
): Promise<LogPlace | undefined> {
  const values = async (text: string) =>
    (await connection.query(text)).rows.map((row) => String(row.at(-1)));
  if (isMariadb(settings)) {
    const [file = '', offset] = await values("show status like 'binlog\\_snapshot\\_%'");
    return { file, offset: Number(offset) };
  }
  const end = await readLogEnd(connection, settings);
  // MySQL lists a transaction from just before it is logged until it is visible: by its GTID, or
  // else by a count, which has to fall to zero.
  const readCommitting = async (): Promise<readonly string[]> => {
    if (settings.gtid_mode?.startsWith('ON')) {
      return (await values('select @@global.gtid_owned'))[0]?.match(/:\d+#\d+/g) ?? [];
    }
    const [count] = await values("show global status like 'Ongoing_anonymous_transaction_count'");
    return count === '0' ? [] : ['any'];
  };
  let committing = await readCommitting();
  for (let tries = 1; committing.length > 0; tries++) {
    if (tries >= maxTries) return undefined;
    await connection.query('do sleep(0.002)');
    const now = await readCommitting();
    committing = committing.filter((each) => now.includes(each));
  }
  return end;
}

/** Returns undefined if MySQL has no GTIDs. */
export async function readGtids(
  connection: SqlConnection,
  settings: LogSettings,
): Promise<string | undefined> {
  if (!isMariadb(settings) && settings.gtid_mode !== 'ON') return undefined;
  const name = isMariadb(settings) ? 'gtid_binlog_pos' : 'gtid_executed';
  return (await connection.query(`select @@global.${name}`)).rows[0]?.[0]?.replace(/\s/g, '');
}

/** Whether the server has these transactions, which `readGtids` has returned on any server. */
export async function hasTransactions(
  connection: SqlConnection,
  settings: LogSettings,
  gtids: string,
): Promise<boolean> {
  if (gtids === '') return true;
  if (gtids.includes(':') === isMariadb(settings)) return false;
  if (!isMariadb(settings)) {
    const text = 'select cast(gtid_subset(?, @@global.gtid_executed) as char)';
    return (await connection.query(text, [gtids])).rows[0]?.[0] === '1';
  }
  // The state has the last number for each pair of a domain and a server.
  const [[state] = []] = (await connection.query('select @@global.gtid_binlog_state')).rows;
  const parse = (text: string) => [...text.matchAll(/(\d+-\d+)-(\d+)/g)];
  const present = new Map(parse(state ?? '').map(([, origin, last = 0]) => [origin, BigInt(last)]));
  return parse(gtids).every(([, origin, last = 0]) => (present.get(origin) ?? 0n) >= BigInt(last));
}
