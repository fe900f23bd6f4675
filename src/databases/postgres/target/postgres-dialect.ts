// PostgreSQL as the target of `SqlSink`.

import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { BEGIN_READING, BEGIN_WRITING, list, quoteName, SCHEMA } from '../../shared/sql-text.ts';
import { inTransaction } from '../../shared/transaction.ts';
import type { Access, ConflictArbiter, SinkDialect } from '../../sink/dialect.ts';
import { runAsync } from '../../sink/work.ts';
import { POSTGRES_SYNTAX } from '../postgres-design.ts';
import { blamePostgres } from '../postgres-faults.ts';
import { toPackedRows } from './copied-rows.ts';
import { findMisreading, hasZone, isLooseKey, mayChange, respeller } from './postgres-fit.ts';
import { truncateName } from './postgres-proposals.ts';
import { PostgresRows } from './postgres-rows.ts';
import type { PostgresColumn } from './postgres-schema.ts';
import {
  installStreams,
  PostgresStreams,
  proposeForget,
  STREAM_TABLES,
} from './postgres-streams.ts';
import { AS_REPLICA, PostgresTarget } from './postgres-target.ts';

const BEGIN: Readonly<Record<Access, string>> = {
  read: BEGIN_READING,
  inspect: BEGIN_READING,
  origin: BEGIN_WRITING,
  replica: `${BEGIN_WRITING}; ${AS_REPLICA}`,
};

/** `createArbiter` is given for two-way tables. */
export function postgresDialect(
  database: SqlDatabase,
  createArbiter?: (
    connection: SqlConnection,
    rows: PostgresRows,
  ) => ConflictArbiter<PostgresColumn>,
): SinkDialect<PostgresColumn> {
  const { label } = database;
  return {
    label,
    cursorTable: `${SCHEMA}.cursor`,
    ddl: STREAM_TABLES,
    syntax: POSTGRES_SYNTAX,
    nullKeyCode: '23502',
    transact: (access, signal, work) =>
      inTransaction(database, BEGIN[access], signal, (connection) => {
        const rows = new PostgresRows(connection);
        return runAsync(
          work({
            streams: new PostgresStreams(connection),
            catalog: new PostgresTarget(connection, label, createArbiter !== undefined),
            rows,
            arbiter: createArbiter?.(connection, rows),
          }),
        );
      }),
    install: (signal) => inTransaction(database, BEGIN_WRITING, signal, installStreams),
    blame: blamePostgres,
    foldName: truncateName,
    proposeForget,
    findMisreading,
    hasZone,
    holdsBytes: ({ type }) => type === 'bytea',
    proposeKey: ({ sql }, key) =>
      `alter table ${sql} add unique (${list(key, ({ name }) => quoteName(name))})`,
    proposeOptional: ({ sql }, { name }) =>
      `alter table ${sql} alter column ${quoteName(name)} drop not null`,
    // An identity column that only takes its own numbers can be inserted, but not updated.
    needsReadBack: (column) => (column.from.isKey ? isLooseKey(column) : column.isAlwaysIdentity),
    takesPacked: ({ columns }) => !columns.some((each) => mayChange(each) || respeller(each)),
    packCopied: toPackedRows,
  };
}
