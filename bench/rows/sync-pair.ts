// What the sync bench needs of two databases, the first of which is copied to the second.

export interface SyncDoc {
  readonly key: string;
  readonly value: { readonly count: number; readonly text: string };
}

export interface SyncPair {
  /** Resolves when the first database has them. Each document is a transaction of its own. */
  write(docs: readonly SyncDoc[]): Promise<void>;
  /** Begins to copy everything, and goes on with what is written later. */
  connect(): Promise<void>;
  /** Resolves when the second database has everything that was written. */
  caughtUp(): Promise<void>;
  /** Asks so often for changes although there are none, in place of what `connect` has begun. */
  askInVain(rounds: number): Promise<void>;
  /** Fetches what was written since `askInVain` has ended. */
  catchUp(): Promise<void>;
  /** The bytes that have gone from one database to the other and back. 0 if there are none. */
  bytes(): number;
  /** The number of writes to both databases. 0 if it is not known. */
  writes(): number;
  has(doc: SyncDoc): Promise<boolean>;
  close(): Promise<void>;
}
