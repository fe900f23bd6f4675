// The public types of `Cluster.live`.
import type { WaitOptions } from '../../contracts/index.ts';
import type { StandardSchema } from '../../host/index.ts';
import type { ValueCodec } from '../../kv/index.ts';

/** The options of `Cluster.live`. `signal` and `timeoutMs` limit only the wait for the keys. */
export interface LiveOptions<V> extends WaitOptions {
  /** How bytes become values. Default: JSON. */
  readonly codec?: ValueCodec<V> | undefined;
  /** The path of a file that keeps the keys for a start while the cluster is down. */
  readonly cache?: string | undefined;
  /** The values for a start while the cluster is down, if neither a disk nor a cache has any. */
  readonly defaults?: Readonly<Record<string, V>> | undefined;
  /** The name in the list of readers: 1 to 200 bytes. Default: the host's name and the PID. */
  readonly name?: string | undefined;
}

/** The options of `Cluster.live` with a schema, which takes `In` and returns `Out`. */
export interface LiveSchemaOptions<In, Out = In> extends LiveOptions<NoInfer<In>> {
  /**
   * Any Standard Schema. Readers get its output. A key whose new value fails it keeps its last good
   * value, and is listed in `state.ignored`. It also checks the cache and the defaults.
   */
  readonly schema: StandardSchema<In, Out>;
}

/** A Standard Schema for each key. */
export type KeySchemas = Readonly<Record<string, StandardSchema<unknown, unknown>>>;

type TypesOf<S extends KeySchemas[string]> = NonNullable<S['~standard']['types']>;

/** The outputs of some schemas. */
export type ValuesOfSchemas<S extends KeySchemas> = {
  [K in keyof S]: TypesOf<S[K]>['output'];
};

/** The options of `Cluster.live` with a schema for each key. `V` is what `codec` decodes. */
export interface TypedLiveOptions<S extends KeySchemas, V = unknown>
  extends Omit<LiveOptions<V>, 'defaults'> {
  /**
   * Like `schema`, for one key each. A schema's default fills a key that has no value. A key whose
   * schema refuses `undefined` is required: while it is missing, it keeps its last good value.
   * Without such a value, `live` rejects with ERR_VERSION_RECORD.
   */
  readonly schemas: S;
  /** The values for a start while the cluster is down. With `{}`, those of the schemas apply. */
  readonly defaults?: NoInfer<{ readonly [K in keyof S]?: TypesOf<S[K]>['input'] }> | undefined;
}

/** Says where the values of a `LiveKeys` are from, and how old they are. */
export interface LiveState {
  /**
   * Anything but `cluster` means that no leader has confirmed any values since the start. On a
   * worker, `disk` is that of a member.
   */
  readonly source: 'cluster' | 'disk' | 'cache' | 'defaults';
  /**
   * The time since the cluster last confirmed that the values were current, in ms. It stays below
   * about a second while the cluster is reachable. It is `Infinity` for `disk` and `defaults`.
   */
  readonly ageMs: number;
  /** The revision up to which the values include every change. */
  readonly revision: number;
  /**
   * Why the values do not follow the cluster: a refused token, an outage of a few seconds or more,
   * or ERR_WRONG_CLUSTER for a cluster that has lost its keys. It is absent while all is well.
   */
  readonly error?: Error;
  /**
   * The keys whose present values fail the schema or cannot be decoded, and the required keys that
   * are missing, each with its error. They keep their last good values. It is absent if there are
   * none.
   */
  readonly ignored?: Readonly<Record<string, Error>>;
}

/**
 * The keys of a namespace, in memory. Reading never waits and never fails. The values of one
 * transaction appear together. Readers share the values, so they must not change them.
 *
 * @category Main API
 */
export interface LiveKeys<V> extends Iterable<[string, V]> {
  get(key: string): V | undefined;
  has(key: string): boolean;
  readonly size: number;
  readonly state: LiveState;
  /** Returns the keys as an object, so that `JSON.stringify` shows them. */
  toJSON(): Record<string, V>;
  /**
   * Calls `listener` with the keys whose values have changed, appeared or gone, once for each
   * transaction. `get` already returns the new values. Changes that were missed, as in an outage or
   * after a start from a cache, may come in one call. An error of `listener` is logged.
   */
  on(event: 'change', listener: (keys: readonly string[]) => void): this;
  /** Like `on`, for the next change only. */
  once(event: 'change', listener: (keys: readonly string[]) => void): this;
  /** Removes a listener. */
  off(event: 'change', listener: (keys: readonly string[]) => void): this;
  /** Stops following changes, and keeps the last values. Closing the cluster does that too. */
  close(): void;
}

/**
 * The `LiveKeys` of a namespace with a schema for each key. `T` has the types of those keys. Keys
 * without a schema are not checked, and appear in `size`, iterations and events.
 *
 * @category Main API
 */
export interface TypedLiveKeys<T> extends LiveKeys<unknown> {
  get<K extends keyof T & string>(key: K): T[K];
  has(key: keyof T & string): boolean;
  toJSON(): T & Record<string, unknown>;
}
