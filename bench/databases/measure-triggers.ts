// Measures how much longer the application's updates take once a stream has installed its triggers.
import {
  fromMysql2,
  fromPg,
  fromSqlite,
  type SyncTablesOptions,
  syncTables,
} from 'coxswain/databases';
import mysql from 'mysql2/promise';
import { nodeSqlite } from '../../examples/15-databases/local/sqlite-drivers.ts';
import {
  findMysqlProgram,
  type MysqlKind,
  startMysql,
} from '../../test/support/databases/mysql-process.ts';
import type { ServerPair } from './server-pair.ts';

export type Update = 'single' | 'bulk';
export const UPDATES: readonly Update[] = ['single', 'bulk'];

/** The time for each updated row, in µs, for each round. */
export type UpdateTimes = Readonly<Record<Update, { plain: number[]; captured: number[] }>>;

export interface TriggerCost {
  readonly database: string;
  readonly times: UpdateTimes;
}

export interface TriggerLoad {
  readonly rows: number;
  /** The number of updates of one row, each in a transaction of its own. */
  readonly singles: number;
  readonly rounds: number;
}

interface Source {
  readonly from: SyncTablesOptions['from'];
  readonly run: (statement: string) => unknown;
}

/** Leaves out the databases that are not installed. */
export async function measureTriggers(
  servers: ServerPair,
  load: TriggerLoad,
): Promise<readonly TriggerCost[]> {
  const pair = await servers.create('bench', '');
  const costs: TriggerCost[] = [];
  const measure = async (database: string, source: Source) => {
    costs.push({ database, times: await measureSource(source, fromPg(pair.to), load) });
    await pair.to.query('drop table captured');
  };
  try {
    await measure('PostgreSQL', { from: fromPg(pair.from), run: (text) => pair.from.query(text) });
    await withMysql('mariadb', (pool) => measure('MariaDB', sourceOf(pool)));
    await withMysql('mysql', (pool) => measure('MySQL', sourceOf(pool)));
    const file = nodeSqlite.open(':memory:');
    await measure('SQLite', { from: fromSqlite(file), run: (text) => file.exec(text) });
    file.close();
    return costs;
  } finally {
    await pair.drop();
  }
}

function sourceOf(pool: mysql.Pool): Source {
  return { from: fromMysql2(pool), run: (text) => pool.query(text) };
}

export async function withMysql(
  kind: MysqlKind,
  work: (pool: mysql.Pool, address: mysql.ConnectionOptions) => Promise<void>,
): Promise<void> {
  const program = findMysqlProgram(kind);
  if (program === undefined) return;
  const { port, stop } = await startMysql(kind, program);
  const address = { host: '127.0.0.1', port, user: 'root' };
  const inDatabase = { ...address, database: 'bench' };
  const [admin, pool] = [mysql.createPool(address), mysql.createPool(inDatabase)];
  try {
    await admin.query('create database bench');
    await work(pool, inDatabase);
  } finally {
    await Promise.all([admin.end(), pool.end()]).finally(stop);
  }
}

/** Two equal tables take turns. The stream of one is closed, so only its triggers cost time. */
async function measureSource(
  { from, run }: Source,
  to: SyncTablesOptions['to'],
  { rounds, rows, singles }: TriggerLoad,
): Promise<UpdateTimes> {
  const tables = ['plain', 'captured'] as const;
  const values = Array.from({ length: rows }, (_, id) => `(${id}, 0, '${'x'.repeat(85)}')`).join();
  for (const table of tables) {
    await run(`create table ${table} (id integer primary key, n integer, name text)`);
    await run(`insert into ${table} values ${values}`);
  }
  const sync = await syncTables({
    from,
    to,
    tables: ['captured'],
    createTables: true,
    capture: 'triggers',
  });
  await sync.close();
  const times: UpdateTimes = {
    single: { plain: [], captured: [] },
    bulk: { plain: [], captured: [] },
  };
  // The first round warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const table of tables) {
      const began = performance.now();
      for (let id = 0; id < singles; id++)
        await run(`update ${table} set n = n + 1 where id = ${id}`);
      const between = performance.now();
      await run(`update ${table} set n = n + 1`);
      if (round === 0) continue;
      times.bulk[table].push(((performance.now() - between) * 1000) / rows);
      times.single[table].push(((between - began) * 1000) / singles);
    }
  }
  await sync.uninstall();
  return times;
}
