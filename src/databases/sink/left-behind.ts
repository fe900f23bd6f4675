// Finds the tables that refer to a replicated table, but that no stream brings to the target.
import { addressOf, type Registry } from './registry.ts';
import type { SourceCatalog } from './schema.ts';

/** Both are named as in the option `tables`, as far as their ids tell. */
export interface LeftTable {
  readonly child: string;
  readonly parent: string;
}

const SCHEMA = /^"(?:[^"]|"")*"\./;

/** `catalog` has the tables of the stream, and `registry` is that of the target. */
export function findLeftBehind(
  { dialect, identity, tables }: SourceCatalog,
  { cutOvers, entries }: Registry,
): readonly LeftTable[] {
  const feeds = [...entries, ...cutOvers.values()].flatMap((each) => each.feeds);
  const isTaken = (id: string) =>
    [...tables.values()].some((table) => table.id === id) ||
    feeds.some(({ source }) => source === addressOf(identity, id));
  const found = new Map<string, LeftTable>();
  for (const [parent, { foreignKeys, id }] of tables) {
    for (const { child } of foreignKeys.filter((key) => !isTaken(key.child))) {
      const isBeside = !parent.includes('.') && SCHEMA.exec(child)?.[0] === SCHEMA.exec(id)?.[0];
      const name = (isBeside ? child.replace(SCHEMA, '') : child).replaceAll('"', '');
      found.set(child, { child: dialect === 'postgres' ? name : child, parent });
    }
  }
  return [...found.values()];
}
