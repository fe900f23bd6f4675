// Finds a driver for SQLite. The ledger uses only what `node:sqlite` and better-sqlite3 share, so
// your own program can import either one instead.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

export type Value = string | number;

export interface PreparedStatement {
  run(...values: Value[]): { readonly changes: number | bigint };
  get(...values: Value[]): unknown;
  all(...values: Value[]): unknown[];
}

export interface SqliteConnection {
  exec(sql: string): unknown;
  prepare(sql: string): PreparedStatement;
  close(): unknown;
}

export type Connect = (file: string) => SqliteConnection;

type Driver = new (file: string) => SqliteConnection;

/** Node.js has the first one from 22.13 on. `npm ci --prefix test/databases` installs the other. */
export function findSqlite(names = ['node:sqlite', 'better-sqlite3']): Connect | undefined {
  const require = createRequire(resolve('test/databases/package.json'));
  for (const name of names) {
    try {
      const found = require(name) as Driver & { readonly DatabaseSync?: Driver };
      const Database = found.DatabaseSync ?? found;
      new Database(':memory:').close();
      return (file) => new Database(file);
    } catch {
      // This machine does not have it.
    }
  }
  return undefined;
}
