// The interface that a database implements to be the target of `SqlSink`: its catalog, its
// statements, and the meaning of its errors. The rules of replication are not here; they are the
// same for all.
import type { Batch, Change, ColumnValue, PageQuery, Row } from '../../contracts/index.ts';
import type { CopiedRows, PackedRows } from '../shared/packed-rows.ts';
import type { WriteStep } from '../shared/steps.ts';
import type {
  CursorRows,
  ForeignKey,
  SourceColumn,
  SourceTable,
  StoredColumn,
  StoredTable,
  TargetColumn,
  TargetTable,
  WriteMode,
} from './schema.ts';
import type { DesignSyntax, TableDesign } from './table-design.ts';
import type { DialectResult, SinkWork } from './work.ts';

/** Why the database has refused a statement. */
export interface WriteFault {
  /**
   * `value`: the row itself does not fit. `unique` and `reference`: it may fit once other rows have
   * been written. `table`: something is wrong with the table, such as a right or a trigger.
   */
  readonly kind: 'value' | 'unique' | 'reference' | 'table';
  readonly code: string;
  readonly message: string;
}

export interface RefusedRow {
  readonly row: Row;
  readonly fault: WriteFault;
}

export type TableStep<Column extends StoredColumn> = WriteStep<TargetTable<Column>>;

export type KeyPage = Omit<PageQuery, 'table'>;

export interface StoredCursor {
  readonly fence: number;
  readonly cursor: string | undefined;
  readonly progress: string | undefined;
}

/** A rejected row as it is stored. `key` is the result of `keyText`. */
export interface StoredRejection {
  readonly key: string;
  readonly code: string;
  readonly message: string;
}

/** The tables in which the target keeps cursors and rejected rows. */
export interface StreamStore {
  isInstalled(): DialectResult<boolean>;
  /** Reads the `progress` of every row. */
  readCursors(): DialectResult<CursorRows>;
  /** With `isLocked`, the row stays locked until the transaction ends. */
  readCursor(stream: string, isLocked: boolean): DialectResult<StoredCursor | undefined>;
  /** Adds a row with the fence 0, unless the stream has one. */
  addCursor(stream: string): DialectResult<void>;
  setFence(stream: string, fence: number): DialectResult<void>;
  setProgress(stream: string, progress: string): DialectResult<void>;
  /** Returns false, and changes nothing, unless the row has this fence and `batch.from`. */
  moveCursor(stream: string, fence: number, batch: Batch): DialectResult<boolean>;
  /** Removes the cursor and the rejected rows. */
  removeStream(stream: string): DialectResult<void>;
  /** Drops the tables, if the role may. */
  uninstall(): DialectResult<void>;

  /** Returns each table that has rejected rows, and their number. */
  countRejected(stream: string): DialectResult<readonly (readonly ColumnValue[])[]>;
  /** Returns rows in the form that `rejectedRows` takes. */
  readRejected(stream: string): DialectResult<readonly (readonly ColumnValue[])[]>;
  /** Returns the number of rows that were listed. Without `keys`, it removes all of the table. */
  removeRejected(stream: string, table: string, keys?: readonly string[]): DialectResult<number>;
  /** A row that is listed already keeps its time. Returns the number of new rows. */
  addRejected(
    stream: string,
    table: string,
    rows: readonly StoredRejection[],
  ): DialectResult<number>;
}

/** The catalog of the target, and the statements that correct it. */
export interface TargetCatalog<Column extends StoredColumn> {
  /** See `SourceCatalog.identity`. */
  readIdentity(): DialectResult<string>;
  /** Returns undefined for each table that does not exist. */
  readTables(names: readonly string[]): DialectResult<readonly (StoredTable<Column> | undefined)[]>;
  readDesign(id: string): DialectResult<TableDesign>;
  /** A string that changes with the columns and triggers of a table. It is read for each batch. */
  readLayouts(tables: readonly TargetTable<Column>[]): DialectResult<readonly string[]>;
  /**
   * For each table, facts that no longer hold once it was replaced by another one of the same name,
   * as by a restore. A table that does not exist has none.
   */
  readMarks(
    tables: readonly TargetTable<Column>[],
    stream: string,
  ): DialectResult<readonly (readonly string[])[]>;
  /** Marks exactly these tables for the stream, where the catalog does not identify tables. */
  setMarks?(tables: readonly TargetTable<Column>[], stream: string): DialectResult<void>;
  /** Says why the role cannot write the table, with the remedy. */
  findObstacle(table: TargetTable<Column>): DialectResult<string | undefined>;
  /** Returns undefined if the role may write as a replica, and otherwise the remedy. */
  checkReplica(): DialectResult<string | undefined>;
  /** The columns that each unique index of a partitioned table needs; null for an expression. */
  readPartitionColumns?(table: StoredTable<Column>): DialectResult<readonly (string | null)[]>;
  proposeTables(tables: readonly SourceTable[]): DialectResult<readonly string[]>;
  proposeColumns(
    table: StoredTable<Column>,
    columns: readonly SourceColumn[],
  ): DialectResult<readonly string[]>;
  /** Keeps other processes from creating tables until the transaction ends. */
  lock?(): DialectResult<void>;
  /** Runs a proposed statement. */
  execute(statement: string): DialectResult<void>;
}

/** Rows are given by the columns of the source; those of a `delete` have only the key. */
export interface RowWriter<Column extends StoredColumn> {
  /**
   * Writes all rows of the step, or throws. Rows that are equal already must not be written, so
   * that no trigger runs.
   */
  write(step: TableStep<Column>): DialectResult<void>;
  /** Returns the rows that the table would store with other values, without an error. */
  findUnfit(step: TableStep<Column>): DialectResult<readonly RefusedRow[]>;
  /** Returns the rows of a `put` or a `delete` that are not as the step would leave them. */
  findDifferent(step: TableStep<Column>): DialectResult<readonly Row[]>;
  /** This and the next two return the columns of `sourceKey`, for the rows of this stream. */
  readKeys(table: TargetTable<Column>, page: KeyPage): DialectResult<readonly Row[]>;
  /** See `ChangeSink.readLastKey`. */
  readLastKey(table: TargetTable<Column>): DialectResult<Row | undefined>;
  /** Returns the keys of rows that refer to these parents. Needed where foreign keys cascade. */
  readChildren?(
    link: TableLink<Column>,
    parents: readonly Row[],
    limit: number,
  ): DialectResult<readonly Row[]>;

  /** Undoes everything that `work` has written if it throws or returns false. */
  atomically(work: SinkWork<boolean>): SinkWork<boolean>;
  /** Makes deferred constraints refuse the statement that breaks them, instead of the commit. */
  checkImmediately?(): DialectResult<void>;
  /** Writes the rows one by one, without a round trip for each. Undefined: not for these rows. */
  writeEach?(step: TableStep<Column>): DialectResult<readonly RefusedRow[] | undefined>;
  /** Writes steps so that foreign keys are checked only after the last one, or throws. */
  writeTogether?(steps: readonly TableStep<Column>[]): DialectResult<void>;
  writePacked?(table: TargetTable<Column>, rows: PackedRows): DialectResult<void>;
  /** Writes rows that the table lacks, and throws if one exists. */
  readonly writeCopied?:
    | ((table: TargetTable<Column>, rows: CopiedRows) => DialectResult<void>)
    | undefined;
}

/** A foreign key between two replicated tables. */
export interface TableLink<Column extends StoredColumn> {
  readonly child: TargetTable<Column>;
  readonly parent: TargetTable<Column>;
  readonly foreignKey: ForeignKey;
}

export interface RowRefusal<Column extends StoredColumn>
  extends RefusedRow,
    Omit<TableStep<Column>, 'rows'> {}

export interface ArbitratedBatch<Column extends StoredColumn> {
  readonly changes: readonly Change[];
  readonly steps: readonly TableStep<Column>[];
  /** All tables of the stream, parents first. */
  readonly tables: readonly TargetTable<Column>[];
  /** The copies that are not complete after this batch. */
  readonly progress: string | undefined;
  /** How many rows are rejected before this batch. */
  readonly rejected: number;
  /** Writes steps in the usual way, and returns the rows that are refused. */
  write(steps: readonly TableStep<Column>[]): SinkWork<readonly RowRefusal<Column>[]>;
}

/** Decides which rows are written to a target that has writers of its own. */
export interface ConflictArbiter<Column extends StoredColumn> {
  /** Writes the rows that win. Returns those that are refused, or cannot be decided. */
  write(batch: ArbitratedBatch<Column>): DialectResult<readonly RowRefusal<Column>[]>;
}

/** One open transaction. */
export interface SinkSession<Column extends StoredColumn> {
  readonly streams: StreamStore;
  readonly catalog: TargetCatalog<Column>;
  readonly rows: RowWriter<Column>;
  /** Only for two-way tables. */
  readonly arbiter?: ConflictArbiter<Column> | undefined;
}

/** `inspect` may try what the role is allowed to do, but changes nothing. */
export type Access = 'read' | 'inspect' | WriteMode;

export interface Misreading {
  /** It follows "would read", as in "a number as seconds". */
  readonly reads: string;
  /** The converters that name the usual meanings. */
  readonly answers: string;
  /** Whether the dialect applies `uuid` and `swappedUuid` to a key. */
  readonly takesUuidKeys?: true;
}

export const BYTES_AS_TEXT: Misreading = {
  reads: 'bytes as hexadecimal digits',
  answers: "'utf8Text', 'uuid', 'swappedUuid'",
};

export interface SinkDialect<Column extends StoredColumn> {
  /** How messages name the database. */
  readonly label: string;
  /** The name of the table of cursors, for messages. */
  readonly cursorTable: string;
  /** Whether a table may require columns that its source lacks. New rows are then rejected. */
  readonly keepsOwnColumns?: true;
  /** The statements that create the tables of the `StreamStore`. */
  readonly ddl: readonly string[];
  readonly syntax: DesignSyntax;
  /** The code for a row whose key contains null. */
  readonly nullKeyCode: string;
  /** Whether a transaction runs within one call, so that its work cannot wait for a promise. */
  readonly isSynchronous?: boolean;

  /** Settings of the session must end with the transaction. An error undoes it. */
  transact<T>(
    access: Access,
    signal: AbortSignal,
    work: (session: SinkSession<Column>) => SinkWork<T>,
  ): Promise<T>;
  /** Creates the tables of the `StreamStore`. */
  install(signal: AbortSignal): Promise<void>;
  /** Returns undefined if neither a row nor a table is to blame, as for a lost connection. */
  blame(error: unknown): WriteFault | undefined;

  /** Two names with the same result are those of the same column. */
  foldName(name: string): string;
  /** The statement that removes the cursor of a stream. */
  proposeForget(stream: string): string;
  /** The statement that adds a unique index on the key. */
  proposeKey(table: StoredTable<Column>, key: readonly Column[]): string;
  /** The statement that lets a column be left out. */
  proposeOptional(table: StoredTable<Column>, column: Column, source: SourceTable): string;
  /** Says how a column reads the values of the source, if that may change their meaning. */
  findMisreading?(column: TargetColumn<Column>): Misreading | undefined;
  /** Whether a column for dates with times holds instants. Undefined for any other column. */
  hasZone?(column: TargetColumn<Column>): boolean | undefined;
  /** Is left out by a dialect whose columns can all hold bytes. */
  holdsBytes?(column: TargetColumn<Column>): boolean;
  /** Whether a value may arrive changed, or not at all, although no trigger runs. */
  needsReadBack?(column: TargetColumn<Column>): boolean;
  /** Whether rows of this table may be written without `findUnfit`. */
  takesPacked?(table: TargetTable<Column>): boolean;
  /** Converts a page that `writeCopied` cannot write. */
  packCopied?(rows: CopiedRows): PackedRows;
}
