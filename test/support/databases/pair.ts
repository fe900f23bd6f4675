// Two databases of a test file, and helpers to compare them.
import { fromPg, type SyncTablesOptions, syncTables, type TableSync } from 'coxswain/databases';
import pg from 'pg';
import { expect, inject } from 'vitest';
import type { TestServer } from '../../databases/server.ts';

export const server: TestServer | undefined = inject('postgres');

export interface Pair {
  readonly from: pg.Pool;
  readonly to: pg.Pool;
  /** Runs statements in both databases. */
  both(statements: string): Promise<void>;
  /** Starts to replicate; it is closed with the pair. */
  sync(
    tables: SyncTablesOptions['tables'],
    options?: Partial<SyncTablesOptions>,
  ): Promise<TableSync>;
  /** Expects that a query has the same rows in both databases, and returns them as texts. */
  same(query: string): Promise<readonly string[]>;
  close(): Promise<void>;
}

/** Leaves a database as if it were new. */
async function empty(database: string): Promise<void> {
  const client = new pg.Client({ ...server, database });
  await client.connect();
  await client.query(`drop schema if exists coxswain cascade; drop schema public cascade;
    create schema public; grant usage on schema public to public`);
  await client.end();
}

/**
 * Creating a database takes long, so all files that a worker runs use the same two, one after
 * another. With a name, a file has two of its own. They are dropped at the end.
 */
export async function openPair(name = process.env['VITEST_POOL_ID']): Promise<Pair> {
  const names = [`${server?.prefix}_${name}_from`, `${server?.prefix}_${name}_to`];
  const admin = new pg.Client({ ...server, database: 'postgres' });
  await admin.connect();
  for (const database of names) {
    const text = 'select from pg_database where datname = $1';
    const { rowCount } = await admin.query(text, [database]);
    if (rowCount === 0) await admin.query(`create database ${database}`);
    else await empty(database);
    await admin.query(`alter database ${database} reset all`);
    await admin.query(`alter database ${database} set synchronous_commit = off`);
  }
  await admin.end();
  const [from, to] = names.map((database) => new pg.Pool({ ...server, database }));
  if (from === undefined || to === undefined) throw new Error('two databases');
  const syncs: TableSync[] = [];
  const rows = async (pool: pg.Pool, query: string) =>
    (await pool.query({ text: `select r::text from (${query}) r`, rowMode: 'array' })).rows.flat();
  return {
    from,
    to,
    both: async (statements) => {
      await Promise.all([from.query(statements), to.query(statements)]);
    },
    sync: async (tables, options) => {
      const databases = { from: fromPg(from), to: fromPg(to) };
      const sync = await syncTables({ ...databases, tables, ...options });
      syncs.push(sync);
      return sync;
    },
    same: async (query) => {
      const [source, target] = await Promise.all([rows(from, query), rows(to, query)]);
      expect(target).toEqual(source);
      return source;
    },
    close: async () => {
      await Promise.all(syncs.map((sync) => sync.close()));
      await Promise.all([from.end(), to.end()]);
    },
  };
}
