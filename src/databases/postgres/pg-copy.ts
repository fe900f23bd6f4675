// PostgreSQL's COPY by a client of the package `pg`. The driver passes its connection to any query
// object that has a method `submit`, and its messages to the other methods, as `pg-cursor` and
// `pg-copy-streams` use them.
import type { CopiedLines, SqlCopy } from '../shared/sql-database.ts';

/** The part of a client's connection that these queries use. */
export interface PgCopyConnection {
  query(text: string): void;
  sendCopyFromChunk(chunk: Uint8Array): void;
  endCopyFrom(): void;
}

/** A `pg` client, which accepts such a query. */
interface PgCopyClient {
  query(copy: CopyQuery<unknown>): unknown;
}

/** Undefined for clients that do not pass their messages on, as those of `pg-native`. */
export function copyOf(client: object): SqlCopy | undefined {
  const connection: unknown = Reflect.get(client, 'connection');
  const isReached = typeof connection === 'object' && connection !== null;
  const canSend = isReached && typeof Reflect.get(connection, 'sendCopyFromChunk') === 'function';
  // With this option of the client, it refuses queries that are objects.
  if (!canSend || Reflect.get(client, 'pipeline') === true) return undefined;
  const run = <Result>(copy: CopyQuery<Result>): Promise<Result> => {
    (client as PgCopyClient).query(copy);
    return copy.result;
  };
  return {
    read: (text, maxBytes) => run(new CopyOutQuery(text, maxBytes)),
    write: (text, lines) => run(new CopyInQuery(text, lines)),
  };
}

const FIRST_BYTES = 64 * 1024;
const ignore = () => undefined;

abstract class CopyQuery<Result> {
  readonly text: string;
  readonly result: Promise<Result>;
  /** The driver replaces it to learn when the query has ended. */
  callback: (error?: Error) => void = ignore;
  #settle: { resolve(result: Result): void; reject(error: Error): void } | undefined;

  constructor(text: string) {
    this.text = text;
    this.result = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
  }

  protected abstract finish(): Result;

  submit(connection: PgCopyConnection): void {
    connection.query(this.text);
  }

  handleError(error: Error): void {
    this.callback(error);
    this.#settle?.reject(error);
  }

  handleReadyForQuery(): void {
    this.callback();
    this.#settle?.resolve(this.finish());
  }

  handleCommandComplete(): void {}
  handleRowDescription(): void {}
  handleDataRow(): void {}
  handleEmptyQuery(): void {}
  handlePortalSuspended(): void {}
}

/** Keeps rows up to a number of bytes, and always the first one; those after them are dropped. */
class CopyOutQuery extends CopyQuery<CopiedLines> {
  readonly #maxBytes: number;
  #buffer = Buffer.allocUnsafe(FIRST_BYTES);
  #bytes = 0;
  #lastAt = 0;
  #count = 0;
  #isFull = false;

  constructor(text: string, maxBytes: number) {
    super(text);
    this.#maxBytes = maxBytes;
  }

  /** The server sends one message for each row. The chunk is only valid during the call. */
  handleCopyData({ chunk }: { readonly chunk: Uint8Array }): void {
    const bytes = this.#bytes + chunk.length;
    this.#isFull ||= this.#count > 0 && bytes > this.#maxBytes;
    if (this.#isFull) return;
    if (bytes > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(bytes, 2 * this.#buffer.length));
      this.#buffer.copy(larger, 0, 0, this.#bytes);
      this.#buffer = larger;
    }
    this.#buffer.set(chunk, this.#bytes);
    this.#lastAt = this.#bytes;
    this.#bytes = bytes;
    this.#count++;
  }

  protected finish(): CopiedLines {
    const lines = this.#buffer.subarray(0, this.#bytes);
    const last = this.#count === 0 ? undefined : lines.subarray(this.#lastAt, -1);
    return { count: this.#count, lines, last };
  }
}

class CopyInQuery extends CopyQuery<void> {
  readonly #lines: Uint8Array;

  constructor(text: string, lines: Uint8Array) {
    super(text);
    this.#lines = lines;
  }

  handleCopyInResponse(connection: PgCopyConnection): void {
    connection.sendCopyFromChunk(this.#lines);
    connection.endCopyFrom();
  }

  protected finish(): void {}
}
