// Finds the rows that a cascade in the target would delete although the source still has them.
//
// An order moves to another customer, and its former customer is deleted. In the target, that
// delete may come first, and then takes the order and its items with it. The order has changed, so
// it is written again. Its items have not changed, and nothing would bring them back. Writing rows
// before deleting others is no cure: the move may be in a later batch.
import type { Cascade, Change, ChangeSource, Row, RowKey } from '../../contracts/index.ts';
import { type PackedBatch, unpackChanges } from '../shared/packed-rows.ts';

export interface CascadeVictims {
  /** Rows to write after the deletes, in the same transaction. */
  readonly puts: readonly Change[];
  /** Tables that may lose too many rows to look at each. They have to be copied again. */
  readonly tables: readonly string[];
}

/** Keys of rows, by their table. */
type KeysByTable = Map<string, Row[]>;

const MAX_ROWS = 50_000;
const READ_AT_ONCE = 1000;

export async function findVictims(
  cascades: readonly Cascade[],
  source: Pick<ChangeSource, 'readRows'>,
  batch: { readonly changes: readonly Change[] } & PackedBatch,
  signal: AbortSignal,
): Promise<CascadeVictims> {
  const deleted = keysOf(batch, 'delete');
  const truncated = batch.changes.flatMap(({ table, type }) => (type === 'truncate' ? table : []));
  const exposed = exposedTables(cascades, [...new Set(deleted.map(({ table }) => table))]);
  const written = exposed.length === 0 ? [] : keysOf(batch, 'put');
  const doomed = deleted.concat(written.filter(({ table }) => exposed.includes(table)));
  const reached = await readReached(cascades, doomed, signal);
  const unseen = reached === undefined ? deleted.map(({ table }) => table) : [];
  const tables = tablesBelow(cascades, [...truncated, ...unseen]);
  const puts: Change[] = [];
  for (let at = 0; reached !== undefined && at < reached.length; at += READ_AT_ONCE) {
    const rows = await source.readRows(reached.slice(at, at + READ_AT_ONCE), signal);
    puts.push(...rows.filter(({ type }) => type === 'put'));
  }
  // All rows of a table that the source has truncated are on their way.
  return { puts, tables: tables.filter((table) => !truncated.includes(table)) };
}

function keysOf(
  { changes, packed = [] }: { readonly changes: readonly Change[] } & PackedBatch,
  type: 'put' | 'delete',
): readonly RowKey[] {
  const own = packed.filter((each) => each.type === type);
  return changes
    .concat(own.flatMap((each) => unpackChanges(each.names, each)))
    .flatMap((change) => (change.type !== 'truncate' && change.type === type ? [change] : []));
}

/**
 * The tables whose rows may come to refer to a parent just before that parent is deleted: its
 * unique value has passed to another row in the source.
 */
function exposedTables(
  cascades: readonly Cascade[],
  deleted: readonly string[],
): readonly string[] {
  const parents = [...deleted, ...tablesBelow(cascades, deleted)];
  return cascades.flatMap(({ child, isByValue, parent }) =>
    isByValue && parents.includes(parent) ? child : [],
  );
}

/**
 * Returns the rows that the deletes cascade to, level by level; undefined if there are too many.
 */
async function readReached(
  cascades: readonly Cascade[],
  deleted: readonly RowKey[],
  signal: AbortSignal,
): Promise<readonly RowKey[] | undefined> {
  const seen = new Set(deleted.map(idOf));
  const reached: RowKey[] = [];
  for (let level = deleted; level.length > 0; ) {
    const keys = byTable(level);
    const before = reached.length;
    for (const cascade of cascades) {
      const parents = keys.get(cascade.parent);
      if (parents === undefined) continue;
      const children = await cascade.readChildren(parents, MAX_ROWS + 1, signal);
      for (const key of children) {
        const row = { table: cascade.child, key };
        const id = idOf(row);
        if (!seen.has(id)) reached.push(row);
        seen.add(id);
      }
      if (Math.max(children.length, reached.length) > MAX_ROWS) return undefined;
    }
    level = reached.slice(before);
  }
  return reached;
}

function idOf({ key, table }: RowKey): string {
  return JSON.stringify([table, key]);
}

function byTable(rows: readonly RowKey[]): KeysByTable {
  const keys: KeysByTable = new Map();
  for (const { key, table } of rows) {
    const own = keys.get(table) ?? [];
    own.push(key);
    keys.set(table, own);
  }
  return keys;
}

/** The tables that a delete in one of these can reach. */
function tablesBelow(cascades: readonly Cascade[], tables: readonly string[]): readonly string[] {
  const below = new Set<string>();
  const open = new Set(tables);
  for (const table of open) {
    for (const { child } of cascades.filter(({ parent }) => parent === table)) {
      below.add(child);
      open.add(child);
    }
  }
  return [...below];
}
