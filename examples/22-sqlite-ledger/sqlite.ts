// Connects to SQLite. The ledger uses only what `node:sqlite` and better-sqlite3 share, so your own
// program can use either one.
import { DatabaseSync } from 'node:sqlite';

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

export const connect: Connect = (file) => new DatabaseSync(file);
