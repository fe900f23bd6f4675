// Decides whether the sequences of a key in two databases can give out the same number.

import type { PostgresSourceTable } from '../postgres/source/source-table.ts';
import { tryQuery } from '../postgres/target/postgres-attempt.ts';
import type { SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, quoteName } from '../shared/sql-text.ts';
import { inTransaction } from '../shared/transaction.ts';

export interface KeySequence {
  readonly name: string;
  readonly last: bigint;
  /** The number that it gives out next. */
  readonly next: bigint;
  /** False if the role may not read it. `last` and `next` are then its start value. */
  readonly isRead: boolean;
  /** Where `truncate … restart identity` puts it. `restart with` does not change this. */
  readonly start: bigint;
  readonly increment: bigint;
  readonly min: bigint;
  readonly max: bigint;
  readonly isCyclic: boolean;
  /** Whether this role may alter it. */
  readonly isOwned: boolean;
  /** The largest value of the sequence or of the key. */
  readonly highest: bigint;
}

/** The default of the column or of its domain, and the sequence that the column owns. */
const DEFAULT = `
  select coalesce(pg_get_expr(d.adbin, d.adrelid), pg_get_expr(t.typdefaultbin, 0)),
    pg_get_serial_sequence($1, $2)
  from pg_attribute a join pg_type t on t.oid = a.atttypid
    left join pg_attrdef d on (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
  where a.attrelid = $1::text::regclass and a.attname = $2::text`;

/** A default that is the next value of a sequence, unchanged but for a cast. */
const NEXTVAL = /^\(*nextval\((.*)\)(?:\)::[a-z ]+(?:\([\d,]+\))?)*$/s;
/** Old schemas name the sequence as a text, which is looked up for each row. */
const CONSTANT = /^\(?'((?:[^']|'')*)'(?:::(?:text|character varying)\))?::regclass$/s;

const SEQUENCE = `
  select format('%s.%I', relnamespace::regnamespace, relname), seqstart, seqincrement, seqmin,
    seqmax, seqcycle, pg_has_role(relowner, 'usage')
  from pg_sequence join pg_class c on c.oid = seqrelid where seqrelid = to_regclass($1)`;

/**
 * Returns `unknown` if the default names no sequence that can be found. A key of several columns
 * may have one that tells the databases apart, so it is not checked.
 */
export async function readKeySequence(
  database: SqlDatabase,
  { catalog, key }: PostgresSourceTable,
  signal: AbortSignal,
): Promise<KeySequence | 'unknown' | undefined> {
  const [column] = key;
  if (column === undefined || key.length > 1 || !/int|numeric/.test(column.type)) return undefined;
  return inTransaction(database, BEGIN_READING, signal, async (connection) => {
    const [expression, owned] =
      (await connection.query(DEFAULT, [catalog.sql, column.name])).rows[0] ?? [];
    const argument = NEXTVAL.exec(expression ?? '')?.[1];
    const named = CONSTANT.exec(argument ?? '')?.[1]?.replaceAll("''", "'");
    const wanted = argument === undefined ? owned : named;
    const [found] = wanted ? (await connection.query(SEQUENCE, [wanted])).rows : [];
    if (found === undefined) return argument === undefined ? undefined : 'unknown';
    const [name = '', start = '1', increment = '1', min = '1', max = '1'] = found.map(String);
    // A role that may not read the sequence has to rely on its definition.
    const position = await tryQuery(connection, `select last_value, is_called from ${name}`);
    const [value, isCalled] = ('rows' in position ? position.rows[0] : undefined) ?? [];
    const last = value ?? start;
    const largest = `trunc(max(${quoteName(column.name)})::numeric)`;
    const text = `select greatest(${largest}, ${last}) from ${catalog.sql}`;
    const highest = (await connection.query(text)).rows[0]?.[0] ?? last;
    return {
      name,
      last: BigInt(last),
      next: BigInt(last) + (isCalled === 't' ? BigInt(increment) : 0n),
      isRead: value !== undefined,
      start: BigInt(start),
      increment: BigInt(increment),
      min: BigInt(min),
      max: BigInt(max),
      isCyclic: found[5] === 't',
      isOwned: found[6] === 't',
      highest: BigInt(highest),
    };
  });
}

/** Whether the sequences may meet as they continue from where they stand. */
export function mayCollideNow(one: KeySequence, other: KeySequence): boolean {
  return mayMeet({ ...one, start: one.last }, { ...other, start: other.last });
}

/**
 * Returns the fewest sequences whose start value must become their present value, so that both stay
 * apart after a restart. Returns undefined if that does not suffice, or if the role may not do it.
 */
export function planStarts(
  one: KeySequence,
  other: KeySequence,
): readonly KeySequence[] | undefined {
  return [[], [other], [one], [one, other]].find((plan) => {
    const after = (each: KeySequence) =>
      plan.includes(each) ? { ...each, start: each.last } : each;
    return plan.every(({ isOwned }) => isOwned) && !mayCollideLater(after(one), after(other));
  });
}

/** Whether they may meet after one of them, or both, have restarted or cycled. */
function mayCollideLater(one: KeySequence, other: KeySequence): boolean {
  const runsOf = (sequence: KeySequence) => {
    const { increment, isCyclic, last, max, min, start } = sequence;
    const starts = [last, start, ...(isCyclic ? [increment > 0n ? min : max] : [])];
    return starts.map((each) => ({ ...sequence, start: each }));
  };
  return runsOf(one).some((first) => runsOf(other).some((second) => mayMeet(first, second)));
}

/** Two runs from `start` stay apart if they have ranges of their own, or if they interleave. */
function mayMeet(one: KeySequence, other: KeySequence): boolean {
  const isBelow = (low: KeySequence, high: KeySequence) =>
    (low.increment > 0n ? low.max : low.start) < (high.increment > 0n ? high.start : high.min);
  if (isBelow(one, other) || isBelow(other, one)) return false;
  return (one.start - other.start) % commonDivisor(one.increment, other.increment) === 0n;
}

function commonDivisor(one: bigint, other: bigint): bigint {
  return other === 0n ? one : commonDivisor(other, one % other);
}
