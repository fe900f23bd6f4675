// The public shape of a transaction on keys.
import type { WaitOptions } from '../../../contracts/index.ts';
import type { KvClient, LockCondition } from '../../../kv/index.ts';

/**
 * Reads and writes keys within `Cluster.transaction`. Each method takes a namespace, whose values
 * are JSON, or a client from `Cluster.keys`, whose schema, codec and author then apply. It can be
 * used only until the function of the transaction has returned.
 *
 * A transaction that writes can write 1,024 keys, and read or delete 1,024, within
 * `limits.maxCommandBytes`. A call beyond those limits throws at once. The function can also run
 * again without a conflict, if its revision is compacted or the cluster is restored.
 *
 * Conflicting transactions take turns of at most two seconds, so a slower function can starve on a
 * busy key. Ordinary writes take no turns.
 *
 * @category Main API
 */
export interface KeyTransaction {
  /**
   * Resolves with the value of the key, or with undefined if it does not exist. All reads see one
   * revision, and the earlier writes of this transaction. Rejects with ERR_VERSION_RECORD if the
   * value cannot be decoded, or fails the schema.
   */
  get<Out, In>(keys: KvClient<Out, In>, key: string): Promise<Out | undefined>;
  /** Reads a JSON value, which no schema checks. */
  get<V = unknown>(namespace: string, key: string): Promise<V | undefined>;

  /**
   * Writes the key when the transaction commits. Throws for a value that the codec or the schema
   * refuses. The refusal of an asynchronous schema rejects the transaction.
   */
  set<Out, In>(
    keys: KvClient<Out, In>,
    key: string,
    value: NoInfer<In>,
    options?: TransactionSetOptions,
  ): void;
  /** Writes a JSON value, which no schema checks. */
  set(namespace: string, key: string, value: unknown, options?: TransactionSetOptions): void;

  /** Deletes the key when the transaction commits. A key that does not exist is no error. */
  delete<Out, In>(keys: KvClient<Out, In> | string, key: string): void;
}

/** The options of `tx.set`. */
export interface TransactionSetOptions {
  /** True: the key keeps its deadline and its lease. Default false: it becomes permanent. */
  readonly keepTtl?: boolean | undefined;
}

/** The function of a transaction. It may run several times, so it should have no other effects. */
export type TransactionWork<T> = (tx: KeyTransaction) => T | PromiseLike<T>;

/** The options of `Cluster.transaction`. `timeoutMs` covers all attempts. Default 10 000. */
export interface TransactionOptions extends WaitOptions {
  /** The author of the writes, for the history. The `by` of a client overrides it. */
  readonly by?: string | undefined;
  /** Why the keys were written, for the history. */
  readonly reason?: string | undefined;
  /** Short strings to store with each version, by name. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Write only while a lock is held: pass its `condition`. A late holder gets ERR_CONDITION. */
  readonly condition?: LockCondition;
}
