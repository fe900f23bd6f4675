// Plans copies of the target's tables that have lost their rows, which no change brings back.
import { beginCopies, readProgress, writeProgress } from '../shared/copy-progress.ts';
import type { SinkSession } from './dialect.ts';
import type { Introspection } from './introspect.ts';
import type { Feed } from './registry.ts';
import type { StoredColumn } from './schema.ts';
import { isReplaced, type Marks } from './table-marks.ts';
import { type SinkWork, wait } from './work.ts';

export interface RefillFacts {
  /** The feeds of the last claim, with the marks that their tables had then. */
  readonly before: readonly Feed[];
  /** The marks that the tables have now. */
  readonly marks: Marks;
  readonly keepsRows: boolean;
  /** Whether empty tables are copied too: `createTables` may have made one that had no mark yet. */
  readonly fillsEmpty: boolean;
  readonly onReplaced: (table: string) => void;
}

/** Returns the new progress of the copies; undefined if no table needs one. */
export function* planRefills<Column extends StoredColumn>(
  session: SinkSession<Column>,
  { tables }: Introspection<Column>,
  progress: string | undefined,
  { before, fillsEmpty, keepsRows, marks, onReplaced }: RefillFacts,
): SinkWork<string | undefined> {
  const replaced: string[] = [];
  const empty: string[] = [];
  const known = new Map(before.map((feed) => [feed.table, feed.marks ?? []]));
  for (const table of tables) {
    if (isReplaced(table.stored.id, known, marks)) {
      onReplaced(table.sql);
      replaced.push(table.name);
    } else if (fillsEmpty && (yield* wait(session.rows.readLastKey(table))) === undefined) {
      empty.push(table.name);
    }
  }
  if (replaced.length + empty.length === 0) return undefined;
  const filling = beginCopies(readProgress(progress), empty, 'rows');
  return writeProgress(beginCopies(filling, replaced, keepsRows ? 'rows' : 'sweep'));
}
