// A database of MariaDB or MySQL whose binary log is followed into a sink in memory.
import { fromMysql2, type SyncTablesOptions, type TableSync } from 'coxswain/databases';
import mysql from 'mysql2/promise';
import { type Followed, type FollowOptions, follow } from './followed.ts';

export interface LoggedDatabase {
  readonly name: string;
  readonly pool: mysql.Pool;
  run(statements: string): Promise<void>;
  /** Each row as its values with commas between them, sorted. */
  select(query: string): Promise<readonly string[]>;
  openPool(options: mysql.PoolOptions): mysql.Pool;
  /** A connection of its own, which `close` ends. */
  session(): Promise<mysql.Connection>;
  /** Resolves after the first copy, which `copied` then no longer lists. */
  start(tables: SyncTablesOptions['tables'], more?: Partial<FollowOptions>): Promise<Followed>;
  close(): Promise<void>;
}

let count = 0;

export async function openLogged(server: mysql.PoolOptions | undefined): Promise<LoggedDatabase> {
  const name = `coxswain_test_logged_${process.pid}_${count++}`;
  const options = { ...server, multipleStatements: true, database: name };
  const admin = mysql.createPool({ ...server });
  await admin.query(`create database ${name} character set utf8mb4`);
  const syncs: TableSync[] = [];
  const opened: (mysql.Pool | mysql.Connection)[] = [];
  const openPool = (own: mysql.PoolOptions) => {
    const created = mysql.createPool({ ...options, ...own });
    opened.push(created);
    return created;
  };
  const pool = openPool({});
  return {
    name,
    pool,
    openPool,
    run: async (text) => void (await pool.query(text)),
    select: async (sql) => {
      const [rows] = await pool.query({ sql, rowsAsArray: true });
      return (rows as unknown as unknown[][]).map((row) => row.join()).sort();
    },
    session: async () => {
      const connection = await mysql.createConnection(options);
      opened.push(connection);
      return connection;
    },
    start: async (tables, more) => {
      const followed = await follow({ from: fromMysql2(pool), capture: 'binlog', tables, ...more });
      syncs.push(followed.sync);
      if (more?.target === undefined) followed.copied();
      return followed;
    },
    close: async () => {
      await Promise.all(syncs.map((sync) => sync.close()));
      await Promise.allSettled(opened.map((each) => each.end()));
      await admin.query(`drop database ${name}`).finally(() => admin.end());
    },
  };
}
