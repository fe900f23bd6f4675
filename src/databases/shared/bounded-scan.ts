// Decides where a scan of a table ends. A scan that waits for an empty page never ends while rows
// are appended: each page finds the rows that arrived during the last one. So it ends at a
// high-water mark, the last key that the table had when the scan began. A row after that key was
// written since, and the stream carries it as a change.
import type { Change, PageQuery, Row } from '../../contracts/index.ts';

/** Where the next page begins, and where the scan ends if that is known. */
export interface ScanPosition {
  readonly after?: Row | undefined;
  readonly until?: Row | undefined;
}

/** A source or a sink. */
export interface ScannedSide {
  readLastKey?(table: string, signal: AbortSignal): Promise<Row | undefined>;
}

export interface ScanStep {
  readonly side: ScannedSide;
  readonly query: PageQuery;
  /** The number of rows in the page that `query` has returned, and the last of their keys. */
  readonly count: number;
  readonly last: Row | undefined;
  /** Reads another page from the same side. */
  read(query: PageQuery): Promise<readonly unknown[]>;
}

/** Returns the position after a page; undefined if the scan is complete. */
export async function nextPosition(
  { count, last, query, read, side }: ScanStep,
  signal: AbortSignal,
): Promise<ScanPosition | undefined> {
  if (last === undefined) return undefined;
  if (side.readLastKey === undefined) {
    // A short page may be the last one. Looking at once leaves no time for new rows to arrive.
    const isShort = count < query.limit;
    const isEnd = isShort && (await read({ ...query, after: last, limit: 1 })).length === 0;
    return isEnd ? undefined : { after: last };
  }
  const until = query.until ?? (await side.readLastKey(query.table, signal));
  if (until === undefined) return undefined;
  const isEnd = Object.keys(until).every((column) => until[column] === last[column]);
  return isEnd ? undefined : { after: last, until };
}

export function lastKeyOf(changes: readonly Change[]): Row | undefined {
  const change = changes.at(-1);
  return change === undefined || change.type === 'truncate' ? undefined : change.key;
}
