// MariaDB and MySQL as the target of `SqlSink`.

import { reasonOf } from '../../lib/error-helpers.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import type { SqlDatabase } from '../shared/sql-database.ts';
import { hashText, list } from '../shared/sql-text.ts';
import { inTransaction, withConnection } from '../shared/transaction.ts';
import { BYTES_AS_TEXT, type SinkDialect, type WriteFault } from '../sink/dialect.ts';
import { baseTypeOf } from '../sink/schema.ts';
import { runAsync } from '../sink/work.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { isBinary, quoteMysqlName } from './mysql-catalog.ts';
import { MYSQL_SYNTAX } from './mysql-design.ts';
import { MysqlRows } from './mysql-rows.ts';
import type { MysqlStoredColumn } from './mysql-schema.ts';
import { MysqlStreams, STREAM_TABLES } from './mysql-streams.ts';
import { MysqlTarget } from './mysql-target.ts';

// The numbers of errors: https://mariadb.com/kb/en/mariadb-error-code-reference/
const UNIQUE = [1022, 1062, 1169, 1586, 1761, 1762];
const REFERENCE = [1216, 1217, 1451, 1452, 1296, 3008];
/** Errors about a value that have the general SQLSTATE HY000, or 42000. */
const VALUE = [1118, 1300, 1301, 1366, 1411, 1441, 1526, 1591, 1977, 3643, 3819, 3854, 3988, 4078];
/** The same for errors about a table, or about the code of a trigger. */
const TABLE = [1036, 1288, 1364, 1423, 1442, 1449, 1467, 1471, 3105];
/** Limits of the server, which pass, although their SQLSTATE is 42000. */
const TRANSIENT = [1203, 1226, 1461];

function blameMysql(error: unknown): WriteFault | undefined {
  const code = sqlStateOf(error);
  const number = errorNumberOf(error) ?? 0;
  if (code === undefined || TRANSIENT.includes(number)) return undefined;
  const message = reasonOf(error);
  if (UNIQUE.includes(number)) return { kind: 'unique', code, message };
  if (REFERENCE.includes(number)) return { kind: 'reference', code, message };
  // Warnings become errors of the class 01.
  if (VALUE.includes(number) || /^(01|21|22|23|44|45)/.test(code)) {
    return { kind: 'value', code, message };
  }
  const isAboutTable = TABLE.includes(number) || number === 1644 || /^(02|0A|20|2F|42)/.test(code);
  return isAboutTable ? { kind: 'table', code, message } : undefined;
}

export function mysqlDialect(database: SqlDatabase): SinkDialect<MysqlStoredColumn> {
  const { label } = database;
  return {
    label,
    cursorTable: 'coxswain_cursor',
    ddl: STREAM_TABLES,
    syntax: MYSQL_SYNTAX,
    nullKeyCode: '23000',
    transact: (access, signal, work) =>
      inTransaction(database, 'start transaction', signal, async (connection) => {
        const session = {
          streams: new MysqlStreams(connection),
          catalog: new MysqlTarget(connection, label),
          rows: new MysqlRows(connection, blameMysql),
        };
        if (access !== 'replica') return runAsync(work(session));
        await connection.query('set session foreign_key_checks = 0');
        try {
          return await runAsync(work(session));
        } finally {
          // If this fails, the connection is closed.
          await connection.query('set session foreign_key_checks = 1');
        }
      }),
    // Not within a transaction, which it would end.
    install: (signal) =>
      withConnection(database, signal, async (connection) => {
        for (const statement of STREAM_TABLES) await connection.query(statement);
      }),
    blame: blameMysql,
    foldName: (name) => name.toLowerCase(),
    proposeForget: (stream) => `delete from coxswain_cursor where id = '${hashText(stream)}'`,
    findMisreading: ({ from, text }) =>
      text !== undefined && baseTypeOf(from) === 'bytea' ? BYTES_AS_TEXT : undefined,
    hasZone: ({ type }) => (/^(timestamp|datetime)$/.test(type) ? type === 'timestamp' : undefined),
    holdsBytes: ({ type }) => isBinary(type),
    proposeKey: ({ sql }, key) =>
      `alter table ${sql} add unique (${list(key, ({ name }) => quoteMysqlName(name))})`,
    proposeOptional: ({ sql }, { fullType, name, text }) => {
      const collation = text === undefined ? '' : ` collate ${text.collation}`;
      return `alter table ${sql} modify ${quoteMysqlName(name)} ${fullType}${collation} null`;
    },
  };
}
