// A namespace in memory, which follows every change.
//
// A `KeyFollower` lists the keys and delivers their changes. Each list goes into a new map, which
// is swapped in when it is complete. So readers never see half a state, or an earlier one of the
// same history. This file decides what the values are while the cluster is down, or has lost them.
import type { WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, withWaitOptions } from '../../host/index.ts';
import {
  FailureLog,
  isRefusal,
  KeyFollower,
  KvClient,
  type KvVersion,
  orderedJsonValues,
  type ValueCodec,
} from '../../kv/index.ts';
import { isPlainObject, type Rules, TEXT, WAIT, withMethods } from '../../lib/check-arguments.ts';
import type { Backend } from '../backend.ts';
import { type CachedKeys, CacheFile } from './cache-file.ts';
import { CacheWriter } from './cache-writer.ts';

/** The options of `Cluster.live`. `signal` and `timeoutMs` limit only the wait for the keys. */
export interface LiveOptions<V> extends WaitOptions {
  /** How bytes become values. Default: JSON. */
  readonly codec?: ValueCodec<V> | undefined;
  /** The path of a file that keeps the keys for a start while the cluster is down. */
  readonly cache?: string | undefined;
  /** The values for a start while the cluster is down, if neither a disk nor a cache has any. */
  readonly defaults?: Readonly<Record<string, V>> | undefined;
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
}

/**
 * The keys of a namespace, in memory. Reading never waits and never fails. The values of one
 * transaction appear together. Readers share the values, so they must not change them.
 */
export interface LiveKeys<V> extends Iterable<[string, V]> {
  get(key: string): V | undefined;
  has(key: string): boolean;
  readonly size: number;
  readonly state: LiveState;
  /** Returns the keys as an object, so that `JSON.stringify` shows them. */
  toJSON(): Record<string, V>;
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
  cache: TEXT,
  defaults: { accepted: 'an object with a value for each key', accepts: isPlainObject },
};

export class LiveMap<V> implements LiveKeys<V> {
  readonly #context: LiveContext;
  readonly #subject: string;
  readonly #options: LiveOptions<V>;
  readonly #keys: KvClient<V>;
  readonly #cache: CacheFile<V> | undefined;
  readonly #writer: CacheWriter<V> | undefined;
  readonly #log: FailureLog;
  readonly #follower: KeyFollower<V>;
  #values = new Map<string, V>();
  #revision = 0;
  /** Undefined until there are values. */
  #source: LiveState['source'] | undefined;
  #confirmedMs = Number.NEGATIVE_INFINITY;
  /** Is set while the cluster has lost the keys, and has no new ones. */
  #loss: CoxswainError | undefined;
  /** Ends the wait of `#start` for the next attempt. */
  #attempted: AbortController | undefined;

  static async open<V>(
    context: LiveContext,
    namespace: string,
    options: LiveOptions<V>,
  ): Promise<LiveKeys<V>> {
    const { backend, closing } = context;
    let live: LiveMap<V> | undefined;
    const cause = () => (live === undefined ? undefined : live.#follower.failure);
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

  private constructor(context: LiveContext, namespace: string, options: LiveOptions<V>) {
    const { clock, feed: machine, logger, proposer } = context.backend;
    // The cache must not sort the fields of a value.
    const { cache, codec = orderedJsonValues<V>() } = options;
    this.#context = context;
    this.#subject = `live('${namespace}')`;
    this.#options = options;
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

  get(key: string): V | undefined {
    return this.#values.get(key);
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  get size(): number {
    return this.#values.size;
  }

  [Symbol.iterator](): Iterator<[string, V]> {
    return this.#values[Symbol.iterator]();
  }

  toJSON(): Record<string, V> {
    return Object.fromEntries(this.#values);
  }

  get state(): LiveState {
    const ageMs = this.#context.backend.clock.now() - this.#confirmedMs;
    const { error } = this.#log;
    const source = this.#source ?? 'disk';
    return { source, ageMs, revision: this.#revision, ...(error && { error }) };
  }

  close(): void {
    this.#follower.end(new CoxswainError('ERR_CLOSED', `${this.#subject} was closed`));
  }

  /** Resolves when there are values, from the cluster or from a fallback. */
  async #start(): Promise<void> {
    const { backend, failing } = this.#context;
    const follower = this.#follower;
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
    const { defaults } = this.#options;
    const stored = hasStoredState && this.#loss === undefined ? await this.#readDisk() : undefined;
    const cached = stored === undefined ? await this.#readCache() : undefined;
    const values = (stored ?? cached)?.values ?? (defaults && new Map(Object.entries(defaults)));
    if (values === undefined || this.#source !== undefined || this.#follower.ended.aborted) return;
    const source = stored ? 'disk' : cached ? 'cache' : 'defaults';
    [this.#source, this.#values] = [source, values];
    this.#revision = (stored ?? cached)?.revision ?? 0;
    if (cached) this.#confirmedMs = clock.now() - Math.max(0, clock.wallMs() - cached.confirmedAt);
    this.#log.report('fallback', `starts from ${SOURCES[source]}`, failure);
  }

  async #readDisk(): Promise<Omit<CachedKeys<V>, 'confirmedAt'> | undefined> {
    const list = this.#keys.list('', { consistency: 'local', signal: this.#follower.ended });
    try {
      const [revision, values] = [await list.revision(), await this.#collect(list)];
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
    const values = await this.#collect(versions);
    const former = await this.#lostKeys(values, revision);
    this.#follower.ended.throwIfAborted();
    if (former !== undefined) {
      const copy = this.#writer?.setAside(former);
      const message =
        `${this.#subject} now follows a cluster that was restored or recreated, and has ` +
        `${values.size} keys in place of ${former.values.size}`;
      this.#context.backend.logger.warn({ formerKeys: copy }, message);
    }
    [this.#values, this.#revision, this.#loss] = [values, revision, undefined];
    this.#source = 'cluster';
    this.#writer?.changed(revision);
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
    const isLost = this.#loss !== undefined || revision < last.revision;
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

  async #collect(versions: AsyncIterable<KvVersion<V>>): Promise<Map<string, V>> {
    const values = new Map<string, V>();
    for await (const version of versions) {
      const { content, key } = version;
      // Both maps exist for a while, so they share the values that have not changed.
      const old = this.#options.codec === undefined ? this.#values.get(key) : undefined;
      const isSame = this.#source !== 'defaults' && old && isSameJson(old, content);
      if (isSame) values.set(key, old);
      else this.#take(values, version);
    }
    return values;
  }

  #apply(versions: readonly KvVersion<V>[], revision: number): void {
    for (const version of versions) this.#take(this.#values, version);
    this.#revision = revision;
    this.#writer?.changed(revision);
  }

  /** A value that cannot be decoded does not look like a deletion: the key keeps its last value. */
  #take(values: Map<string, V>, { content, deleted, error, key }: KvVersion<V>): void {
    if (deleted) values.delete(key);
    else if (error === undefined) values.set(key, content as V);
    else {
      if (this.#values.has(key)) values.set(key, this.#values.get(key) as V);
      const { logger } = this.#context.backend;
      logger.warn({ err: error }, 'live ignores a value that it cannot decode');
    }
  }

  #confirmed(revision: number, atMs: number): void {
    [this.#revision, this.#confirmedMs] = [Math.max(this.#revision, revision), atMs];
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
    return { revision: this.#revision, confirmedAt, values: this.#values };
  }
}

function isSameJson(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
