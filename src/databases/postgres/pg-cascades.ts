// The foreign keys with `on delete cascade` between the tables of a target in PostgreSQL.
import type { Cascade } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isAboutValue } from '../shared/database-error.ts';
import { keyRow } from '../shared/rejected-rows.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, list, quoteName, unnest } from '../shared/sql-text.ts';
import { inTransaction } from '../shared/transaction.ts';
import type { TargetTable } from './target-table.ts';

/** The tables of each foreign key, and the condition that joins a child `c` to its parent `t`. */
const CASCADES = `
  select f.conrelid, f.confrelid,
    string_agg(format('c.%I = t.%I', own.attname, other.attname), ' and ')
  from pg_constraint f, unnest(f.conkey, f.confkey) as k(own, other),
    pg_attribute own, pg_attribute other
  where f.contype = 'f' and f.confdeltype = 'c'
    and f.conrelid = any ($1::oid[]) and f.confrelid = any ($1::oid[])
    and own.attrelid = f.conrelid and own.attnum = k.own
    and other.attrelid = f.confrelid and other.attnum = k.other
  group by f.oid, f.conrelid, f.confrelid`;

/** The columns of a foreign key often have no index. */
const BEGIN = `${BEGIN_READING}; set local enable_seqscan = on; set local enable_hashjoin = on`;

export async function readCascades(
  database: SqlDatabase,
  connection: SqlConnection,
  tables: readonly TargetTable[],
): Promise<readonly Cascade[]> {
  const { rows } = await connection.query(CASCADES, [tables.map(({ oid }) => oid)]);
  return rows.flatMap((row) => {
    const [child, parent] = row.slice(0, 2).map((oid) => tables.find((each) => each.oid === oid));
    return child && parent ? [cascadeOf(database, child, parent, String(row[2]))] : [];
  });
}

function cascadeOf(
  database: SqlDatabase,
  child: TargetTable,
  parent: TargetTable,
  isChild: string,
): Cascade {
  const isParent = list(
    parent.key,
    ({ name, type }, at) => `t.${quoteName(name)} = x.c${at}::${type}`,
    ' and ',
  );
  const text = `select ${list(child.key, ({ name }) => `c.${quoteName(name)}::text`)}
    from ${unnest(parent.key.length)} join ${parent.sql} t on ${isParent}
      join ${child.sql} c on ${isChild}`;
  const readChildren: Cascade['readChildren'] = async (keys, limit, signal) => {
    const values = parent.key.map(({ source }) => keys.map((key) => key[source] ?? null));
    try {
      const { rows } = await inTransaction(database, BEGIN, signal, (connection) =>
        connection.query(`${text} limit ${limit}`, values),
      );
      return rows.map((row) => keyRow(child, row));
    } catch (error) {
      if (!(error instanceof CoxswainError && isAboutValue(error.cause))) throw error;
      // No row has a key that the type of its column refuses.
      if (keys.length === 1) return [];
      const half = keys.length >> 1;
      const first = await readChildren(keys.slice(0, half), limit, signal);
      return first.concat(await readChildren(keys.slice(half), limit - first.length, signal));
    }
  };
  return { parent: parent.name, child: child.name, readChildren };
}
