// Two servers of MariaDB or MySQL that belong to one run at a time, so that it can restart the
// primary, purge its binary log, and fail over to the other server.
import { setTimeout as sleep } from 'node:timers/promises';
import mysql from 'mysql2/promise';
import { type MysqlKind, startMysql } from '../../../test/support/databases/mysql-process.ts';
import type { Address } from './database.ts';
import type { ServerAction } from './plan.ts';

export interface MysqlPair {
  /** That of the present primary. */
  readonly address: Address;
  disturb(action: ServerAction): Promise<void>;
  stop(): Promise<void>;
}

const FLAGS = ['--sync-binlog=1', '--innodb-flush-log-at-trx-commit=1', '--log-slave-updates'];
const DIALECTS = {
  mariadb: {
    flags: [],
    position: 'select @@gtid_binlog_pos',
    follow: `set global gtid_slave_pos = @@gtid_binlog_pos; change master to
      master_host = '127.0.0.1', master_port = ?, master_user = 'root',
      master_use_gtid = slave_pos`,
    wait: 'select master_gtid_wait(?, 30)',
  },
  mysql: {
    flags: ['--gtid-mode=ON', '--enforce-gtid-consistency'],
    position: 'select @@gtid_executed',
    follow: `change replication source to
      source_host = '127.0.0.1', source_port = ?, source_user = 'root', source_auto_position = 1`,
    wait: 'select wait_for_executed_gtid_set(?, 30)',
  },
};

export async function startMysqlPair(kind: MysqlKind, program: string): Promise<MysqlPair> {
  const { flags, follow, position, wait } = DIALECTS[kind];
  const start = (id: number) =>
    startMysql(kind, program, [...FLAGS, ...flags, `--server-id=${id}`]);
  // Each server ends with this process, by a listener of its own.
  process.setMaxListeners(process.getMaxListeners() + 2);
  let [primary, standby] = await Promise.all([start(1), start(2)]);
  const address = { host: '127.0.0.1', port: primary.port, user: 'root' };
  const query = async (port: number, sql: string, ...values: unknown[]) => {
    const connection = await mysql.createConnection({ ...address, port, multipleStatements: true });
    const asking = connection.query({ sql, values, rowsAsArray: true });
    return (await asking.finally(() => connection.end()))[0] as unknown as unknown[][];
  };
  const replicate = async () => {
    const [[gtids] = []] = await query(primary.port, position);
    await query(standby.port, `${follow}; start replica`, primary.port);
    const [[outcome] = []] = await query(standby.port, wait, gtids);
    await query(standby.port, 'stop replica; reset replica all');
    if (Number(outcome) !== 0) throw new Error('the replica has not caught up');
  };
  const purge = async () => {
    await query(primary.port, 'flush binary logs');
    // The server keeps a file for as long as it is read, or needed for a recovery.
    for (let tries = 0; tries < 20; tries++) {
      const files = await query(primary.port, 'show binary logs');
      if (files.length === 1) return;
      await query(primary.port, 'purge binary logs to ?', files.at(-1)?.[0]);
      await sleep(50);
    }
  };
  return {
    address,
    disturb: async (action) => {
      if (action === 'restart server') return primary.restart();
      await replicate();
      if (action === 'purge log') return purge();
      [primary, standby] = [standby, primary];
      address.port = primary.port;
    },
    stop: async () => void (await Promise.all([primary.stop(), standby.stop()])),
  };
}
