// Finds the columns that belong together while a migration has run in only one of two databases.
//
// The columns that both tables have must still be replicated. If their changes waited for the
// second migration, a backfill there would win against all of them with its stale rows. Names do
// not show whether a column was renamed, or dropped while another one was added. But a rename keeps
// the number of a column, so each database stores which numbers belonged together last.
import type { CatalogTable } from '../postgres/catalog.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { VERSIONS } from './version-table.ts';

interface StoredPairs {
  /** The oids of both tables. A table that was created again has other numbers. */
  readonly oids: readonly [own: string, other: string];
  readonly numbers: readonly (readonly [own: number, other: number])[];
}

/** The other table's name for each column that both have. */
export type ColumnPairs = ReadonlyMap<string, string>;

/** Returns undefined if a rename cannot be ruled out. */
export async function readColumnPairs(
  connection: SqlConnection,
  own: CatalogTable,
  other: CatalogTable,
): Promise<ColumnPairs | undefined> {
  const common = own.columns.filter(({ name }) => other.columns.some((it) => it.name === name));
  const [hasOwn, hasOther] = [own, other].map(({ columns }) => columns.length > common.length);
  const stored = hasOwn || hasOther ? await readStored(connection, own) : undefined;
  const known = stored?.oids.join() === [own.oid, other.oid].join() ? stored.numbers : undefined;
  if (known === undefined && hasOwn && hasOther) return undefined;
  const pairs = new Map<string, string>();
  for (const [ownNumber, otherNumber] of known ?? []) {
    const one = own.columns.find(({ number }) => number === ownNumber);
    const partner = other.columns.find(({ number }) => number === otherNumber);
    if (one !== undefined && partner !== undefined) pairs.set(one.name, partner.name);
  }
  const taken = new Set([...pairs].flat());
  for (const { name } of common) if (!taken.has(name)) pairs.set(name, name);
  return pairs;
}

async function readStored(
  connection: SqlConnection,
  { sql }: CatalogTable,
): Promise<StoredPairs | undefined> {
  const installed = await connection.query(`select to_regclass('${VERSIONS}')`);
  if (installed.rows[0]?.[0] === null) return undefined;
  // The table of an earlier release lacks the column.
  const text = `select to_jsonb(v) ->> 'pairs' from ${VERSIONS} v where tab = $1 and key_hash = ''`;
  const json = (await connection.query(text, [sql])).rows[0]?.[0];
  return json ? JSON.parse(json) : undefined;
}

export async function storeColumnPairs(
  connection: SqlConnection,
  own: CatalogTable,
  other: CatalogTable,
  pairs: ColumnPairs,
): Promise<void> {
  const numbers = own.columns.flatMap(({ name, number }) => {
    const partner = other.columns.find((each) => each.name === pairs.get(name));
    return partner === undefined ? [] : [[number, partner.number] as const];
  });
  const stored: StoredPairs = { oids: [own.oid, other.oid], numbers };
  const text = `update ${VERSIONS} set pairs = $2::text::jsonb
    where tab = $1 and key_hash = '' and pairs is distinct from $2::text::jsonb`;
  await connection.query(text, [own.sql, JSON.stringify(stored)]);
}
