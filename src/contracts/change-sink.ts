// A sink applies changed rows, and stores the source's cursor with them. Both happen in one
// transaction, so a batch that is sent twice takes effect once.
import type {
  Change,
  PageQuery,
  RejectedRow,
  Row,
  RowKey,
  SourceDescription,
} from './change-source.ts';

/** The stored state of a stream, as `ChangeSink.open` returns it. */
export interface StreamPosition {
  /** The token that `apply` is going to use. */
  readonly fencingToken: number;
  /** Undefined for a new stream. */
  readonly cursor: string | undefined;
  /** `Batch.progress` of the last batch. */
  readonly progress: string | undefined;
  /** The number of rows that the sink has rejected and not written since. */
  readonly rejected: number;
}

/** The changes that a sink applies in one transaction, with the cursors before and after them. */
export interface Batch {
  /** The cursor that the sink must have. */
  readonly from: string | undefined;
  readonly to: string;
  /** How far the copies of whole tables have come. Only its writer understands it. */
  readonly progress: string;
  readonly changes: readonly Change[];
  /**
   * Rows that could not be read or converted, and have no entry in `changes`. They are kept like
   * the sink's own rejected rows. Only a sink with `supports.refusedRows` is given any.
   */
  readonly refused?: readonly Omit<RejectedRow, 'sinceMs'>[] | undefined;
}

/** A foreign key by which the sink deletes rows of `child` together with their row of `parent`. */
export interface Cascade {
  readonly parent: string;
  readonly child: string;
  /** True if it refers to other columns than the key, whose values may pass to another parent. */
  readonly isByValue?: boolean | undefined;
  /** The keys of up to `limit` rows that would be deleted with the parents that have these keys. */
  readChildren(
    parents: readonly Row[],
    limit: number,
    signal: AbortSignal,
  ): Promise<readonly Row[]>;
}

/** A target for changed rows. Implement it to pass your own `to` to `syncTables`. */
export interface ChangeSink {
  readonly supports?: {
    /**
     * How many rows fit into one transaction. A larger batch is applied in several, of which only
     * the last one moves the cursor. Undefined: any number.
     */
    readonly transactionRows?: number;
    /** Whether `apply` keeps `Batch.refused`. */
    readonly refusedRows?: boolean;
  };
  /**
   * The foreign keys by which the sink deletes more rows than a batch names, as `prepare` has
   * found. Such rows are added to the batch if the source still has them, so `apply` must delete
   * rows before it writes others.
   */
  readonly cascades?: readonly Cascade[];
  /** The objections that `prepare` has found. See `SourceDescription.objections`. */
  readonly objections?: readonly string[];

  /**
   * Finds out where the rows of the source go. Rejects with ERR_SCHEMA if a table cannot take them;
   * nothing has been written then. Returns the names of the tables in an order in which rows can be
   * inserted: parents before their children.
   */
  prepare(source: SourceDescription, signal: AbortSignal): Promise<readonly string[]>;

  /**
   * Claims a stream. Rejects with ERR_FENCED if it was claimed with a larger token. Without a
   * token, the sink takes the next one, so the last process to start wins.
   */
  open(
    stream: string,
    fencingToken: number | undefined,
    signal: AbortSignal,
  ): Promise<StreamPosition>;

  /**
   * It must apply the changes and store `to` and `progress` in one transaction, or do nothing. It
   * must do nothing and reject if the stored cursor is not `from`, and reject with ERR_FENCED if
   * another process has claimed the stream since. Rows that cannot be applied are kept as rejected
   * rows. Returns their number, earlier ones included.
   */
  apply(batch: Batch, signal: AbortSignal): Promise<number>;

  /** A page of the keys that the sink has, in any fixed order. An empty page is the end. */
  readKeys(query: PageQuery, signal: AbortSignal): Promise<readonly Row[]>;

  /** The key that `readKeys` would return last. See `ChangeSource.readLastKey`. */
  readLastKey?(table: string, signal: AbortSignal): Promise<Row | undefined>;

  /**
   * The keys of the changes that `apply` would still have to make: rows that the sink lacks or
   * holds with other values, and deleted rows that it still has. It must write nothing.
   */
  findDifferent?(changes: readonly Change[], signal: AbortSignal): Promise<readonly RowKey[]>;

  /** Whether a cursor is stored for the stream. It writes nothing, and claims nothing. */
  hasCursor?(stream: string, signal: AbortSignal): Promise<boolean>;

  /**
   * The stored cursor. It writes nothing, and claims nothing. With this method, `uninstall` cleans
   * the source before it calls `forget`, and can therefore be repeated after a failure.
   */
  readCursor?(stream: string, signal: AbortSignal): Promise<string | undefined>;

  /**
   * Rejects with a retryable error if the sink no longer has `cursor`, or has lost rows, so that
   * the stream is opened again. It is called every few seconds, and before `caughtUp` resolves.
   */
  checkPosition?(cursor: string, signal: AbortSignal): Promise<void>;

  readRejected(stream: string, signal: AbortSignal): Promise<readonly RejectedRow[]>;

  /** Removes what is stored about the stream, but no rows. Returns its last cursor. */
  forget(stream: string, signal: AbortSignal): Promise<string | undefined>;

  /** The statements that prepare the sink, for those who run them by themselves. */
  ddl?(signal: AbortSignal): Promise<string>;
}
