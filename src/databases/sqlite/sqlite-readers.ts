// The readers of a source in SQLite. They share the triggers of each table.
import type { Clock } from '../../contracts/index.ts';
import { type ReaderRegistry, readerOf } from '../shared/reader-registry.ts';
import type { SqliteConnection, SqliteDatabase } from './from-sqlite.ts';
import { inSqlite, writeSqliteSource } from './sqlite-error.ts';
import {
  CHANGE,
  READER,
  readCapturedTables,
  readTriggers,
  SOURCE_TABLES,
} from './sqlite-triggers.ts';

export const READERS: string = `
  select id as c0, stream as c1, (julianday('now') - seen_at) * 86400000 as c2 from ${READER}`;

export function sqliteReaders(database: SqliteDatabase, clock: Clock): ReaderRegistry {
  return {
    listReaders: (signal) =>
      inSqlite(database, 'read', { clock, signal }, (connection) =>
        hasReaders(connection) ? connection.select(`${READERS} order by 2, 1`).map(readerOf) : [],
      ),
    removeReaders: (ids, signal) =>
      writeSqliteSource(database, { clock, signal }, (connection) => {
        for (const statement of SOURCE_TABLES) connection.execute(statement);
        for (const id of ids) connection.run(`delete from ${READER} where id = ?`, [id]);
        dropUnused(connection, readCapturedTables(connection));
        if (readIds(connection).length > 0) return;
        connection.execute(`drop table ${CHANGE}; drop table ${READER}`);
      }),
  };
}

export function hasReaders(connection: SqliteConnection): boolean {
  return connection.select('select 1 as c0 from sqlite_schema where name = ?', [READER]).length > 0;
}

function readIds(connection: SqliteConnection): readonly string[] {
  return connection.select(`select id as c0 from ${READER}`).map(String);
}

/** Drops the triggers of those of these tables that no reader follows. */
export function dropUnused(connection: SqliteConnection, tables: readonly string[]): void {
  const readers = connection.select(`select tables as c0 from ${READER}`);
  const used = new Set(readers.flatMap(([names]): readonly string[] => JSON.parse(String(names))));
  for (const table of tables.filter((name) => !used.has(name))) {
    for (const name of readTriggers(connection, table)) connection.execute(`drop trigger ${name}`);
  }
}
