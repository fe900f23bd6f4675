// Sorts tables, or rows, by their foreign keys.

export interface Reference<T> {
  readonly child: T;
  readonly parent: T;
}

/** Parents come before their children. Items that refer to each other keep their order. */
export function orderTables<T>(
  items: readonly T[],
  references: readonly Reference<T>[],
): readonly T[] {
  const parents = new Map<T, T[]>(items.map((item) => [item, []]));
  for (const { child, parent } of references) parents.get(child)?.push(parent);
  for (const each of parents.values()) each.reverse();
  const ordered: T[] = [];
  const seen = new Set<T>();
  // A chain of rows can be deeper than the call stack.
  const path: T[] = [];
  const enter = (item: T) => {
    if (!seen.has(item)) path.push(item);
    seen.add(item);
  };
  for (const item of items) {
    enter(item);
    for (let last = path.at(-1); last !== undefined; last = path.at(-1)) {
      const parent = parents.get(last)?.pop();
      if (parent === undefined) ordered.push(...path.splice(-1));
      else enter(parent);
    }
  }
  return ordered;
}
