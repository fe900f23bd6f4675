// Sorts tables by their foreign keys.

/** `oid` of a table, and of one that it references. */
export type Reference = readonly [child: string, parent: string];

/** Parents come before their children. Tables that reference each other keep their order. */
export function orderTables<Table extends { readonly oid: string }>(
  tables: readonly Table[],
  references: readonly Reference[],
): readonly Table[] {
  const ordered: Table[] = [];
  const seen = new Set<Table>();
  const visit = (table: Table) => {
    if (seen.has(table)) return;
    seen.add(table);
    for (const [child, parent] of references) {
      const found = tables.find(({ oid }) => child === table.oid && oid === parent);
      if (found !== undefined) visit(found);
    }
    ordered.push(table);
  };
  for (const table of tables) visit(table);
  return ordered;
}
