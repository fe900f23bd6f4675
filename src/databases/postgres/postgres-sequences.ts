// The sequences from which the columns of a PostgreSQL table take their numbers.
import { CoxswainError } from '../../errors.ts';
import { maxOf, type SequenceValues } from '../shared/database-probe.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { quoteName } from '../shared/sql-text.ts';
import type { CatalogTable } from './catalog.ts';

/** Those of identity columns, and those that a default names, whoever owns them. */
const SEQUENCES = `
  with used as (
    select refobjsubid as attnum, objid as sequence from pg_depend
    where classid = 'pg_class'::regclass and refobjid = $1::oid and deptype = 'i'
    union
    select a.adnum, d.refobjid from pg_attrdef a join pg_depend d on d.objid = a.oid
    where a.adrelid = $1::oid and d.classid = 'pg_attrdef'::regclass
      and d.refclassid = 'pg_class'::regclass)
  select a.attname, s.seqrelid::regclass::text, s.seqincrement < 0, s.seqmin, s.seqmax, s.seqcycle,
    case when has_sequence_privilege(s.seqrelid, 'select, usage')
      then pg_sequence_last_value(s.seqrelid) end,
    has_sequence_privilege(s.seqrelid, 'select') and has_sequence_privilege(s.seqrelid, 'update')
  from used u join pg_sequence s on s.seqrelid = u.sequence
    join pg_attribute a on a.attrelid = $1::oid and a.attnum = u.attnum
  order by a.attnum`;

const WHOLE_NUMBER = /^(smallint|integer|bigint|numeric)$/;

/** Leaves out a sequence that this role may not read. */
export async function readSequences(
  connection: SqlConnection,
  { oid }: CatalogTable,
): Promise<SequenceValues> {
  const { rows } = await connection.query(SEQUENCES, [oid]);
  return new Map(
    rows.flatMap(([column, , , , , , last]) => (last ? [[String(column), BigInt(last)]] : [])),
  );
}

export async function advanceSequences(
  connection: SqlConnection,
  database: string,
  { columns, oid, sql }: CatalogTable,
  used: SequenceValues,
): Promise<SequenceValues> {
  const values = new Map<string, bigint>();
  for (const row of (await connection.query(SEQUENCES, [oid])).rows) {
    const [name = '', sequence = '', isFalling, min, max, isCyclic, , canSet] = row.map(String);
    if (canSet !== 't') {
      const statement = `grant select, update on sequence ${sequence} to current_user`;
      const message = `${database}: this role cannot set the sequence of ${sql}: ${statement}`;
      throw new CoxswainError('ERR_SCHEMA', message);
    }
    // With this sign, larger means later.
    const sign = isFalling === 't' ? -1n : 1n;
    // A default such as 'INV-' || nextval(…) leaves only the source's sequence to go by.
    const isNumber = WHOLE_NUMBER.test(columns.find((each) => each.name === name)?.type ?? '');
    const extreme = `trunc(${sign > 0n ? 'max' : 'min'}(${quoteName(name)})::numeric)`;
    const text = `select last_value, is_called,
      ${isNumber ? `(select ${extreme} from ${sql})` : 'null'} from ${sequence}`;
    const [present, isCalled, inRows] = (await connection.query(text)).rows[0] ?? [];
    const signed = (value: bigint | undefined) => (value === undefined ? value : value * sign);
    const wanted = maxOf([signed(used.get(name)), signed(maxOf([inRows]))]);
    const taken = BigInt(present ?? 0) * sign - (isCalled === 't' ? 0n : 1n);
    const end = BigInt(sign > 0n ? `${max}` : `${min}`) * sign;
    if (wanted !== undefined && wanted > end && isCyclic !== 't') {
      const statement = `alter sequence ${sequence} as bigint no minvalue no maxvalue`;
      const message = `${database}: ${sequence} ends before ${wanted * sign}: ${statement}`;
      throw new CoxswainError('ERR_SCHEMA', message);
    }
    const isBehind = wanted !== undefined && wanted > taken && wanted <= end;
    if (isBehind) {
      await connection.query('select setval($1::regclass, $2::bigint)', [
        sequence,
        `${wanted * sign}`,
      ]);
    }
    values.set(name, (isBehind ? wanted : taken) * sign);
  }
  return values;
}
