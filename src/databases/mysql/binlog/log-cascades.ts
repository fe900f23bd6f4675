// InnoDB does not log the rows that a foreign key deletes or changes. But a snapshot from before
// the change still has them under their parent, and the server compares with the right collation.
import type { SqlConnection } from '../../shared/sql-database.ts';
import { list } from '../../shared/sql-text.ts';
import { asText, fromText, quoteMysqlName } from '../mysql-catalog.ts';
import type { CascadingKey } from '../mysql-foreign-keys.ts';
import type { MysqlTable } from '../mysql-source-table.ts';

/** Lists of values as JSON, by table. */
export type LoggedKeys = Map<string, Set<string>>;

/** The replicated tables and their parents, by their names in the catalog. */
export interface TableGraph {
  readonly tables: ReadonlyMap<string, MysqlTable>;
  readonly links: readonly CascadingKey[];
}

const KEYS_PER_QUERY = 500;

/** Returns whether the key is new. */
export function addKey(keys: LoggedKeys, table: string, key: string): boolean {
  const own = keys.get(table) ?? new Set();
  keys.set(table, own);
  return own.size < own.add(key).size;
}

export function addKeys(keys: LoggedKeys, more: LoggedKeys): void {
  for (const [table, own] of more) for (const key of own) addKey(keys, table, key);
}

export async function beginSnapshot(connection: SqlConnection): Promise<void> {
  await connection.query('set transaction isolation level repeatable read');
  await connection.query('start transaction with consistent snapshot, read only');
}

/** Returns the rows below these, as the transaction of `connection` sees them. */
export async function readDescendants(
  connection: SqlConnection,
  { links, tables }: TableGraph,
  roots: LoggedKeys,
): Promise<LoggedKeys> {
  const found: LoggedKeys = new Map();
  for (let level = roots; level.size > 0;) {
    const next: LoggedKeys = new Map();
    for (const link of links) {
      const [parent, child] = [tables.get(link.parent.name), tables.get(link.child.name)];
      const keys = [...(level.get(link.parent.name) ?? [])];
      for (let at = 0; parent && child && at < keys.length; at += KEYS_PER_QUERY) {
        const part = `[${keys.slice(at, at + KEYS_PER_QUERY).join()}]`;
        for (const row of (await connection.query(childrenOf(parent, child, link), [part])).rows) {
          const key = JSON.stringify(row);
          if (addKey(found, child.name, key)) addKey(next, child.name, key);
        }
      }
    }
    level = next;
  }
  return found;
}

function childrenOf(parent: MysqlTable, child: MysqlTable, link: CascadingKey): string {
  const of = (table: string, name = '') => `${table}.${quoteMysqlName(name)}`;
  const { key } = parent;
  const paths = list(key, (_, at) => `c${at} longtext character set utf8mb4 path '$[${at}]'`);
  const isRoot = key.map((each, at) => `${of('p', each.name)} = ${fromText(each, `x.c${at}`)}`);
  const isChild = link.columns.map(
    (name, at) => `${of('c', name)} = ${of('p', link.parentColumns[at])}`,
  );
  return `select ${list(child.key, (each) => asText(each, of('c', each.name)))}
    from json_table(?, '$[*]' columns (${paths})) x
      straight_join ${parent.sql} p on ${isRoot.join(' and ')}
      straight_join ${child.sql} c on ${isChild.join(' and ')}`;
}

/** The tables that a cascade from these can reach. */
export function tablesBelow({ links }: TableGraph, tables: Iterable<string>): ReadonlySet<string> {
  const below = new Set<string>();
  const open = new Set(tables);
  for (const table of open) {
    for (const { child } of links.filter(({ parent }) => parent.name === table)) {
      below.add(child.name);
      open.add(child.name);
    }
  }
  return below;
}

/** The tables of these gaps and those below them, each with a reason. */
export function spreadGaps(
  graph: TableGraph,
  gaps: readonly { readonly table: string; readonly reason: string }[],
): Map<string, string> {
  const reasons = new Map(gaps.map(({ reason, table }) => [table, reason]));
  for (const [table, reason] of [...reasons]) {
    for (const child of tablesBelow(graph, [table])) {
      if (!reasons.has(child)) reasons.set(child, `for its parent ${table}, ${reason}`);
    }
  }
  return reasons;
}
