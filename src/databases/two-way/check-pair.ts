// Refuses two databases whose tables would lose rows if both were written.
import { CoxswainError } from '../../errors.ts';
import { tryQuery } from '../postgres/postgres-attempt.ts';
import { READ_IDENTITY } from '../postgres/postgres-schema.ts';
import { findReplicaRight } from '../postgres/postgres-target.ts';
import type { PostgresSourceTable } from '../postgres/source-table.ts';
import type { SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, list, quoteName } from '../shared/sql-text.ts';
import { inTransaction } from '../shared/transaction.ts';

export interface PairSide {
  readonly database: SqlDatabase;
  readonly tables: readonly PostgresSourceTable[];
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
  signal: AbortSignal,
): Promise<void> {
  for (const one of primary.tables) {
    const other = secondary.tables.find(({ shape }) => shape.name === one.shape.name);
    if (other === undefined) continue;
    const refuse = (problem: string) =>
      new CoxswainError('ERR_SCHEMA', `syncTwoWay: table ${one.shape.name} ${problem}`);
    if (describeKey(one) !== describeKey(other)) {
      const keys = `(${describeKey(one)}) in the primary, and (${describeKey(other)})`;
      throw refuse(`has the key ${keys} in the secondary; give it the same key in both`);
    }
    const first = await readSequence(primary.database, one, signal);
    const second = first && (await readSequence(secondary.database, other, signal));
    if (first === undefined || second === undefined || !mayCollide(first, second)) continue;
    const { highest } = first.highest > second.highest ? first : second;
    const alter = ({ name }: KeySequence, at: bigint) =>
      `alter sequence ${name} increment by 2 start with ${at} restart`;
    const problem = 'could give two different rows the same key, and one of them would be lost';
    const remedy = `run in the primary: ${alter(first, highest + 1n)}; and in the secondary:`;
    throw refuse(`${problem}; ${remedy} ${alter(second, highest + 2n)}`);
  }
}

function describeKey({ key }: PostgresSourceTable): string {
  return list(key, ({ fullType, name }) => `${name} ${fullType}`);
}

interface KeySequence {
  readonly name: string;
  readonly last: bigint;
  readonly increment: bigint;
  /** The last value that it can reach. */
  readonly end: bigint;
  /** The largest value of the sequence or of the key. */
  readonly highest: bigint;
}

/** A sequence that the column does not own counts if the default is its next value, unchanged. */
const SEQUENCE = `
  select name, seqstart, seqincrement, case when seqincrement > 0 then seqmax else seqmin end
  from coalesce((
    select format('%s.%I', s.relnamespace::regnamespace, s.relname)
    from pg_attribute a join pg_attrdef d on (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
      join pg_depend p on (p.classid, p.objid) = ('pg_attrdef'::regclass, d.oid)
      join pg_class s on s.oid = p.refobjid and s.relkind = 'S'
    where a.attrelid = $1::text::regclass and a.attname = $2::text
      and pg_get_expr(d.adbin, d.adrelid) = format('nextval(%L::regclass)', s.oid::regclass)
  ), pg_get_serial_sequence($1, $2)) name join pg_sequence on seqrelid = name::regclass`;

/** A key of several columns may have one that tells the databases apart, so it is not checked. */
async function readSequence(
  database: SqlDatabase,
  { catalog, key }: PostgresSourceTable,
  signal: AbortSignal,
): Promise<KeySequence | undefined> {
  const [column] = key;
  if (column === undefined || key.length > 1 || !/int|numeric/.test(column.type)) return undefined;
  return inTransaction(database, BEGIN_READING, signal, async (connection) => {
    const [found] = (await connection.query(SEQUENCE, [catalog.sql, column.name])).rows;
    if (found === undefined) return undefined;
    const [name = '', start = '1', increment = '1', end = '0'] = found.map(String);
    // A role that may not read the sequence has to rely on its definition.
    const position = await tryQuery(connection, `select last_value from ${name}`);
    const last = ('rows' in position ? position.rows[0]?.[0] : undefined) ?? start;
    const largest = `trunc(max(${quoteName(column.name)})::numeric)`;
    const text = `select greatest(${largest}, ${last}) from ${catalog.sql}`;
    const highest = (await connection.query(text)).rows[0]?.[0] ?? last;
    return {
      name,
      last: BigInt(last),
      increment: BigInt(increment),
      end: BigInt(end),
      highest: BigInt(highest),
    };
  });
}

/** Sequences stay apart if they have ranges of their own, or if their values interleave. */
function mayCollide(one: KeySequence, other: KeySequence): boolean {
  const isBelow = (low: KeySequence, high: KeySequence) =>
    [low.last, low.end].every((value) => value < high.last && value < high.end);
  if (isBelow(one, other) || isBelow(other, one)) return false;
  return (one.last - other.last) % commonDivisor(one.increment, other.increment) === 0n;
}

function commonDivisor(one: bigint, other: bigint): bigint {
  return other === 0n ? one : commonDivisor(other, one % other);
}
