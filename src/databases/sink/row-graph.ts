// Finds out which rows of a batch refer to which others. Values are compared as strings, so an edge
// may be missed. That costs another attempt, and never a wrong row.
import type { Row } from '../../contracts/index.ts';
import { orderTables, type Reference } from '../shared/order-tables.ts';
import type { TableLink } from './dialect.ts';
import type { StoredColumn, TargetColumn, TargetTable } from './schema.ts';

interface TableRow {
  readonly table: TargetTable;
  readonly row: Row;
}

type Links = readonly TableLink<StoredColumn>[];

function findReferences<T extends TableRow>(
  items: readonly T[],
  links: Links,
): readonly Reference<T>[] {
  return links.flatMap(({ child, foreignKey, parent }) => {
    const parentValue = reader(parent, foreignKey.parentColumns);
    const childValue = reader(child, foreignKey.columns);
    const parents = new Map(
      items.filter(({ table }) => table === parent).map((item) => [parentValue(item.row), item]),
    );
    parents.delete(undefined);
    return items.flatMap((item) => {
      const found = item.table === child ? parents.get(childValue(item.row)) : undefined;
      return found === undefined ? [] : [{ child: item, parent: found }];
    });
  });
}

/** The values of some columns as one string; undefined if one of them is null. */
function reader(table: TargetTable, names: readonly string[]): (row: Row) => string | undefined {
  const sources = names.map((name) => table.columns.find((each) => each.name === name)?.source);
  return (row) => {
    const values = sources.map((source) => (source === undefined ? null : (row[source] ?? null)));
    return values.includes(null) ? undefined : JSON.stringify(values);
  };
}

/** Sorts the rows of a table that refers to itself. */
export function parentsFirst(
  table: TargetTable,
  rows: readonly Row[],
  links: Links,
): readonly Row[] {
  const own = links.filter(({ child, parent }) => child === table && parent === table);
  if (own.length === 0) return rows;
  const items = rows.map((row) => ({ table, row }));
  return orderTables(items, findReferences(items, own)).map(({ row }) => row);
}

/** The connected components of the rows. A row that is connected to no other one is left out. */
export function connectedRows<T extends TableRow>(
  items: readonly T[],
  links: Links,
): readonly (readonly T[])[] {
  const neighbours = new Map<T, T[]>(items.map((item) => [item, []]));
  for (const { child, parent } of findReferences(items, links)) {
    neighbours.get(child)?.push(parent);
    neighbours.get(parent)?.push(child);
  }
  const groups: T[][] = [];
  for (const item of neighbours.keys()) {
    const group = new Set([item]);
    for (const member of group) {
      for (const neighbour of neighbours.get(member) ?? []) group.add(neighbour);
      neighbours.delete(member);
    }
    if (group.size > 1) groups.push([...group]);
  }
  return groups;
}

/** The columns by which the table refers to itself, also by way of others, that may be null. */
export function cyclicColumns<Column extends StoredColumn>(
  table: TargetTable<Column>,
  links: Links,
): readonly TargetColumn<Column>[] {
  const below = descendantsOf(table, links);
  const names = links
    .filter(({ child, parent }) => child === table && below.has(parent))
    .flatMap(({ foreignKey }) => foreignKey.columns);
  return table.columns.filter(
    ({ from, isNullable, name }) => isNullable && !from.isKey && names.includes(name),
  );
}

/** The table, and all tables that refer to it, directly or by way of others. */
function descendantsOf(table: TargetTable, links: Links): ReadonlySet<TargetTable> {
  const below = new Set<TargetTable>([table]);
  for (const each of below) {
    for (const { child, parent } of links) if (parent === each) below.add(child);
  }
  return below;
}

/**
 * The foreign keys by which two rows can wait for each other: those on a cycle of tables, and those
 * to a value outside the key, which the parent cannot change before its children do.
 */
export function mutualLinks(links: Links): Links {
  return links.filter(
    ({ child, foreignKey, parent }) =>
      descendantsOf(child, links).has(parent) ||
      foreignKey.parentColumns.some((name) => !parent.key.some((each) => each.name === name)),
  );
}
