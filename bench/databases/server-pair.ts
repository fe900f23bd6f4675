// Two PostgreSQL servers of their own, so that one can subscribe to the other.
import { readFileSync } from 'node:fs';
import pg from 'pg';
import {
  createData,
  type PostgresProcess,
  startPostgres,
} from '../../examples/15-databases/local/postgres-process.ts';

/** The unit in which Linux counts processor time. */
const TICKS_PER_SECOND = 100;

/** The settings that a subscription needs, and those that keep its worker from waiting. */
const SETTINGS = [
  'wal_level=logical',
  'wal_retrieve_retry_interval=1ms',
  'shared_buffers=256MB',
  'max_wal_size=4GB',
  'autovacuum=off',
  'synchronous_commit=off',
];

export interface DatabasePair {
  readonly from: pg.Pool;
  readonly to: pg.Pool;
  drop(): Promise<void>;
}

interface Server {
  readonly process: PostgresProcess;
  readonly remove: () => void;
}

export class ServerPair {
  readonly #servers: readonly Server[];

  private constructor(servers: readonly Server[]) {
    this.#servers = servers;
  }

  static async start(programs: string): Promise<ServerPair> {
    const start = async (): Promise<Server> => {
      const { folder, remove } = await createData(programs);
      return { process: await startPostgres(programs, folder, SETTINGS), remove };
    };
    return new ServerPair(await Promise.all([start(), start()]));
  }

  /** Creates a database on each server, with the same tables. */
  async create(name: string, tables: string): Promise<DatabasePair> {
    const open = async ({ process: { port } }: Server) => {
      const options = { host: '127.0.0.1', port, user: 'postgres' };
      const admin = new pg.Pool({ ...options, database: 'postgres', max: 1 });
      await admin.query(`create database ${name}`);
      const pool = new pg.Pool({ ...options, database: name });
      // A pool has ended before its connections have, and the server may stop in between.
      for (const each of [admin, pool]) each.on('error', () => undefined);
      await pool.query(tables);
      const drop = async () => {
        await pool.end();
        await admin.query(`drop database ${name}`);
        await admin.end();
      };
      return { pool, drop };
    };
    const [from, to] = await Promise.all(this.#servers.map(open));
    if (from === undefined || to === undefined) throw new Error('two servers');
    // The target first, because its subscription uses the source.
    const drop = () => to.drop().then(from.drop);
    return { from: from.pool, to: to.pool, drop };
  }

  /** The processor time of both servers and of this process until now; NaN without /proc. */
  cpuUs(): number {
    const { system, user } = process.cpuUsage();
    return this.#servers.reduce((sum, { process: { pid } }) => sum + treeUs(pid), user + system);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.process.stop()));
    for (const { remove } of this.#servers) remove();
  }
}

/** A server starts a process for each connection, and knows the time of those that have ended. */
function treeUs(pid: number | undefined): number {
  try {
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ');
    const ended = ticksOf(`${pid}`, 13, 15);
    const running = [`${pid}`, ...children].map((each) => ticksOf(each, 11, 13));
    const ticks = running.reduce((sum, each) => sum + each, ended);
    return (ticks / TICKS_PER_SECOND) * 1e6;
  } catch {
    return Number.NaN;
  }
}

/** Fields of /proc/PID/stat after the name: user and system time, then those of ended children. */
function ticksOf(pid: string, from: number, to: number): number {
  const [, fields = ''] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ');
  const [user = Number.NaN, system = Number.NaN] = fields.split(' ').slice(from, to).map(Number);
  return user + system;
}
