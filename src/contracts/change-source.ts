// A source says which rows of some tables have changed, and reads them as they are now.
//
// A changed row is always sent with its present values, never with those of the moment of the
// change. So a batch may come late or twice, and no row ever goes back in time.

/** The database's own text for a value, so that every type survives. `null` is SQL's NULL. */
export type ColumnValue = string | null;

/** The values of a row, or of its key, by column name. */
export type Row = Readonly<Record<string, ColumnValue>>;

/** Identifies a row by its table and its primary key. */
export interface RowKey {
  /** The table, by the name that the host gave to it. */
  readonly table: string;
  /** The columns of the primary key. */
  readonly key: Row;
}

/** The current state of a changed row, or the truncation of a table. */
export type Change =
  | (RowKey & { readonly type: 'put'; readonly row: Row })
  | (RowKey & { readonly type: 'delete' })
  /** All rows of the table are deleted. It comes before the puts of the same table. */
  | { readonly type: 'truncate'; readonly table: string };

/** A replicated column, as the source describes it. */
export interface ColumnShape {
  readonly name: string;
  /** The SQL type, as a `create table` statement needs it. */
  readonly type: string;
  readonly isNullable: boolean;
}

/** A replicated table, as the source describes it. */
export interface TableShape {
  /** The name that the host gave to it. */
  readonly name: string;
  /** Its full name in the source, for messages and to recognise a table that is its own target. */
  readonly fullName: string;
  readonly columns: readonly ColumnShape[];
  /** The names of the columns of the primary key, in their order. */
  readonly key: readonly string[];
}

/** The result of `ChangeSource.describe`: the database and its tables. */
export interface SourceDescription {
  /** The same for every connection to this database, and different for any other database. */
  readonly database: string;
  readonly tables: readonly TableShape[];
  /** With `isPartial`: the tables that cannot be followed now. They are left out of `tables`. */
  readonly suspended?: readonly SuspendedTable[] | undefined;
  /** Reasons to refuse the stream, each with its remedy. */
  readonly objections?: readonly string[] | undefined;
  /** The stream is refused unless its options accept all of these. */
  readonly blindSpots?: readonly BlindSpot[] | undefined;
}

/** Changes to a table that its source can miss. */
export interface BlindSpot {
  readonly table: string;
  /** What is missed. It may end with a colon and the SQL statement that removes the blind spot. */
  readonly reason: string;
  /** The option that limits the damage, and so accepts it. Default `copyEveryMs`. */
  readonly acceptedBy?: 'sweepMs' | 'overlapMs' | 'copyEveryMs' | undefined;
}

/** A table that waits until it is corrected, while the other tables are replicated. */
export interface SuspendedTable {
  readonly table: string;
  /** The fault, and its remedy. */
  readonly reason: string;
}

/** Options for `ChangeSource.describe` and `ChangeSource.open`. */
export interface DescribeOptions {
  /**
   * Allows the source to list a table as `suspended`, instead of rejecting. It then skips the
   * changes to that table. The table is copied again when a later description has it.
   */
  readonly isPartial?: boolean | undefined;
}

/** The result of `ChangeSource.open`. */
export interface OpenedSource {
  /** A cursor is opaque to all but its source. */
  readonly cursor: string;
  /** Tables that must be copied, because changes before this cursor may be missing. */
  readonly incomplete: readonly string[];
  /** With `isPartial`: tables that were described, but whose changes cannot be captured. */
  readonly uncaptured?: readonly SuspendedTable[] | undefined;
}

/** A batch of changes from a source, and the cursor after it. */
export interface ChangedRows {
  readonly changes: readonly Change[];
  /** A sink that has applied `changes` has everything up to this cursor. */
  readonly to: string;
  /** Whether `changes` has everything that had been committed when `read` was called. */
  readonly isComplete: boolean;
  /** How long ago the first of these changes was made, in ms, by the clock of the source. */
  readonly ageMs: number;
  /** Tables that must be copied, because `changes` may lack some of their changes. */
  readonly incomplete?: readonly string[] | undefined;
}

/** Selects a page of a table, by keyset pagination. */
export interface PageQuery {
  readonly table: string;
  /** The page starts after this key. */
  readonly after: Row | undefined;
  /** The page has no key after this one, which `readLastKey` has returned. */
  readonly until?: Row | undefined;
  readonly limit: number;
}

/** A row that was not written. Later changes of the same row are tried again. */
export interface RejectedRow extends RowKey {
  /** Why the row was refused: the SQLSTATE of a database, or the code of an error. */
  readonly code: string;
  readonly message: string;
  /** When it was refused first, in ms since 1970. */
  readonly sinceMs: number;
}

/** A source of changed rows. Implement it to pass your own `from` to `syncTables`. */
export interface ChangeSource {
  /** How much room the changes take that some reader still needs, in bytes, if it is known. */
  readonly retainedBytes?: number | undefined;
  /**
   * Whether `read` and `readPage` may be called before the sink has stored what the last call
   * returned. Then one batch is read while another one is written, and `readRows` may be called
   * meanwhile. Default false.
   */
  readonly readsAhead?: boolean;
  /** The rows that the source itself cannot read. The target keeps its versions of them. */
  readonly refused?: readonly RejectedRow[];

  /** Rejects with ERR_SCHEMA if a table cannot be followed. */
  describe(signal: AbortSignal, options?: DescribeOptions): Promise<SourceDescription>;

  /**
   * The `fullName` that a suspended table most likely had. The default name of a stream is made
   * from these, so without this method only a stream with a `name` starts while one is suspended.
   */
  guessFullName?(table: string, signal: AbortSignal): Promise<string>;

  /**
   * Whether a call has failed only because a table is locked, and has changed nothing. The stream
   * then stays open, continues with the other tables, and repeats the call later.
   */
  isLockTimeout?(error: unknown): boolean;

  /**
   * Rejects if the tables are no longer as `describe` said, or if changes may have been missed, so
   * that the stream is opened again. It is called before `caughtUp` resolves, and must be cheap.
   */
  checkLayout?(signal: AbortSignal): Promise<void>;

  /**
   * Continues after `cursor`, or starts now. It must reject with ERR_COMPACTED if changes after
   * `cursor` have been lost, which stops the stream unless `onLost` is `resync`. A source that
   * has not gone back may instead start now, and list all tables as `incomplete`. `stream` is the
   * name under which people find this reader.
   */
  open(
    cursor: string | undefined,
    stream: string,
    signal: AbortSignal,
    options?: DescribeOptions,
  ): Promise<OpenedSource>;

  /**
   * The next changed rows, as many as fit into a few megabytes; none if nothing has changed. It
   * must not skip a transaction that was open for long, and must not wait for changes. It is only
   * called again once the sink has stored what the last call returned, unless `readsAhead` is true.
   */
  read(signal: AbortSignal): Promise<ChangedRows>;

  /**
   * Calls `wake` when there may be something to read, to save the wait for the next poll. Polling
   * continues, so a call may be missed. Resolves once `signal` is aborted.
   */
  watch?(wake: () => void, signal: AbortSignal): Promise<void>;

  /** A page of present rows, in the order of their keys. An empty page is the end of the table. */
  readPage(query: PageQuery, signal: AbortSignal): Promise<readonly Change[]>;

  /**
   * The key that `readPage` would return last, or a later one; undefined if the table is empty. A
   * scan ends there, so that it does not chase new rows. Without this method, a scan continues
   * until it has overtaken the writers.
   */
  readLastKey?(table: string, signal: AbortSignal): Promise<Row | undefined>;

  /** The present rows with these keys. A row that does not exist becomes a `delete`. */
  readRows(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]>;

  /** A `delete` for each of these keys that the source does not have. */
  findMissing(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]>;

  /**
   * Acknowledges that the sink has stored everything up to `cursor` durably, so older changes can
   * be removed. It is called periodically. It must reject if the tables are no longer as `describe`
   * said. Returns a cursor for the same position, which the sink stores: if the source is restored
   * to an older state, it does not remember this call, and so recognises that it has lost changes.
   */
  release(cursor: string, signal: AbortSignal): Promise<string>;

  /** Ends the connections that `open` has kept. It is called when the stream ends or pauses. */
  close?(): void;

  /** Removes what was created for a stream that will never resume from `cursor`. */
  forget(cursor: string | undefined, signal: AbortSignal): Promise<void>;

  /** Returns the statements that prepare the source, for users who run them in migrations. */
  ddl?(signal: AbortSignal): Promise<string>;
}
