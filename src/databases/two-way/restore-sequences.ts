// Keeps a two-way database that was restored from giving out the keys of the rows that it has lost.
// Its sequences have gone back with it, while the other database still has those rows.
import type { Logger } from '../../contracts/index.ts';
import { findTable } from '../postgres/catalog.ts';
import type { PostgresSourceTable } from '../postgres/source/source-table.ts';
import { tryQuery } from '../postgres/target/postgres-attempt.ts';
import type { SqlDatabase } from '../shared/sql-database.ts';
import {
  BEGIN_READING,
  BEGIN_WRITING_IN_SOURCE,
  quoteName,
  quoteText,
} from '../shared/sql-text.ts';
import { inTransaction } from '../shared/transaction.ts';
import { type KeySequence, readKeySequence } from './key-sequence.ts';

export interface SequenceRestore {
  readonly database: SqlDatabase;
  readonly other: SqlDatabase;
  readonly tables: readonly PostgresSourceTable[];
  /** Whether the stream has seen other signs of a restore. */
  readonly isNoticed: boolean;
  readonly logger: Logger;
}

export async function restoreSequences(
  restore: SequenceRestore,
  signal: AbortSignal,
): Promise<void> {
  const { database, isNoticed, logger, tables } = restore;
  const outcomes: string[] = [];
  for (const table of tables) {
    const sequence = await readKeySequence(database, table, signal);
    if (sequence === undefined || sequence === 'unknown') continue;
    // Without its position, every key that it has ever given out would look like a sign.
    if (!sequence.isRead && !isNoticed) continue;
    const key = await findLastOwnKey(restore, table, sequence, signal);
    if (key !== undefined) outcomes.push(await advance(database, sequence, key, signal));
  }
  if (!isNoticed && outcomes.length === 0) return;
  const fact = `${database.label} seems to have been restored, so a sequence may have reused ids`;
  const risk = 'rejected() lists each row whose id the other database has too';
  logger.warn({}, [fact, risk, ...outcomes].join('; '));
}

/**
 * The last key in the other database that the sequence has yet to reach. An application may choose
 * such keys itself, so without other signs of a restore, they count only if the next one is taken.
 */
function findLastOwnKey(
  { isNoticed, other }: SequenceRestore,
  { key, shape }: PostgresSourceTable,
  { increment, max, min, next }: KeySequence,
  signal: AbortSignal,
): Promise<string | undefined> {
  return inTransaction(other, BEGIN_READING, signal, async (connection) => {
    const table = await findTable(connection, other.label, shape.name);
    const name = quoteName(key[0]?.name ?? '');
    // A sequence that was moved to its very end could number no further row.
    const range =
      increment > 0n ? `${next} and ${max - increment}` : `${min - increment} and ${next}`;
    const isTaken = `exists (select from ${table?.sql} where ${name} = ${next})`;
    const text = `select trunc(${name}::numeric) from ${table?.sql} t
      where ${name} between ${range} and (${name}::numeric - (${next})) % (${increment}) = 0
        and ${isNoticed || isTaken} order by t.${name} ${increment > 0n ? 'desc' : 'asc'} limit 1`;
    return table && ((await connection.query(text)).rows[0]?.[0] ?? undefined);
  });
}

/** Returns what was done, or what remains to be done. */
function advance(
  database: SqlDatabase,
  { increment, name }: KeySequence,
  key: string,
  signal: AbortSignal,
): Promise<string> {
  const statement = `select setval(${quoteText(name)}, ${key})`;
  const text = `${statement} from ${name} where last_value ${increment > 0n ? '<=' : '>='} ${key}`;
  return inTransaction(database, BEGIN_WRITING_IN_SOURCE, signal, async (connection) =>
    'rows' in (await tryQuery(connection, text))
      ? `${name} was moved past ${key}`
      : `this role cannot move ${name}, so run this as its owner: ${statement}`,
  );
}
