// The drivers for SQLite that tests run with, and folders for their files.
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import {
  driverOf,
  nodeSqlite,
  type SqliteUnderTest,
} from '../../../examples/15-databases/local/sqlite-drivers.ts';

export type {
  OpenSqlite,
  SqliteUnderTest,
} from '../../../examples/15-databases/local/sqlite-drivers.ts';

/** It may have to be compiled, which takes minutes, so no test installs it. */
function findBetterSqlite(): readonly SqliteUnderTest[] {
  try {
    const Database = createRequire(resolve('test/databases/package.json'))('better-sqlite3');
    new Database(':memory:').close();
    return [driverOf('better-sqlite3', (file, readonly) => new Database(file, { readonly }))];
  } catch (error) {
    const [reason] = String(error).split('\n');
    const help = '`npm ci --prefix test/databases` installs it';
    console.warn(`The tests with better-sqlite3 are skipped (${reason}); ${help}.`);
    return [];
  }
}

export const sqliteDrivers: readonly SqliteUnderTest[] = [...findBetterSqlite(), nodeSqlite];

export interface SqliteFolder {
  /** The path of a file in it. */
  path(name: string): string;
  remove(): void;
}

export function createFolder(): SqliteFolder {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-sqlite-'));
  return {
    path: (name) => join(folder, name),
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}
