// A file of SQLite. The application, the judge and the library share one connection to it.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type {
  OpenSqlite,
  SqliteUnderTest,
} from '../../../examples/15-databases/local/sqlite-drivers.ts';
import { type Database, messageOf, type Session } from './database.ts';
import { dumpSqlite } from './dumps.ts';
import { Line } from './line.ts';
import type { Value } from './sql.ts';

const INSTALLED = "select name from sqlite_schema where name like '%coxswain%'";

export function openSqlite(driver: SqliteUnderTest, name: string): Database {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-tables-'));
  const open = (): OpenSqlite => {
    rmSync(join(folder, name), { force: true });
    const opened = driver.open(join(folder, name));
    opened.exec('pragma journal_mode = memory; pragma foreign_keys = on');
    return opened;
  };
  let file = open();
  const session: Session = {
    run: async (sql) => void file.exec(sql),
    select: async (sql) => {
      const statement = file.prepare(sql);
      statement.safeIntegers?.(true);
      statement.setReadBigInts?.(true);
      return statement.all().map((row) => Object.values(Object(row)).map(textOf));
    },
  };
  return {
    kind: 'sqlite',
    name,
    admin: session,
    line: new Line(),
    application: [session, session],
    reset: async () => {
      file.close();
      file = open();
    },
    dump: () => dumpSqlite(session),
    grant: async () => undefined,
    forLibrary: (library) => library.fromSqlite(file),
    isViolation: (error) => /constraint failed/.test(messageOf(error)),
    findInstalled: async () => (await session.select(INSTALLED)).flat().map(String),
    close: async () => {
      file.close();
      rmSync(folder, { recursive: true });
    },
  };
}

function textOf(value: unknown): Value {
  if (value instanceof Uint8Array) return `\\x${Buffer.from(value).toString('hex')}`;
  return value === null ? null : String(value);
}
