// Reads the foreign keys of two-way tables, and the parents that rows have in one database.
import type { Row } from '../../contracts/index.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list, quoteName } from '../shared/sql-text.ts';
import type { RowState } from './row-version.ts';
import { keyClauses, readRowStates, type VersionedTable } from './version-table.ts';

export interface NamedVersionedTable extends VersionedTable {
  /** As the option `tables` has it. */
  readonly name: string;
}

export interface VersionedLink<Table> {
  readonly name: string;
  /** Quoted. */
  readonly childSql: string;
  readonly parentSql: string;
  /** Undefined for a table that is not replicated. */
  readonly child: Table | undefined;
  readonly parent: Table | undefined;
  readonly columns: readonly (readonly [child: string, parent: string, parentType: string])[];
}

export interface ParentRow {
  /** The values of its key, as JSON. */
  readonly key: string;
  readonly state: RowState;
}

/** The parents of a row, by the result of `referenceId`. */
export type Parents = ReadonlyMap<string, ParentRow>;

/** A key that is `not valid` may be broken already, and does not stop a restore. */
const REFERENCES = `
  select k.conname, k.conrelid::regclass, k.confrelid::regclass,
    array_position(tables, k.conrelid::regclass), array_position(tables, k.confrelid::regclass), (
      select json_agg(json_build_array(c.attname, p.attname, format_type(p.atttypid, p.atttypmod)))
      from unnest(k.conkey, k.confkey) as x(own, other)
        join pg_attribute c on c.attrelid = k.conrelid and c.attnum = x.own
        join pg_attribute p on p.attrelid = k.confrelid and p.attnum = x.other)
  from pg_constraint k, (select array(
    select to_regclass(name) from unnest($1::text[]) name) as tables) t
  where k.contype = 'f' and k.convalidated and k.conparentid = 0
    and array[k.conrelid, k.confrelid]::regclass[] && tables`;

/** Returns the foreign keys to and from these tables. */
export async function readReferences<Table extends VersionedTable>(
  connection: SqlConnection,
  tables: readonly Table[],
): Promise<readonly VersionedLink<Table>[]> {
  const { rows } = await connection.query(REFERENCES, [tables.map(({ sql }) => sql)]);
  return rows.map(([name, childSql, parentSql, child, parent, columns]) => ({
    name: String(name),
    childSql: String(childSql),
    parentSql: String(parentSql),
    child: tables[Number(child) - 1],
    parent: tables[Number(parent) - 1],
    columns: JSON.parse(String(columns)),
  }));
}

/** It is the same in both databases, whatever they call the constraint. */
export function referenceId({ columns, parent }: VersionedLink<NamedVersionedTable>): string {
  return JSON.stringify([parent?.name, columns.map(([own, other]) => [own, other]).sort()]);
}

/** Returns the replicated parent of each row that has one. */
export async function readParents(
  connection: SqlConnection,
  { child, columns, parent }: VersionedLink<VersionedTable>,
  rows: readonly Row[],
): Promise<ReadonlyMap<Row, ParentRow>> {
  const parents = new Map<Row, ParentRow>();
  if (child === undefined || parent === undefined || rows.length === 0) return parents;
  const { from, isRow, values } = keyClauses(child, rows);
  const isParent = list(
    columns,
    ([it, its]) => `p.${quoteName(its)} = t.${quoteName(it)}`,
    ' and ',
  );
  const text = `select x.n, found.* from ${from}, lateral (
    select ${list(parent.key, ({ name }) => `p.${quoteName(name)}::text`)}
    from ${child.sql} t join ${parent.sql} p on ${isParent} where ${isRow} offset 0) found`;
  const { rows: found } = await connection.query(text, values);
  const keys = found.map((each) =>
    Object.fromEntries(
      parent.key.map(({ name, source = name }, at) => [source, each[at + 1] ?? null]),
    ),
  );
  const states = await readRowStates(connection, parent, keys);
  for (const [at, [n, ...key]] of found.entries()) {
    const [row, state] = [rows[Number(n) - 1], states[at]];
    if (row && state) parents.set(row, { key: JSON.stringify(key), state });
  }
  return parents;
}
