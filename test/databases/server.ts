// Finds the servers for the tests in this folder: those that the environment names (PGHOST, PGPORT,
// PGUSER, MYSQL_PORT, REDIS_PORT), those that run on 127.0.0.1, or ones that it starts itself.
import mysql from 'mysql2/promise';
import pg from 'pg';
import type { TestProject } from 'vitest/node';
import { startNewPostgres } from '../../examples/15-databases/local/postgres-process.ts';
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';
import { findMysqlProgram, startMysql } from '../support/databases/mysql-process.ts';
import { startRedis } from '../support/databases/redis-process.ts';
import { isListening, type ServerProcess } from '../support/databases/server-process.ts';

export interface TestServer {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  /** With which the names of databases and roles begin. Another run has another one. */
  readonly prefix: string;
}

declare module 'vitest' {
  interface ProvidedContext {
    /** Undefined if there is none; the reason has been printed. */
    readonly postgres: TestServer | undefined;
  }
}

type Teardown = () => Promise<void>;

const nothing: Teardown = async () => undefined;

export async function setup(project: TestProject): Promise<Teardown> {
  const teardowns = await Promise.all([
    providePostgres(project),
    provideOwn('MYSQL', 'MariaDB', 'mariadb-server', hasMariadb, startMariadb),
    provideOwn('REDIS', 'Redis', 'redis-server', () => isListening(6379), startRedis),
  ]);
  return async () => void (await Promise.all(teardowns.map((teardown) => teardown())));
}

/**
 * Prefers a server of its own, which never syncs. On an ordinary server, each `drop database` waits
 * for a checkpoint, which can take many seconds.
 */
async function providePostgres({ provide }: TestProject): Promise<Teardown> {
  const { PGHOST = '127.0.0.1', PGPORT = '5432', PGUSER = 'postgres' } = process.env;
  const prefix = `coxswain_test_${process.pid}`;
  const present = { host: PGHOST, port: Number(PGPORT), user: PGUSER, prefix };
  const usePresent = async () => {
    const refusal = await tryServer(present);
    if (refusal !== undefined) throw new Error(`${present.host}:${present.port}: ${refusal}`);
    provide('postgres', present);
    return () => dropDatabases(present);
  };
  const startOwn = async () => {
    const programs = findPrograms();
    if (programs === undefined) throw new Error('initdb is not installed');
    const { port, stop } = await startNewPostgres(programs);
    provide('postgres', { host: '127.0.0.1', port, user: 'postgres', prefix });
    return stop;
  };
  const isNamed = 'PGHOST' in process.env || 'PGPORT' in process.env;
  const failures: unknown[] = [];
  for (const attempt of isNamed ? [usePresent, startOwn] : [startOwn, usePresent]) {
    const teardown = await attempt().catch((error) => void failures.push(error));
    if (teardown !== undefined) return teardown;
  }
  warn('PostgreSQL', failures.join('; '), 'postgresql');
  provide('postgres', undefined);
  return nothing;
}

/** Starts a server if none is named or running. Test files find its port in the environment. */
async function provideOwn(
  variable: string,
  name: string,
  debianPackage: string,
  isRunning: () => Promise<boolean>,
  start: () => Promise<ServerProcess>,
): Promise<Teardown> {
  const isNamed = `${variable}_HOST` in process.env || `${variable}_PORT` in process.env;
  if (isNamed || (await isRunning())) return nothing;
  try {
    const { port, stop } = await start();
    process.env[`${variable}_PORT`] = String(port);
    return stop;
  } catch (error) {
    warn(name, `None runs on 127.0.0.1, and none could be started: ${error}`, debianPackage);
    return nothing;
  }
}

function warn(name: string, reason: string, debianPackage: string): void {
  const help = `To run them: apt-get install ${debianPackage}`;
  console.warn(`Tests with ${name} are skipped. ${reason}. ${help}`);
}

/** The server that Debian's package starts has no binary log, and keeps `root` out by TCP. */
async function hasMariadb(): Promise<boolean> {
  const pool = mysql.createPool({ host: '127.0.0.1', user: process.env['MYSQL_USER'] ?? 'root' });
  const answer = await pool
    .query("select 1 from dual where @@log_bin and @@binlog_format = 'ROW'")
    .catch(() => undefined);
  await pool.end();
  return Array.isArray(answer?.[0]) && answer[0].length > 0;
}

async function startMariadb(): Promise<ServerProcess> {
  const program = findMysqlProgram('mariadb');
  if (program === undefined) throw new Error('mariadbd is not installed');
  return startMysql('mariadb', program);
}

async function dropDatabases({ prefix, ...server }: TestServer): Promise<void> {
  const client = new pg.Client({ ...server, database: 'postgres' });
  await client.connect();
  const text = 'select datname from pg_database where starts_with(datname, $1)';
  for (const { datname } of (await client.query(text, [prefix])).rows) {
    await client.query(`drop database ${datname} with (force)`);
  }
  const roles = 'select rolname from pg_roles where starts_with(rolname, $1)';
  for (const { rolname } of (await client.query(roles, [prefix])).rows) {
    await client.query(`drop role ${rolname}`);
  }
  await client.end();
}

/** Returns why no database can be created there. */
async function tryServer({ prefix: _, ...server }: TestServer): Promise<string | undefined> {
  const client = new pg.Client({ ...server, database: 'postgres', connectionTimeoutMillis: 2000 });
  try {
    await client.connect();
    const text = `select rolcreatedb or rolsuper as can, current_setting('server_version_num')::int
      as version from pg_roles where rolname = current_user`;
    const [role] = (await client.query(text)).rows;
    if (!role?.can) return 'this role cannot create databases';
    return role.version < 130_000 ? 'it is older than version 13' : undefined;
  } catch (error) {
    return String(error);
  } finally {
    await client.end();
  }
}
