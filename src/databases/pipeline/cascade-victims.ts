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

export interface CascadingSink {
  readonly cascades?: readonly Cascade[] | undefined;
  /** These take whole parents, and return the children of those whose unique value changes. */
  readonly updateCascades?: readonly Cascade[] | undefined;
}

type AnyChanges = { readonly changes: readonly Change[] } & PackedBatch;
type PutOrDelete = Exclude<Change, { readonly type: 'truncate' }>;

/** Keys of rows, by their table. */
type KeysByTable = Map<string, Row[]>;

const MAX_ROWS = 50_000;
const READ_AT_ONCE = 1000;

export async function findVictims(
  { cascades = [], updateCascades = [] }: CascadingSink,
  source: Pick<ChangeSource, 'readRows'>,
  batch: AnyChanges,
  signal: AbortSignal,
): Promise<CascadeVictims> {
  if (cascades.length + updateCascades.length === 0) return { puts: [], tables: [] };
  const deleted = changesOf(batch, 'delete');
  const truncated = batch.changes.flatMap(({ table, type }) => (type === 'truncate' ? table : []));
  const exposed = exposedTables(cascades, [...new Set(deleted.map(({ table }) => table))]);
  const written = changesOf(batch, 'put', [
    ...exposed,
    ...updateCascades.map(({ parent }) => parent),
  ]);
  const doomed = deleted.concat(written.filter(({ table }) => exposed.includes(table)));
  const reached = await readReached(cascades, doomed, signal);
  const unseen = reached === undefined ? deleted.map(({ table }) => table) : [];
  const tables = new Set(tablesBelow(cascades, [...truncated, ...unseen]));
  let victims = reached ?? [];
  for (const { child, parent, readChildren } of updateCascades) {
    const rows = written.flatMap((it) =>
      it.type === 'put' && it.table === parent ? [it.row] : [],
    );
    const keys = rows.length === 0 ? [] : await readChildren(rows, MAX_ROWS + 1, signal);
    if (keys.length > MAX_ROWS) tables.add(child);
    else victims = victims.concat(keys.map((key) => ({ table: child, key })));
  }
  const puts: Change[] = [];
  for (let at = 0; at < victims.length; at += READ_AT_ONCE) {
    const rows = await source.readRows(victims.slice(at, at + READ_AT_ONCE), signal);
    puts.push(...rows.filter(({ type }) => type === 'put'));
  }
  // All rows of a table that the source has truncated are on their way.
  return { puts, tables: [...tables].filter((table) => !truncated.includes(table)) };
}

/** Without `tables`, it returns the changes of all tables. */
function changesOf(
  { changes, packed = [] }: AnyChanges,
  type: PutOrDelete['type'],
  tables?: readonly string[],
): readonly PutOrDelete[] {
  const isWanted = (each: Pick<Change, 'table' | 'type'>) =>
    each.type === type && (tables?.includes(each.table) ?? true);
  return changes
    .filter(isWanted)
    .concat(packed.filter(isWanted).flatMap((each) => unpackChanges(each.names, each)))
    .flatMap((change) => (change.type === 'truncate' ? [] : [change]));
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
  for (let level = deleted; level.length > 0;) {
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
