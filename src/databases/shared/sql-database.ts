// A connection to a database, as this folder needs it. Drivers are passed in and never imported.
import type { ColumnValue } from '../../contracts/index.ts';

/** The pool of connections of a database. `fromPg` and `fromMysql2` make one. */
export interface SqlDatabase {
  /** Default: PostgreSQL. */
  readonly dialect?: 'mysql' | undefined;
  /**
   * Returns the options of a pool of `mysql2`, with which the binary log is read. It is a function,
   * so that logging this object shows no password.
   */
  readonly driver?:
    | (() => { readonly options: object; readonly maxConnections: number })
    | undefined;
  /** How messages name the database. */
  readonly label: string;
  /** `signal` is aborted if the caller stops waiting. It may be ignored. */
  connect(signal?: AbortSignal): Promise<SqlConnection>;
}

/** A parameter of a statement. A list is sent as an array of strings. */
export type SqlParameter = ColumnValue | readonly ColumnValue[];

/** PostgreSQL's statement `copy`. */
export interface SqlCopy {
  /** `text` ends with `to stdout`. Rows after `maxBytes` are dropped, but never the first one. */
  read(text: string, maxBytes: number): Promise<CopiedLines>;
  /** `text` ends with `from stdin`. */
  write(text: string, lines: Uint8Array): Promise<void>;
}

/** The rows that `copy … to stdout` has returned. */
export interface CopiedLines {
  /** The number of rows, each of which is a line. */
  readonly count: number;
  readonly lines: Uint8Array;
  /** The last row, without its line break; undefined if there is none. */
  readonly last: Uint8Array | undefined;
}

/** One connection from the pool of an `SqlDatabase`. */
export interface SqlConnection {
  /** Undefined if the driver cannot do it. Copies of whole tables are then slower. */
  readonly copy?: SqlCopy | undefined;
  /**
   * It must return each value as the server's own text. Without parameters, `text` may have
   * several statements; the result is that of the last one.
   */
  query(text: string, parameters?: readonly SqlParameter[]): Promise<SqlResult>;
  /**
   * Listens to a channel of PostgreSQL for as long as the connection lasts: it is closed when it is
   * given back. `lost` is called when it breaks. Needed for `notify` only.
   */
  listen?(
    channel: string,
    hear: (message: string) => void,
    lost: (error: Error) => void,
  ): Promise<void>;
  /** Releases the connection. With an error it is closed, and a running query is rejected. */
  release(error?: Error): void;
}

/** The result of a statement. Each value is the server's own text, or null. */
export interface SqlResult {
  readonly rows: readonly (readonly ColumnValue[])[];
  /** The number of rows that the statement has written or returned. */
  readonly count: number;
}

export type SqlRows = SqlResult['rows'];

export function isMysqlDatabase(database: object): boolean {
  return 'dialect' in database && database.dialect === 'mysql';
}
