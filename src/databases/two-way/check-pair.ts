// Refuses two databases whose tables would lose rows if both were written, and corrects the start
// values of their sequences.

import type { Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { PostgresSourceTable } from '../postgres/source/source-table.ts';
import { READ_IDENTITY } from '../postgres/target/postgres-schema.ts';
import { findReplicaRight } from '../postgres/target/postgres-target.ts';
import { maxOf } from '../shared/database-probe.ts';
import type { SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, list } from '../shared/sql-text.ts';
import { inTransaction } from '../shared/transaction.ts';
import { type KeySequence, mayCollideNow, planStarts, readKeySequence } from './key-sequence.ts';

export interface PairSide {
  readonly database: SqlDatabase;
  readonly tables: readonly PostgresSourceTable[];
  /** See `VersionedSource.alter`. */
  alter(statement: string, signal: AbortSignal): Promise<void>;
}

/**
 * Returns the identity of the database. Rows must be written as a replica: a cascade or a trigger
 * in the target would change other rows, whose versions would then be wrong.
 */
export function checkDatabase(database: SqlDatabase, signal: AbortSignal): Promise<string> {
  return inTransaction(database, BEGIN_READING, signal, async (connection) => {
    const right = await findReplicaRight(connection);
    if (right === undefined) return String((await connection.query(READ_IDENTITY)).rows[0]?.[0]);
    const problem = 'two-way tables are written as a replica, which this role may not do';
    throw new CoxswainError('ERR_SCHEMA', `${database.label}: ${problem}; it needs ${right}`);
  });
}

export async function checkPair(
  primary: PairSide,
  secondary: PairSide,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const pairs: SequencePair[] = [];
  for (const one of primary.tables) {
    const other = secondary.tables.find(({ shape }) => shape.name === one.shape.name);
    if (other === undefined) continue;
    const table = one.shape.name;
    if (describeKey(one) !== describeKey(other)) {
      const keys = `(${describeKey(one)}) in the primary, and (${describeKey(other)})`;
      throw refusal([table], `has the key ${keys} in the secondary; give it the same key in both`);
    }
    const first = await readKeySequence(primary.database, one, signal);
    const second = first && (await readKeySequence(secondary.database, other, signal));
    if (first === undefined || second === undefined) continue;
    if (first === 'unknown' || second === 'unknown') throw refusal([table], UNKNOWN_SEQUENCE);
    pairs.push({ table, first, second });
  }
  const colliding = pairs.filter(({ first, second }) => mayCollideNow(first, second));
  if (colliding.length > 0) {
    throw refusal(
      colliding.map(({ table }) => table),
      `${COLLISION}; ${interleave(colliding)}`,
    );
  }
  for (const { first, second, table } of pairs) {
    const plan = planStarts(first, second);
    if (plan === undefined) throw refusal([table], explainRestart(first, second));
    for (const sequence of plan) {
      const side = sequence === first ? primary : secondary;
      const statement = `alter sequence ${sequence.name} start with ${sequence.last}`;
      await side.alter(statement, signal);
      const fact = "a restart of a sequence would have repeated the other database's keys";
      logger.warn({ table }, `${side.database.label}: ${fact}, so this was run: ${statement}`);
    }
  }
}

interface SequencePair {
  readonly table: string;
  readonly first: KeySequence;
  readonly second: KeySequence;
}

function refusal(tables: readonly string[], problem: string): CoxswainError {
  const subject = `${tables.length === 1 ? 'table' : 'tables'} ${tables.join(', ')}`;
  return new CoxswainError('ERR_SCHEMA', `syncTwoWay: ${subject} ${problem}`);
}

const COLLISION = 'could give two different rows the same key';
const UNKNOWN_SEQUENCE =
  'takes its key from a sequence that cannot be found, and so cannot be checked for collisions; ' +
  "give the column the default nextval('schema.name') in both databases";

function inBoth(first: string, second: string): string {
  return `run in the primary: ${first}; and in the secondary: ${second}`;
}

/** Tables may share a sequence, which must then start after the keys of all of them. */
function interleave(pairs: readonly SequencePair[]): string {
  const highestOf = (pair: SequencePair) => {
    const sharing = pairs.filter(
      ({ first, second }) => first.name === pair.first.name || second.name === pair.second.name,
    );
    return (
      maxOf([0n, ...sharing.flatMap(({ first, second }) => [first.highest, second.highest])]) ?? 0n
    );
  };
  const alter = ({ increment, isCyclic, max, min, name }: KeySequence, at: bigint) => {
    const isBounded = increment < 0n || min > at || max < 2n * at;
    const limits = `${isBounded ? ' no minvalue no maxvalue' : ''}${isCyclic ? ' no cycle' : ''}`;
    return `alter sequence ${name} increment by 2${limits} start with ${at} restart`;
  };
  const statements = (side: 'first' | 'second', offset: bigint) =>
    [...new Set(pairs.map((pair) => alter(pair[side], highestOf(pair) + offset)))].join('; ');
  return inBoth(statements('first', 1n), statements('second', 2n));
}

function explainRestart(first: KeySequence, second: KeySequence): string {
  const alter = ({ isCyclic, last, name }: KeySequence) =>
    `alter sequence ${name} start with ${last}${isCyclic ? ' no cycle' : ''}`;
  const cause = 'once a sequence cycles, or after truncate … restart identity';
  return `${COLLISION}, ${cause}; ${inBoth(alter(first), alter(second))}`;
}

function describeKey({ key }: PostgresSourceTable): string {
  return list(key, ({ fullType, name }) => `${name} ${fullType}`);
}
