// A namespace in memory, which follows every change.
//
// It reads all keys at one revision, and watches from there. When the changes after its revision
// are no longer stored, it reads all keys again into a new map, and swaps the maps only when the
// new one is complete. So readers never see half a state, or an earlier one of the same history.
import type { ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, whenAborted, withWaitOptions } from '../../host/index.ts';
import {
  jsonValues,
  KvClient,
  type KvVersion,
  revisionQuery,
  type ValueCodec,
} from '../../kv/index.ts';
import { isPlainObject, type Rules, TEXT, WAIT, withMethods } from '../../lib/check-arguments.ts';
import type { Backend } from '../backend.ts';
import { CacheFile } from './cache-file.ts';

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
  /** Anything but `cluster` means that the cluster has not answered since the start. */
  readonly source: 'cluster' | 'disk' | 'cache' | 'defaults';
  /**
   * The time since the cluster last confirmed that the values were current, in ms. It stays below
   * about a second while the cluster is reachable. It is `Infinity` for `disk` and `defaults`.
   */
  readonly ageMs: number;
  /** The revision up to which the values include every change. */
  readonly revision: number;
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

/** A member with stored keys waits this long for a majority before it starts from them. */
const MAJORITY_WAIT_MS = 3000;
const CONFIRM_EVERY_MS = 1000;
const RETRY_MS = 100;
const RULES: Rules = {
  ...WAIT,
  codec: withMethods('encode', 'decode'),
  cache: TEXT,
  defaults: { accepted: 'an object with a value for each key', accepts: isPlainObject },
};

export class LiveMap<V> implements LiveKeys<V> {
  readonly #backend: Backend;
  readonly #namespace: string;
  readonly #keys: KvClient<V>;
  readonly #stopping = new AbortController();
  readonly #leave: () => void;
  #values = new Map<string, V>();
  #revision = 0;
  readonly #cache: CacheFile<V> | undefined;
  readonly #defaults: LiveOptions<V>['defaults'];
  #source: LiveState['source'] = 'disk';
  #cachedRevision = -1;
  #isCacheFailing = false;
  #confirmedMs = Number.NEGATIVE_INFINITY;

  /** `closing` ends the wait. `ended` ends the following, after the host has drained. */
  static async open<V>(
    backend: Backend,
    namespace: string,
    options: LiveOptions<V>,
    { closing, ended }: { readonly closing: AbortSignal; readonly ended: AbortSignal },
  ): Promise<LiveKeys<V>> {
    let live: LiveMap<V> | undefined;
    let failure: unknown;
    const limits = { clock: backend.clock, closing, rules: RULES, cause: () => failure };
    try {
      return await withWaitOptions('live', options, limits, async () => {
        const opened = new LiveMap(backend, namespace, options, ended);
        live = opened;
        await opened.#start((error) => (failure = error));
        void opened.#follow();
        void opened.#confirm();
        return opened;
      });
    } catch (error) {
      live?.close();
      throw error;
    }
  }

  private constructor(
    backend: Backend,
    namespace: string,
    { cache, codec, defaults }: LiveOptions<V>,
    ended: AbortSignal,
  ) {
    const { feed: machine, proposer } = backend;
    this.#backend = backend;
    this.#namespace = namespace;
    this.#cache =
      cache === undefined ? undefined : new CacheFile(cache, namespace, codec ?? jsonValues());
    this.#defaults = defaults;
    this.#keys = new KvClient({ proposer, machine, namespace, ...(codec && { codec }) });
    this.#leave = whenAborted(ended, () => this.#stopping.abort());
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
    const ageMs = this.#backend.clock.now() - this.#confirmedMs;
    return { source: this.#source, ageMs, revision: this.#revision };
  }

  close(): void {
    this.#leave();
    this.#stopping.abort();
  }

  async #start(failed: (error: unknown) => void): Promise<void> {
    const { clock, hasStoredState } = this.#backend;
    const { signal } = this.#stopping;
    for (; !signal.aborted; await pause(clock, RETRY_MS, signal)) {
      try {
        await this.#loadCurrent();
        return;
      } catch (error) {
        if (!mayPass(error)) throw error;
        failed(error);
      }
      // A new member has applied nothing, which does not mean that the keys do not exist.
      if (hasStoredState) await this.#load({ consistency: 'local' }).catch(failed);
      if (this.#revision > 0 || (await this.#fallBack())) return;
    }
  }

  /** Returns false if there is neither a cache nor defaults. */
  async #fallBack(): Promise<boolean> {
    const { clock, logger } = this.#backend;
    const cached = await this.#cache?.read().catch((err: unknown) => {
      logger.warn({ err }, 'live cannot use its cache file');
    });
    if (cached !== undefined) {
      [this.#source, this.#values, this.#revision] = ['cache', cached.values, cached.revision];
      this.#confirmedMs = clock.now() - Math.max(0, clock.wallMs() - cached.confirmedAt);
    } else if (this.#defaults !== undefined) {
      [this.#source, this.#values] = ['defaults', new Map(Object.entries(this.#defaults))];
    }
    return this.#isProvisional;
  }

  /** True while the values are not from this cluster's history, so no change applies to them. */
  get #isProvisional(): boolean {
    return this.#source === 'cache' || this.#source === 'defaults';
  }

  async #loadCurrent(): Promise<void> {
    const askedMs = this.#backend.clock.now();
    await this.#load({ timeoutMs: MAJORITY_WAIT_MS });
    this.#cachedRevision = -1;
    await this.#confirmed(askedMs);
  }

  /** Notes that the values were current at that time, and caches them if they have changed. */
  async #confirmed(atMs: number): Promise<void> {
    const { clock, logger } = this.#backend;
    if (this.#stopping.signal.aborted) return;
    [this.#source, this.#confirmedMs] = ['cluster', atMs];
    const revision = this.#revision;
    if (this.#cache === undefined || revision === this.#cachedRevision) return;
    try {
      const confirmedAt = Math.floor(clock.wallMs() - (clock.now() - atMs));
      await this.#cache.write({ revision, confirmedAt, values: this.#values });
      [this.#cachedRevision, this.#isCacheFailing] = [revision, false];
    } catch (err) {
      if (!this.#isCacheFailing) logger.warn({ err }, 'live cannot write its cache file');
      this.#isCacheFailing = true;
    }
  }

  /**
   * Replaces the values with all keys at one revision, unless the watch has passed it meanwhile. A
   * revision from before the call means that the cluster was restored from a backup, and counts.
   */
  async #load(read: ReadOptions): Promise<void> {
    const { signal } = this.#stopping;
    const before = this.#revision;
    const list = this.#keys.list('', { ...read, signal });
    const revision = await list.revision();
    const values = new Map<string, V>();
    for await (const version of list) this.#take(values, version);
    if (signal.aborted || (revision >= before && revision < this.#revision)) return;
    this.#values = values;
    this.#revision = revision;
  }

  async #follow(): Promise<void> {
    const { clock } = this.#backend;
    const { signal } = this.#stopping;
    for (; !signal.aborted; await pause(clock, RETRY_MS, signal)) {
      try {
        if (this.#isProvisional) await this.#loadCurrent();
        const changes = this.#keys.watch({ prefix: '' }, { after: this.#revision, signal });
        for await (const { revision, versions } of changes) {
          // `#confirm` may have loaded a later state meanwhile.
          if (revision <= this.#revision) continue;
          for (const version of versions) this.#take(this.#values, version);
          this.#revision = revision;
        }
      } catch {
        // The changes are no longer stored, or the member has ended. `ageMs` shows a failure.
        if (!this.#isProvisional) await this.#load({}).catch(() => undefined);
      }
    }
  }

  /** Asks the cluster for its revision from time to time, and notes when nothing is missing. */
  async #confirm(): Promise<void> {
    const { clock, feed, proposer } = this.#backend;
    const { signal } = this.#stopping;
    const query = revisionQuery(this.#namespace);
    for (await pause(clock, CONFIRM_EVERY_MS, signal); !signal.aborted; ) {
      const askedMs = clock.now();
      const answer = await proposer.read(query, { signal }).catch(() => undefined);
      const canConfirm = !signal.aborted && !this.#isProvisional;
      if (answer !== undefined && canConfirm && feed.revision >= answer.revision) {
        if (await this.#advanceTo(answer.revision)) await this.#confirmed(askedMs);
      }
      await pause(clock, CONFIRM_EVERY_MS, signal);
    }
  }

  /**
   * Resolves with true if the values have every change of this namespace up to that revision. The
   * watch sleeps while only other namespaces change, so its position may have been compacted.
   */
  async #advanceTo(revision: number): Promise<boolean> {
    try {
      const watched = { name: `${this.#namespace}/`, isPrefix: true };
      const next = this.#backend.feed.changeAfter(this.#revision, watched);
      if (next !== undefined && next.revision <= revision) return false;
      // A change may still be on its way, and the watch must not skip it.
      if (this.#backend.hasRemoteFeed === true) return true;
      this.#revision = Math.max(this.#revision, revision);
    } catch (error) {
      if ((error as CoxswainError).code !== 'ERR_COMPACTED') return false;
      await this.#load({}).catch(() => undefined);
    }
    return this.#revision >= revision;
  }

  /** A value that cannot be decoded does not look like a deletion: the key keeps its last value. */
  #take(values: Map<string, V>, { content, deleted, error, key }: KvVersion<V>): void {
    if (deleted) values.delete(key);
    else if (error === undefined) values.set(key, content as V);
    else {
      if (this.#values.has(key)) values.set(key, this.#values.get(key) as V);
      this.#backend.logger.warn({ err: error }, 'live ignores a value that it cannot decode');
    }
  }
}

function mayPass(error: unknown): boolean {
  return error instanceof CoxswainError && (error.retryable || error.code === 'ERR_COMPACTED');
}
