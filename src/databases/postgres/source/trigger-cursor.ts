// The cursor of a `PostgresTriggerSource`: a snapshot of the database's transactions.
//
// Transactions do not become visible in the order in which they wrote. A cursor that is a number or
// a time therefore skips a long-running transaction. A snapshot says exactly which transactions had
// been committed, so the next changes are those of all others.
import type { RejectedRow } from '../../../contracts/index.ts';
import type { TableTraits } from '../../shared/table-traits.ts';

export interface TriggerCursor {
  /** The database and its history. It differs in another database at the same address. */
  readonly history: string;
  /** It differs in a database from a dump or a template, however recent. 0.8.0 stored none. */
  readonly storage?: string | undefined;
  /** It changes when a standby becomes the primary, and after a restore. */
  readonly timeline: string;
  /** The row of this reader in the source. */
  readonly reader: string;
  /** How many cursors the source had stored when this one was made. */
  readonly released: number;
  /** For each table, since when its changes have been captured, and with which columns. */
  readonly captures: Readonly<Record<string, string>>;
  readonly traits?: TableTraits | undefined;
  readonly unreadable?: readonly RejectedRow[] | undefined;
  readonly snapshot: string;
  /** If the changes did not fit into one batch: where to resume before `until` is reached. */
  readonly page?: CursorPage;
}

export interface CursorPage {
  /** The snapshot that ends the changes that are being read. */
  readonly until: string;
  readonly xid: string;
  readonly id: string;
}

export function writeCursor(cursor: TriggerCursor): string {
  return JSON.stringify(cursor);
}

/** Returns undefined for the cursor of another kind of source. */
export function readCursor(text: string): TriggerCursor | undefined {
  const cursor: Partial<TriggerCursor> = JSON.parse(text);
  return cursor.reader === undefined || cursor.snapshot === undefined
    ? undefined
    : (cursor as TriggerCursor);
}
