// A namespace in memory, which follows every change.
//
// A `KeyFollower` lists the keys and delivers their changes. Each list goes into a new map, which
// is swapped in when it is complete. So readers never see half a state, or an earlier one of the
// same history. This file decides what the values are while the cluster is down, or has lost them.
import type { WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  isThenable,
  outageOf,
  pause,
  SCHEMA,
  type StandardSchema,
  withWaitOptions,
} from '../../host/index.ts';
import { KvClient, type KvVersion, orderedJsonValues, type ValueCodec } from '../../kv/index.ts';
import { FailureLog, isRefusal, KeyFollower } from '../../kv/internal.ts';
import { isPlainObject, type Rules, TEXT, WAIT, withMethods } from '../../lib/check-arguments.ts';
import type { Backend } from '../backend.ts';
import { isRecreated } from '../origin.ts';
import { type CachedKeys, CacheFile } from './cache-file.ts';
import { CacheWriter } from './cache-writer.ts';
import { changedKeys, LiveEvents, observe } from './live-events.ts';
import { LiveValues } from './live-values.ts';
import { andThen, type MaybeAsync, ValueSchema } from './value-schema.ts';

/** The options of `Cluster.live`. `signal` and `timeoutMs` limit only the wait for the keys. */
export interface LiveOptions<V> extends WaitOptions {
  /** How bytes become values. Default: JSON. */
  readonly codec?: ValueCodec<V> | undefined;
  /** The path of a file that keeps the keys for a start while the cluster is down. */
  readonly cache?: string | undefined;
  /** The values for a start while the cluster is down, if neither a disk nor a cache has any. */
  readonly defaults?: Readonly<Record<string, V>> | undefined;
}

/** The options of `Cluster.live` with a schema, which takes `In` and returns `Out`. */
export interface LiveSchemaOptions<In, Out = In> extends LiveOptions<NoInfer<In>> {
  /**
   * Any Standard Schema. Readers get its output. A key whose new value fails it keeps its last good
   * value, and is listed in `state.ignored`. It also checks the cache and the defaults.
   */
  readonly schema: StandardSchema<In, Out>;
}

/** Says where the values of a `LiveKeys` are from, and how old they are. */
export interface LiveState {
  /** Anything but `cluster` means that the cluster has given no values since the start. */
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
   * The keys whose present values fail the schema or cannot be decoded, each with its error. They
   * keep their last good values. It is absent if there are none.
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

/** What all `LiveKeys` of one cluster share. */
export interface LiveContext {
  readonly backend: Backend;
  /** Ends the wait for the keys. */
  readonly closing: AbortSignal;
  /** Ends the following, after the host has drained. */
  readonly ended: AbortSignal;
  /** Those that find the cluster unavailable at present. */
  readonly failing: Set<Pick<LiveKeys<unknown>, 'state'>>;
  /** The last writes to the cache files of those that have ended. They never reject. */
  readonly saving: Set<Promise<void>>;
}

const HEARTBEAT_MS = 1000;
/** The wait for the cluster, if another namespace has already found it unavailable. */
const KNOWN_OUTAGE_MS = 300;
const SOURCES = {
  disk: "the keys on this member's disk",
  cache: 'its cache file',
  defaults: 'its defaults',
};
const RULES: Rules = {
  ...WAIT,
  codec: withMethods('encode', 'decode'),
  schema: SCHEMA,
  cache: TEXT,
  defaults: { accepted: 'an object with a value for each key', accepts: isPlainObject },
};

type AnyLiveOptions<V, Out> = LiveOptions<V> & Partial<LiveSchemaOptions<V, Out>>;

/** `V` is a value as it is stored, and `Out` as readers get it. */
export class LiveMap<V, Out> extends LiveEvents implements LiveKeys<Out> {
  readonly #context: LiveContext;
  readonly #subject: string;
  readonly #options: LiveOptions<V>;
  readonly #keys: KvClient<V>;
  readonly #cache: CacheFile<V> | undefined;
  readonly #writer: CacheWriter<V> | undefined;
  readonly #log: FailureLog;
  readonly #follower: KeyFollower<V>;
  readonly #schema: ValueSchema<V, Out> | undefined;
  /** Settles when the defaults have passed the schema. */
  readonly #defaults: Promise<LiveValues<V, Out> | undefined>;
  /** The defaults, if they stand in for values that fail the schema. */
  #lastResort: LiveValues<V, Out> | undefined;
  #values: LiveValues<V, Out>;
  #revision = 0;
  /** The instance ID of the cluster that the values are from. */
  #instanceId: string | undefined;
  /** Undefined until there are values. */
  #source: LiveState['source'] | undefined;
  #confirmedMs = Number.NEGATIVE_INFINITY;
  /** Is set while the cluster has lost the keys, and has no new ones. */
  #loss: CoxswainError | undefined;
  /** Ends the wait of `#start` for the next attempt. */
  #attempted: AbortController | undefined;

  static async open<V, Out>(
    context: LiveContext,
    namespace: string,
    options: AnyLiveOptions<V, Out>,
  ): Promise<LiveKeys<Out>> {
    const { backend, closing } = context;
    let live: LiveMap<V, Out> | undefined;
    const cause = () => (live ? live.#follower.failure : undefined) ?? outageOf(backend.proposer);
    const limits = { clock: backend.clock, closing, rules: RULES, cause };
    try {
      return await withWaitOptions('live', options, limits, async () => {
        const opened = new LiveMap(context, namespace, options);
        live = opened;
        await opened.#start();
        return opened;
      });
    } catch (error) {
      live?.close();
      throw error;
    }
  }

  private constructor(context: LiveContext, namespace: string, options: AnyLiveOptions<V, Out>) {
    const { clock, feed: machine, logger, proposer } = context.backend;
    super(logger);
    // The cache must not sort the fields of a value.
    const { cache, codec = orderedJsonValues<V>(), schema } = options;
    this.#context = context;
    this.#subject = `live('${namespace}')`;
    this.#options = options;
    this.#schema = schema && new ValueSchema(schema, namespace, clock);
    this.#values = new LiveValues(schema !== undefined);
    this.#defaults = this.#checkDefaults();
    this.#keys = new KvClient({ proposer, machine, namespace, codec });
    this.#cache = cache === undefined ? undefined : new CacheFile(cache, namespace, codec);
    this.#writer = this.#cache && new CacheWriter(this.#cache, logger);
    this.#log = new FailureLog(this.#subject, logger, clock);
    this.#follower = new KeyFollower('live', {
      client: this.#keys,
      prefix: '',
      clock,
      heartbeatMs: HEARTBEAT_MS,
      closing: context.ended,
      copy: {
        replace: (versions, revision) => this.#replace(versions, revision),
        apply: (versions, revision) => this.#apply(versions, revision),
        confirmed: (revision, atMs) => this.#confirmed(revision, atMs),
        failed: (error, sinceMs) => this.#failed(error, sinceMs),
      },
    });
    this.#follower.ended.addEventListener('abort', () => {
      context.failing.delete(this);
      this.#attempted?.abort();
      const saving: Promise<void> | undefined = this.#writer?.saving?.then(() => {
        context.saving.delete(saving as Promise<void>);
      });
      if (saving !== undefined) context.saving.add(saving);
    });
  }

  get(key: string): Out | undefined {
    return this.#values.shown.get(key);
  }

  has(key: string): boolean {
    return this.#values.shown.has(key);
  }

  get size(): number {
    return this.#values.shown.size;
  }

  [Symbol.iterator](): Iterator<[string, Out]> {
    return this.#values.shown[Symbol.iterator]();
  }

  toJSON(): Record<string, Out> {
    return Object.fromEntries(this.#values.shown);
  }

  get state(): LiveState {
    const ageMs = this.#context.backend.clock.now() - this.#confirmedMs;
    const { error } = this.#log;
    const source = this.#source ?? 'disk';
    const state = { source, ageMs, revision: this.#revision, ...(error && { error }) };
    const errors = [...this.#values.ignored].map(([key, each]) => [key, each.error] as const);
    return errors.length === 0 ? state : { ...state, ignored: Object.fromEntries(errors) };
  }

  close(): void {
    this.#follower.end(new CoxswainError('ERR_CLOSED', `${this.#subject} was closed`));
  }

  /** Resolves when there are values, from the cluster or from a fallback. */
  async #start(): Promise<void> {
    const { backend, failing } = this.#context;
    const follower = this.#follower;
    if (this.#schema !== undefined) await this.#defaults;
    let waitMs = failing.size > 0 ? KNOWN_OUTAGE_MS : HEARTBEAT_MS;
    for (; this.#source === undefined; waitMs = HEARTBEAT_MS) {
      follower.ended.throwIfAborted();
      this.#attempted = new AbortController();
      await pause(backend.clock, waitMs, this.#attempted.signal);
      if (this.#source !== undefined || follower.ended.aborted) continue;
      if (isRefusal(follower.failure)) throw follower.failure;
      const [known] = failing;
      const failure = follower.failure ?? known?.state.error;
      if (failure !== undefined) await this.#fallBack(failure);
    }
    await this.#writer?.saving;
  }

  /** Takes the values from the first fallback that has any, unless the cluster answers first. */
  async #fallBack(failure: unknown): Promise<void> {
    const { clock, hasStoredState } = this.#context.backend;
    const stored = hasStoredState && this.#loss === undefined ? await this.#readDisk() : undefined;
    const cached = stored === undefined ? await this.#readCache() : undefined;
    const values =
      stored?.values ?? (cached && (await this.#checkCache(cached))) ?? (await this.#defaults);
    if (values === undefined || this.#source !== undefined || this.#follower.ended.aborted) return;
    const source = stored ? 'disk' : cached ? 'cache' : 'defaults';
    this.#source = source;
    this.#values = values;
    this.#revision = (stored ?? cached)?.revision ?? 0;
    this.#instanceId = cached?.birth;
    if (cached) this.#confirmedMs = clock.now() - Math.max(0, clock.wallMs() - cached.confirmedAt);
    this.#log.report('fallback', `starts from ${SOURCES[source]}`, failure);
  }

  /** Rejects with ERR_INVALID_INPUT. */
  async #checkDefaults(): Promise<LiveValues<V, Out> | undefined> {
    const { defaults } = this.#options;
    if (defaults === undefined) return undefined;
    const subjectOf = (key: string) => `${this.#subject}: the default for '${key}'`;
    const given = new Map(Object.entries(defaults));
    const values = await LiveValues.checked(given, this.#schema, subjectOf, (error) => {
      throw error;
    });
    if (this.#schema !== undefined) this.#lastResort = values;
    return values;
  }

  /** The file may be from a release with another schema. */
  #checkCache({ values }: CachedKeys<V>): Promise<LiveValues<V, Out>> {
    const subjectOf = (key: string) => `${this.#subject}: the cached value of '${key}'`;
    const { logger } = this.#context.backend;
    const refused = (err: unknown) => logger.warn({ err }, 'live ignores a value in its cache');
    return LiveValues.checked(values, this.#schema, subjectOf, refused);
  }

  async #readDisk(): Promise<{ revision: number; values: LiveValues<V, Out> } | undefined> {
    const list = this.#keys.list('', { consistency: 'local', signal: this.#follower.ended });
    try {
      const revision = await list.revision();
      const values = await this.#collect(list);
      // A new member has applied nothing, which does not mean that the keys do not exist.
      return revision > 0 ? { revision, values } : undefined;
    } catch (error) {
      if (isRefusal(error)) throw error;
      return undefined;
    }
  }

  async #readCache(): Promise<CachedKeys<V> | undefined> {
    return this.#cache?.read().catch((err: unknown) => {
      this.#log.note('cache', 'cannot use its cache file', err);
      return undefined;
    });
  }

  async #replace(versions: AsyncIterable<KvVersion<V>>, revision: number): Promise<void> {
    const { birth } = this.#context.backend.feed;
    const values = await this.#collect(versions);
    const former = await this.#lostKeys(values.stored, revision);
    const changed = this.isObserved ? await changedKeys(this.#values.shown, values.shown) : [];
    this.#follower.ended.throwIfAborted();
    if (isRecreated(birth, this.#context.backend.feed.birth)) {
      throw new CoxswainError('ERR_COMPACTED', 'the cluster was recreated while it was listed');
    }
    if (former !== undefined) {
      const copy = this.#writer?.setAside(former);
      const message =
        `${this.#subject} now follows a cluster that was restored or recreated, and has ` +
        `${values.stored.size} keys in place of ${former.values.size}`;
      this.#context.backend.logger.warn({ formerKeys: copy }, message);
    }
    this.#values = values;
    this.#revision = revision;
    this.#instanceId = birth;
    this.#loss = undefined;
    this.#source = 'cluster';
    this.#writer?.changed(revision);
    this.announce(changed);
  }

  /**
   * Returns the last keys that this process or its cache has seen, if the cluster no longer has the
   * history that they are from. Throws ERR_WRONG_CLUSTER while it has no keys to replace them.
   */
  async #lostKeys(values: Map<string, V>, revision: number): Promise<CachedKeys<V> | undefined> {
    const isInMemory = this.#source === 'cluster' || this.#source === 'cache';
    // A cache that cannot be read is no loss, and is about to be replaced.
    const last = isInMemory ? this.#current() : await this.#cache?.read(1).catch(() => undefined);
    const [key] = last?.values.keys() ?? [];
    if (last === undefined || key === undefined) return undefined;
    const isOtherInstance = isRecreated(last.birth, this.#context.backend.feed.birth);
    const isLost = this.#loss !== undefined || revision < last.revision || isOtherInstance;
    const existed = !isLost && (await this.#existed(key, last.revision));
    // Without that history, an empty namespace is no proof of a loss, but is worth a copy.
    if (existed ?? values.size > 0) return undefined;
    if (values.size > 0 || existed === undefined) return isInMemory ? last : this.#readCache();
    const message =
      `the cluster was recreated, or restored from an old backup: it has no keys in this ` +
      `namespace, which had some at revision ${last.revision}. Restore a backup, or write a key`;
    this.#loss = new CoxswainError('ERR_WRONG_CLUSTER', message, { retryable: true });
    throw this.#loss;
  }

  /** Resolves with undefined if the cluster no longer stores that revision. */
  async #existed(key: string, revision: number): Promise<boolean | undefined> {
    try {
      return (await this.#keys.get(key, { revision, signal: this.#follower.ended })) !== undefined;
    } catch (error) {
      const { code } = error as CoxswainError;
      if (code === 'ERR_COMPACTED') return undefined;
      if (code === 'ERR_VERSION_RECORD') return true;
      throw error;
    }
  }

  async #collect(versions: AsyncIterable<KvVersion<V>>): Promise<LiveValues<V, Out>> {
    const schema = this.#schema;
    const values = new LiveValues<V, Out>(schema !== undefined);
    if (schema !== undefined) await this.#defaults;
    for await (const version of versions) {
      const { content, key } = version;
      // Both maps exist for a while, so they share the values that have not changed.
      const old = this.#options.codec === undefined ? this.#values.stored.get(key) : undefined;
      if (this.#source !== 'defaults' && old && isSameJson(old, content)) {
        values.keep(key, [this.#values]);
        continue;
      }
      const checked = schema?.read(version) ?? (version as unknown as KvVersion<Out>);
      this.#take(values, version, isThenable(checked) ? await checked : checked);
    }
    // A restart must not lose the last good values.
    if (schema !== undefined && this.#source === undefined && values.ignored.size > 0) {
      const cached = await this.#readCache();
      const former = cached && (await this.#checkCache(cached));
      for (const key of values.ignored.keys()) values.keep(key, [former]);
    }
    return values;
  }

  /** The values of a transaction appear together, when the schema has checked them all. */
  #apply(versions: readonly KvVersion<V>[], revision: number): MaybeAsync<void> {
    const reading = this.#schema?.readAll(versions) ?? (versions as unknown as KvVersion<Out>[]);
    return andThen(reading, (checked) => {
      if (this.#follower.ended.aborted) return;
      const { shown } = this.#values;
      const findChanged = this.isObserved ? observe(shown, versions) : undefined;
      for (const [at, version] of versions.entries()) {
        this.#take(this.#values, version, checked[at] as KvVersion<Out>);
      }
      this.#revision = revision;
      this.#writer?.changed(revision);
      if (findChanged !== undefined) this.announce(findChanged());
    });
  }

  /** A value that cannot be used does not look like a deletion: the key keeps its last value. */
  #take(values: LiveValues<V, Out>, version: KvVersion<V>, checked: KvVersion<Out>): void {
    const { error, key, revision } = checked;
    if (error === undefined) return values.take(version, checked);
    const isLogged = this.#values.ignored.get(key)?.revision === revision;
    values.keep(key, [this.#values, this.#lastResort]);
    values.ignored.set(key, { revision, error });
    if (isLogged) return;
    const why = version.error === undefined ? 'fails its schema' : 'it cannot decode';
    this.#context.backend.logger.warn({ err: error }, `live ignores a value that ${why}`);
  }

  #confirmed(revision: number, atMs: number): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#instanceId ??= this.#context.backend.feed.birth;
    this.#confirmedMs = atMs;
    this.#context.failing.delete(this);
    this.#log.recovered();
    this.#writer?.confirmed(this.#current());
    this.#attempted?.abort();
  }

  #failed(error: unknown, sinceMs: number): void {
    this.#attempted?.abort();
    if (error === this.#loss) {
      this.#log.report('loss', 'keeps its last values, because the cluster has lost them', error);
    } else if (this.#source !== undefined || !isRefusal(error)) {
      // A refusal at the start rejects the call, and needs no line.
      this.#log.failed(error, sinceMs);
    }
    const isOutage = this.#log.error === error && error !== this.#loss && !isRefusal(error);
    if (isOutage) this.#context.failing.add(this);
    else this.#context.failing.delete(this);
  }

  #current(): CachedKeys<V> {
    const { clock } = this.#context.backend;
    const confirmedAt = Math.max(0, Math.floor(clock.wallMs() - (clock.now() - this.#confirmedMs)));
    return {
      revision: this.#revision,
      confirmedAt,
      birth: this.#instanceId,
      values: this.#values.stored,
    };
  }
}

function isSameJson(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
