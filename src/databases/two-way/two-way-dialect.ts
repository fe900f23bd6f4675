// PostgreSQL as the target of one direction of two-way tables.
import type { Clock } from '../../contracts/index.ts';
import { pause } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { isLockTimeout } from '../postgres/source/capture-installer.ts';
import { postgresDialect } from '../postgres/target/postgres-dialect.ts';
import type { PostgresColumn } from '../postgres/target/postgres-schema.ts';
import type { SqlDatabase } from '../shared/sql-database.ts';
import type { SinkDialect } from '../sink/dialect.ts';
import type { JudgingRules } from './row-version.ts';
import { VersionArbiter } from './version-arbiter.ts';

/** It is normal that a batch gives way to the application, so only a long wait is an error. */
const MAX_TRIES = 20;
const RETRY = { firstMs: 10, maxMs: 500 };

export function twoWayDialect(
  database: SqlDatabase,
  rules: JudgingRules,
  clock: Clock,
): SinkDialect<PostgresColumn> {
  // Rows in the format of `copy` have no versions.
  const { packCopied: _, ...dialect } = postgresDialect(
    database,
    (connection, rows) => new VersionArbiter(connection, rows, rules),
  );
  return {
    ...dialect,
    keepsOwnColumns: true,
    transact: async (access, signal, work) => {
      for (let tries = 1; ; tries++) {
        try {
          return await dialect.transact(access, signal, work);
        } catch (error) {
          if (!isLockTimeout(error) || tries >= MAX_TRIES) throw error;
          await pause(clock, retryDelayMs(tries, RETRY, Math.random()), signal);
        }
      }
    },
  };
}
