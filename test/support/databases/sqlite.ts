// The drivers for SQLite that tests run with, and folders for their files.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import {
  findSqliteDrivers,
  type SqliteUnderTest,
} from '../../../examples/15-databases/local/sqlite-drivers.ts';

export type {
  OpenSqlite,
  SqliteUnderTest,
} from '../../../examples/15-databases/local/sqlite-drivers.ts';

const { drivers: found, reasons } = findSqliteDrivers();
for (const reason of reasons) console.warn(`Some tests with SQLite are skipped: ${reason}`);

/** False if this machine has no driver; the reasons have been printed. */
export const hasSqlite: boolean = found.length > 0;

/** Without a driver, this has one entry, whose tests must be skipped. */
export const sqliteDrivers: readonly SqliteUnderTest[] = hasSqlite
  ? found
  : [{ name: 'SQLite', open: () => expect.unreachable('this machine has no driver') }];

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
