// Finds a server of each kind: one that runs on this machine, or one that is started from the
// installed programs. The latter never waits for its disk, which makes a search much faster.
import mysql from 'mysql2/promise';
import pg from 'pg';
import { startNewPostgres } from '../../../examples/15-databases/local/postgres-process.ts';
import { findPrograms } from '../../../examples/15-databases/local/postgres-programs.ts';
import { nodeSqlite } from '../../../examples/15-databases/local/sqlite-drivers.ts';
import {
  findMysqlProgram,
  type MysqlKind,
  startMysql,
} from '../../../test/support/databases/mysql-process.ts';
import { type Address, type Database, messageOf } from './database.ts';
import { openMysql } from './mysql-database.ts';
import { startMysqlPair } from './mysql-pair.ts';
import type { Kind } from './plan.ts';
import { openPostgres } from './postgres-database.ts';
import { openSqlite } from './sqlite-database.ts';

export interface Server {
  /** Creates a database. */
  open(name: string): Promise<Database>;
  stop(): Promise<void>;
}

export type ServerChoice = 'own' | 'running';
type ServerKind = Exclude<Kind, 'sqlite'>;

const HELP: Readonly<Record<ServerKind, string>> = {
  postgres: 'apt-get install postgresql',
  mariadb: 'apt-get install mariadb-server',
  mysql: 'micromamba create -p DIR -c conda-forge mysql-server=8.4, and MYSQLD=DIR/bin/mysqld',
};

/** Tries the choices in their order. Returns a string that says why, if there is no such server. */
export async function findServer(
  kind: Kind,
  choices: readonly ServerChoice[],
): Promise<Server | string> {
  if (kind === 'sqlite') {
    return { open: async (name) => openSqlite(nodeSqlite, name), stop: async () => undefined };
  }
  const reasons: string[] = [];
  for (const choice of choices) {
    try {
      const { address, stop } = await (choice === 'own' ? startOwn(kind) : findRunning(kind));
      const open = (name: string) =>
        kind === 'postgres' ? openPostgres(address, name) : openMysql(kind, address, name);
      return { open, stop };
    } catch (error) {
      reasons.push(messageOf(error));
    }
  }
  return `${reasons.join('; ')}. To install it: ${HELP[kind]}`;
}

/** A database on two servers of its own, which end with it. */
export async function openWithPair(kind: MysqlKind, name: string): Promise<Database> {
  const program = findMysqlProgram(kind);
  if (program === undefined) throw new Error(`${kind} is not installed: ${HELP[kind]}`);
  const pair = await startMysqlPair(kind, program);
  const database = await openMysql(kind, pair.address, name, pair);
  return { ...database, close: () => database.close().finally(() => pair.stop()) };
}

interface Found {
  readonly address: Address;
  stop(): Promise<void>;
}

async function startOwn(kind: ServerKind): Promise<Found> {
  const program = kind === 'postgres' ? findPrograms() : findMysqlProgram(kind);
  if (program === undefined) throw new Error('its programs are not installed');
  const isPostgres = kind === 'postgres';
  const { port, stop } = await (isPostgres ? startNewPostgres(program) : startMysql(kind, program));
  return { address: { host: '127.0.0.1', port, user: isPostgres ? 'postgres' : 'root' }, stop };
}

async function findRunning(kind: ServerKind): Promise<Found> {
  const stop = async () => undefined;
  if (kind === 'postgres') {
    const { PGHOST: host = '127.0.0.1', PGPORT = '5432', PGUSER: user = 'postgres' } = process.env;
    const address = { host, port: Number(PGPORT), user };
    const client = new pg.Client({ ...address, database: 'postgres' });
    await client.connect();
    const { rows } = await client.query('show is_superuser').finally(() => client.end());
    if (rows[0]?.is_superuser !== 'on') throw new Error(`${user} is no superuser`);
    return { address, stop };
  }
  const { MYSQL_HOST: host = '127.0.0.1', MYSQL_PORT, MYSQL_USER: user = 'root' } = process.env;
  const ports = new Set([Number(MYSQL_PORT ?? 3306), 3306]);
  for (const port of ports) {
    const pool = mysql.createPool({ host, port, user });
    const answer = await pool
      .query("select version() from dual where @@log_bin and @@binlog_format = 'ROW'")
      .catch(() => undefined);
    await pool.end();
    const version = JSON.stringify(answer?.[0] ?? []);
    if (version !== '[]' && version.includes('MariaDB') === (kind === 'mariadb'))
      return { address: { host, port, user }, stop };
  }
  throw new Error(
    `none with a binary log answers at ${host}:${[...ports].join(' or ')} (MYSQL_PORT)`,
  );
}
