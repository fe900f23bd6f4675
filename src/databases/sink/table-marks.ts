// Recognises a table of the target that was replaced. In MariaDB, MySQL and SQLite, a table that a
// migration has rebuilt looks like one from an older dump, so both are copied again.
import { hasLostTrait } from '../shared/table-traits.ts';
import type { Feed } from './registry.ts';

/** The marks of the tables, by their `id`. */
export type Marks = ReadonlyMap<string, readonly string[]>;

/** 0.8.0 has also stored a hash of the definition, which says nothing about the rows. */
const DEFINITION = 'def:';

export function isReplaced(table: string, known: Marks, now: Marks): boolean {
  const before = known.get(table)?.filter((mark) => !mark.startsWith(DEFINITION));
  return hasLostTrait(before ?? [], now.get(table) ?? []);
}

/** Gives the feeds their present marks. A table that was replaced has to be finished again. */
export function renewFeeds(
  feeds: readonly Feed[],
  before: readonly Feed[],
  marks: Marks,
): readonly Feed[] {
  const known = new Map(before.map((feed) => [feed.table, feed.marks ?? []]));
  const finished = new Set(before.flatMap(({ isFinished, table }) => (isFinished ? table : [])));
  return feeds.map((feed) => {
    const { table } = feed;
    if (!marks.has(table)) return feed;
    const isFinished = finished.has(table) && !isReplaced(table, known, marks);
    return { ...feed, marks: marks.get(table), isFinished: isFinished || undefined };
  });
}
