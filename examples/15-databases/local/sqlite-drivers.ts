// Opens files of SQLite with `node:sqlite`, or with another driver that has the same methods.
import { DatabaseSync } from 'node:sqlite';
import type { SqliteDriver } from 'coxswain/databases';

export interface OpenSqlite extends SqliteDriver {
  close(): unknown;
}

export interface SqliteUnderTest {
  readonly name: string;
  open(file: string, isReadOnly?: boolean): OpenSqlite;
}

export function driverOf(
  name: string,
  connect: (file: string, isReadOnly: boolean) => OpenSqlite,
): SqliteUnderTest {
  const open = (file: string, isReadOnly = false) => {
    const database = connect(file, isReadOnly);
    // Nobody needs these files after a power cut.
    database.exec('pragma synchronous = off');
    return database;
  };
  return { name, open };
}

export const nodeSqlite: SqliteUnderTest = driverOf(
  'node:sqlite',
  (file, readOnly) => new DatabaseSync(file, { readOnly }),
);
