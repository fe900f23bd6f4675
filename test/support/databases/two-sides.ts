// A source and a target of each dialect, for tests that are the same for all pairs.
import { fromMysql2, fromPg, fromSqlite, syncTables, type TableSync } from 'coxswain/databases';
import { afterAll, afterEach, beforeAll } from 'vitest';
import { mariadb, openMariadb } from './mariadb.ts';
import { openPair, server } from './pair.ts';
import { sqliteDrivers } from './sqlite.ts';

const OPEN = {
  postgres: async () => {
    const pair = await openPair();
    const sides = [pair.from, pair.to].map((pool) => ({
      database: fromPg(pool),
      pool,
      run: (text: string) => pool.query(text),
      rows: async (text: string) => (await pool.query({ text, rowMode: 'array' })).rows,
    }));
    return { sides, close: () => pair.close() };
  },
  mariadb: async (name: string) => {
    const both = [await openMariadb(`${name}_from`), await openMariadb(`${name}_to`)];
    const sides = both.map(({ pool }) => ({
      database: fromMysql2(pool),
      pool,
      run: (text: string) => pool.query(text),
      rows: async (sql: string) => (await pool.query({ sql, rowsAsArray: true }))[0],
    }));
    return { sides, close: () => Promise.all(both.map(({ drop }) => drop())) };
  },
  sqlite: async () => {
    const files = [0, 1].map(() => sqliteDrivers[0].open(':memory:'));
    const sides = files.map((file) => ({
      database: fromSqlite(file),
      run: async (text: string) => file.exec(text),
      rows: async (text: string) => file.prepare(text).all().map(Object.values),
    }));
    return { sides, close: () => files.map((file) => file.close()) };
  },
};

const IS_PRESENT = { postgres: !!server, mariadb: !!mariadb, sqlite: true };

/** Whether a server or driver is missing. The reason has been printed. */
export function lacks(...dialects: readonly string[]): boolean {
  return dialects.some((dialect) => !IS_PRESENT[dialect]);
}

/** Call it once in a test file. `name` is unique among the files. */
export function useSides(name: string, dialects = Object.keys(OPEN)) {
  const opened = {};
  const syncs: TableSync[] = [];
  let count = 0;
  beforeAll(async () => {
    for (const dialect of dialects) {
      if (!lacks(dialect)) opened[dialect] = await OPEN[dialect](name);
    }
  });
  afterEach(() => Promise.all(syncs.splice(0).map((sync) => sync.close())));
  afterAll(() => Promise.all(Object.values(opened).map(({ close }) => close())));
  return (source: string, target: string) => {
    const [from, to] = [opened[source].sides[0], opened[target].sides[1]];
    const sync = async (tables, options = {}) => {
      const databases = { from: from.database, to: to.database };
      syncs.push(await syncTables({ ...databases, tables, pollMs: 5, ...options }));
      return syncs.at(-1);
    };
    const both = (text: string) => Promise.all([from.run(text), to.run(text)]);
    return { from, to, both, sync, table: `t${count++}` };
  };
}

/** `(1, 'v1'), (2, 'v2')`, and so on. */
export function numberedRows(first: number, last: number): string {
  const ids = Array.from({ length: last - first + 1 }, (_, at) => first + at);
  return ids.map((id) => `(${id}, 'v${id}')`).join();
}
