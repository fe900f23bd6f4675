// The sequences of PostgreSQL: those that number the columns of a table, and those of no column.
import {
  type FreeSequence,
  type MovedSequences,
  maxOf,
  NO_PERMISSION,
  NO_SUCH_SEQUENCE,
  type Numbering,
  type SequenceObstacle,
  type SequenceValues,
} from '../shared/database-probe.ts';
import type { SqlConnection, SqlRows } from '../shared/sql-database.ts';
import { quoteName, SCHEMA } from '../shared/sql-text.ts';
import type { CatalogTable } from './catalog.ts';

/** The fields of a `Sequence`, for the row `s` of `pg_sequence`. */
const FIELDS = `s.seqrelid::regclass::text, s.seqincrement, s.seqmin, s.seqmax, s.seqcycle,
  case when has_sequence_privilege(s.seqrelid, 'select, usage')
    then coalesce(pg_sequence_last_value(s.seqrelid)::text, '') end,
  (select has_schema_privilege(relnamespace, 'usage') from pg_class where oid = s.seqrelid)
    and has_sequence_privilege(s.seqrelid, 'select'),
  has_sequence_privilege(s.seqrelid, 'update'), quote_ident(current_user)`;

/** The sequences of identity columns, and those that a default names, whoever owns them. */
const USED = `used as (
  select refobjid as relation, refobjsubid as attnum, objid as sequence from pg_depend
  where classid = 'pg_class'::regclass and deptype = 'i'
  union
  select a.adrelid, a.adnum, d.refobjid from pg_attrdef a join pg_depend d on d.objid = a.oid
  where d.classid = 'pg_attrdef'::regclass and d.refclassid = 'pg_class'::regclass)`;

const OF_TABLE = `with ${USED}
  select a.attname, ${FIELDS}
  from used u join pg_sequence s on s.seqrelid = u.sequence
    join pg_attribute a on a.attrelid = $1::oid and a.attnum = u.attnum
  where u.relation = $1::oid order by a.attnum`;

const NAMED = `pg_sequence s join pg_class c on c.oid = s.seqrelid
  join pg_namespace n on n.oid = c.relnamespace`;

const FREE = `with ${USED}
  select nullif(n.nspname, current_schema()), c.relname, ${FIELDS} from ${NAMED}
  where n.nspname !~ '^pg_' and n.nspname <> '${SCHEMA}'
    and c.oid not in (select sequence from used)
    and not exists (select from pg_depend where deptype = 'e' and (classid, objid)
      in (('pg_class'::regclass, c.oid), ('pg_namespace'::regclass, n.oid)))
  order by n.nspname, c.relname`;

const BY_NAME = `select ${FIELDS} from ${NAMED}
  where n.nspname = coalesce($1::text, current_schema()) and c.relname = $2::text`;

const WHOLE_NUMBER = /^(smallint|integer|bigint|numeric)$/;

interface Sequence {
  /** Quoted. */
  readonly sql: string;
  readonly increment: bigint;
  /** With this sign, larger means later. */
  readonly sign: bigint;
  /** The last number that it can give out. */
  readonly end: bigint;
  readonly isCyclic: boolean;
  /** Empty before its first use; undefined if the role has no right on it. */
  readonly shown: string | undefined;
  readonly canSelect: boolean;
  readonly canSet: boolean;
  readonly role: string;
}

function sequenceOf(row: SqlRows[number]): Sequence {
  const [sql = '', step = '1', min = '1', max = '1', isCyclic, , canSelect, canUpdate, role = ''] =
    row.map(String);
  const increment = BigInt(step);
  return {
    sql,
    increment,
    sign: increment < 0n ? -1n : 1n,
    end: BigInt(increment < 0n ? min : max),
    isCyclic: isCyclic === 't',
    shown: row[5] ?? undefined,
    canSelect: canSelect === 't',
    canSet: canSelect === 't' && canUpdate === 't',
    role,
  };
}

/** After `restart`, a sequence stands just before its next number. */
async function readLast(connection: SqlConnection, { sign, sql }: Sequence): Promise<bigint> {
  const [row] = (await connection.query(`select last_value, is_called from ${sql}`)).rows;
  return BigInt(row?.[0] ?? 0) - (row?.[1] === 't' ? 0n : sign);
}

async function readNumbering(connection: SqlConnection, sequence: Sequence): Promise<Numbering> {
  const { canSelect, increment, role, shown, sign, sql } = sequence;
  if (shown === undefined) {
    return { last: undefined, grant: `grant select on sequence ${sql} to ${role}` };
  }
  if (shown !== '' || !canSelect) return { last: maxOf([shown]) };
  return { last: (await readLast(connection, sequence)) + sign - increment };
}

/** Returns where the sequence stands afterwards, or the reason why it cannot be moved. */
async function advance(
  connection: SqlConnection,
  sequence: Sequence,
  used: readonly (bigint | undefined)[],
  isDryRun: boolean,
): Promise<bigint | SequenceObstacle> {
  const { canSet, end, isCyclic, role, sign, sql } = sequence;
  if (!canSet) {
    const statement = `grant select, update on sequence ${sql} to ${role}`;
    return { reason: NO_PERMISSION, statement };
  }
  const taken = await readLast(connection, sequence);
  const wanted = (maxOf([taken, ...used].map((each) => each && each * sign)) ?? 0n) * sign;
  if (wanted === taken) return taken;
  if (wanted * sign > end * sign) {
    const statement = `alter sequence ${sql} as bigint no minvalue no maxvalue`;
    return isCyclic ? taken : { reason: `${sql} ends before ${wanted}`, statement };
  }
  if (isDryRun) return wanted;
  await connection.query('select setval($1::regclass, $2::bigint)', [sql, `${wanted}`]);
  return wanted;
}

export async function readSequences(
  connection: SqlConnection,
  { oid }: CatalogTable,
): Promise<ReadonlyMap<string, Numbering>> {
  const found = new Map<string, Numbering>();
  for (const [column, ...fields] of (await connection.query(OF_TABLE, [oid])).rows) {
    found.set(String(column), await readNumbering(connection, sequenceOf(fields)));
  }
  return found;
}

export async function advanceSequences(
  connection: SqlConnection,
  { columns, oid, sql }: CatalogTable,
  used: SequenceValues,
  isDryRun: boolean,
): Promise<MovedSequences> {
  const values = new Map<string, bigint | SequenceObstacle>();
  for (const [column, ...fields] of (await connection.query(OF_TABLE, [oid])).rows) {
    const [name, sequence] = [String(column), sequenceOf(fields)];
    // A default such as 'INV-' || nextval(…) leaves only the source's sequence to go by.
    const isNumber = WHOLE_NUMBER.test(columns.find((each) => each.name === name)?.type ?? '');
    const extreme = `trunc(${sequence.sign > 0n ? 'max' : 'min'}(${quoteName(name)})::numeric)`;
    const inRows = isNumber ? (await connection.query(`select ${extreme} from ${sql}`)).rows : [];
    const taken = [used.get(name), maxOf(inRows.flat())];
    values.set(name, await advance(connection, sequence, taken, isDryRun));
  }
  return values;
}

export async function readFreeSequences(
  connection: SqlConnection,
): Promise<readonly FreeSequence[]> {
  const found: FreeSequence[] = [];
  for (const [schema, name, ...fields] of (await connection.query(FREE)).rows) {
    const numbering = await readNumbering(connection, sequenceOf(fields));
    found.push({ ...numbering, name: String(name), schema: schema ?? undefined });
  }
  return found;
}

export async function advanceFreeSequence(
  connection: SqlConnection,
  { last, name, schema }: FreeSequence,
  isDryRun: boolean,
): Promise<string | undefined> {
  const [row] = (await connection.query(BY_NAME, [schema ?? null, name])).rows;
  if (row === undefined) return NO_SUCH_SEQUENCE;
  const result = await advance(connection, sequenceOf(row), [last], isDryRun);
  return typeof result === 'bigint' ? undefined : `${result.reason}: ${result.statement}`;
}
