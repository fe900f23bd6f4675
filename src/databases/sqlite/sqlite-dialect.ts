// SQLite as the target of `SqlSink`. Its triggers always run, and its foreign keys never do.
import type { Clock } from '../../contracts/index.ts';
import { list, quoteName } from '../shared/sql-text.ts';
import type { SinkDialect } from '../sink/dialect.ts';
import { runSync } from '../sink/work.ts';
import type { SqliteDatabase } from './from-sqlite.ts';
import { SQLITE_SYNTAX } from './sqlite-design.ts';
import { inSqlite } from './sqlite-error.ts';
import type { SqliteStoredColumn } from './sqlite-schema.ts';
import { SqliteStreams, STREAM_TABLES } from './sqlite-streams.ts';
import { proposeTable, SqliteTarget } from './sqlite-target.ts';
import { blameSqlite, SqliteWriter } from './sqlite-writer.ts';

export function sqliteDialect(
  database: SqliteDatabase,
  clock: Clock,
): SinkDialect<SqliteStoredColumn> {
  const { label } = database;
  return {
    label,
    cursorTable: 'coxswain_cursor',
    ddl: STREAM_TABLES,
    syntax: SQLITE_SYNTAX,
    nullKeyCode: 'SQLITE_CONSTRAINT_NOTNULL',
    isSynchronous: true,
    transact: async (access, signal, work) => {
      const mode = access === 'read' ? 'read' : 'load';
      const fatal = new Map<string, unknown>();
      for (;;) {
        const known = fatal.size;
        try {
          return await inSqlite(database, mode, { clock, signal }, (connection) =>
            runSync(
              work({
                streams: new SqliteStreams(connection),
                catalog: new SqliteTarget(connection, label),
                rows: new SqliteWriter(connection, fatal),
              }),
            ),
          );
        } catch (error) {
          // A trigger has ended the transaction. The next one leaves out the row that it refuses.
          if (fatal.size === known) throw error;
        }
      }
    },
    install: (signal) =>
      inSqlite(database, 'load', { clock, signal }, (each) =>
        each.execute(STREAM_TABLES.join(';')),
      ),
    blame: blameSqlite,
    foldName: (name) => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase()),
    proposeForget: (stream) =>
      `delete from coxswain_cursor where stream = '${stream.replaceAll("'", "''")}'`,
    proposeKey: ({ id, sql }, key) => {
      const names = list(key, ({ name }) => quoteName(name));
      return `create unique index ${quoteName(`${id} key`)} on ${sql} (${names})`;
    },
    // SQLite cannot alter a column, so the table is replaced. The old one keeps its rows.
    proposeOptional: ({ id, sql }, _, source) =>
      `alter table ${sql} rename to ${quoteName(`${id} before`)}; ${proposeTable(source)}`,
  };
}
