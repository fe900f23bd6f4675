// A read-through cache. The package lru-cache handles eviction; this file handles loading, and
// invalidation when a key changes.
import type { LRUCache } from 'lru-cache';
import type { Clock } from '../../contracts/index.ts';
import { HostMistakes, silentLogger, systemClock } from '../../host/index.ts';
import {
  checkArgument,
  checkOptions,
  FUNCTION,
  isObject,
  MILLISECONDS,
  type Rule,
  type Rules,
  SIGNAL,
  TEXT,
  TIMER_CLOCK,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { missingPeer } from '../../lib/missing-peer.ts';
import { throwIfAborted } from '../resilience/waiting.ts';
import { type Load, Loads } from './loads.ts';

/** The options of `ManagedCache.create`. */
export interface ManagedCacheOptions<V> {
  /**
   * Loads a value that is not in the cache. Concurrent callers for a key share one call. A result
   * of undefined is not cached. The signal aborts when all callers have cancelled.
   */
  readonly load: Load<V>;
  /** How long a value is kept, in ms. Default 60 000. */
  readonly ttlMs?: number;
  /** The maximum number of values. The least recently used are evicted first. Default 10 000. */
  readonly max?: number;
  /** The maximum total size of the values in bytes, by `sizeOf`. Default: no limit. */
  readonly maxBytes?: number;
  /**
   * The size of a value in bytes, for `maxBytes`. A value without a size is returned but not kept,
   * with a warning. Default: its length, or that of its JSON.
   */
  readonly sizeOf?: (value: V) => number;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/** The statistics of a `ManagedCache`. */
export interface CacheStats {
  /** The calls of `get` that were served from the cache. `misses` had to load or to wait. */
  readonly hits: number;
  readonly misses: number;
  /** The fraction of calls that were hits, from 0 to 1. */
  readonly hitRate: number;
  readonly entries: number;
  /** Undefined without `maxBytes`. */
  readonly bytes: number | undefined;
}

/** The options of `ManagedCache.preload`. */
export interface PreloadOptions {
  /** How many loads may run at once. Default 8. */
  readonly concurrency?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The result of `ManagedCache.preload`. */
export interface Preloaded {
  /** The number of values that were loaded. */
  readonly loaded: number;
  /** The error of each key whose load has failed. */
  readonly failed: ReadonlyMap<string, unknown>;
}

/** The result of `KvClient.watch`. Only the keys are used. */
export type KeyChanges = AsyncIterable<{
  readonly versions: readonly { readonly key: string }[];
}>;

const RULES: Rules = {
  load: FUNCTION,
  ttlMs: MILLISECONDS,
  max: wholeNumber(1, 2 ** 24),
  maxBytes: wholeNumber(1),
  sizeOf: FUNCTION,
  clock: TIMER_CLOCK,
};
const KEYS: Rule = {
  accepted: 'a list of keys',
  accepts: (value) => isObject(value) && Symbol.iterator in value,
};
/** The maximum number of loads for one call, if the key changes during each of them. */
const MAX_LOADS = 3;

interface CacheEntry<V> {
  readonly value: V;
  /** Tracked here, because lru-cache before 11.2 cannot use a custom clock. */
  readonly expiresMs: number;
}

/**
 * A read-through LRU cache with a TTL. It needs the package lru-cache 11.
 *
 * ```ts
 * const users = await ManagedCache.create({ load: (id) => findUser(id), ttlMs: 30_000 });
 * const user = await users.get('42');
 * ```
 */
export class ManagedCache<V> {
  readonly #cache: LRUCache<string, CacheEntry<V>>;
  readonly #options: ManagedCacheOptions<V>;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #mistakes = new HostMistakes(silentLogger);
  readonly #loads: Loads<V>;
  #hits = 0;
  #misses = 0;

  /** Rejects with ERR_INVALID_OPTION for a wrong option, and when lru-cache is not installed. */
  static async create<V>(options: ManagedCacheOptions<V>): Promise<ManagedCache<V>> {
    const call = 'ManagedCache.create';
    checkOptions(call, options, RULES);
    checkArgument(`${call}: load`, options.load, FUNCTION);
    const { max = 10_000, maxBytes } = options;
    const { LRUCache } = await import(/* turbopackOptional: true */ 'lru-cache').catch(
      missingPeer(call, 'lru-cache', 11),
    );
    const limits = maxBytes === undefined ? { max } : { max, maxSize: maxBytes };
    return new ManagedCache(new LRUCache<string, CacheEntry<V>>(limits), { ...options });
  }

  private constructor(cache: LRUCache<string, CacheEntry<V>>, options: ManagedCacheOptions<V>) {
    this.#cache = cache;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#loads = new Loads(options.load, (key, value) => this.#keep(key, value));
  }

  /**
   * Returns the cached value, or loads it. Rejects with whatever `load` throws, which is not
   * cached, and with ERR_ABORTED, which affects only this caller.
   */
  async get(
    key: string,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<V | undefined> {
    checkArgument('get: key', key, TEXT);
    checkOptions('get', options, { signal: SIGNAL });
    const { signal = new AbortController().signal } = options;
    const known = this.#fresh(key, this.#cache.get(key));
    if (known === undefined) this.#misses += 1;
    else this.#hits += 1;
    return known === undefined ? this.#loadNew(key, signal) : known.value;
  }

  /**
   * Invalidates a key whose value has changed. Callers that are waiting for it get the new value.
   */
  delete(key: string): void {
    checkArgument('delete: key', key, TEXT);
    this.#loads.outdate(key);
    this.#cache.delete(key);
  }

  /** Invalidates all keys. */
  clear(): void {
    this.#loads.outdateAll();
    this.#cache.clear();
  }

  /**
   * Preloads values that are likely to be used soon. It never replaces a cached value, which may be
   * newer.
   */
  warm(entries: Iterable<readonly [key: string, value: V]>): void {
    for (const [key, value] of entries) {
      if (this.#fresh(key, this.#cache.peek(key)) === undefined) this.#keep(key, value);
    }
  }

  /**
   * Warms the cache by key: loads those that it lacks, a few at a time. Keys beyond `max` or
   * `maxBytes` are left out, because they would evict the earlier ones. A load that fails stops no
   * other. Rejects with ERR_ABORTED.
   */
  async preload(keys: Iterable<string>, options: PreloadOptions = {}): Promise<Preloaded> {
    checkArgument('preload: keys', keys, KEYS);
    checkOptions('preload', options, { concurrency: wholeNumber(1), signal: SIGNAL });
    const { concurrency = 8, signal = new AbortController().signal } = options;
    const wanted = [...new Set(keys)].slice(0, this.#cache.max);
    for (const key of wanted) checkArgument('preload: a key', key, TEXT);
    const { maxBytes = Number.POSITIVE_INFINITY } = this.#options;
    const missing = wanted.filter((key) => this.#fresh(key, this.#cache.get(key)) === undefined);
    const sizeOf = (key: string) => this.#cache.info(key)?.size ?? 0;
    const failed = new Map<string, unknown>();
    let bytes = wanted.reduce((sum, key) => sum + sizeOf(key), 0);
    let loaded = 0;
    let running = 0;
    let largest = 0;
    let next = 0;
    const work = async () => {
      // Each running load is expected to be as large as the largest so far.
      while (next < missing.length && bytes + (running + 1) * largest <= maxBytes) {
        const key = missing[next++] as string;
        if (this.#fresh(key, this.#cache.peek(key)) !== undefined) continue;
        running += 1;
        const value = await this.#loadNew(key, signal).catch(
          (error) => void failed.set(key, error),
        );
        throwIfAborted('preload', signal);
        running -= 1;
        if (value !== undefined) loaded += 1;
        bytes += sizeOf(key);
        largest = Math.max(largest, sizeOf(key));
      }
    };
    await Promise.all(Array.from({ length: Math.min(concurrency, missing.length) }, work));
    // The first key becomes the most recently used one, as in `recentKeys`.
    for (const key of wanted.reverse()) this.#cache.get(key);
    return { loaded, failed };
  }

  /** Returns the most recently used keys, the latest first. Pass them to another `preload`. */
  recentKeys(count: number): string[] {
    checkArgument('recentKeys: count', count, wholeNumber(0));
    const keys: string[] = [];
    for (const key of this.#cache.keys()) {
      if (keys.length === count) break;
      keys.push(key);
    }
    return keys;
  }

  /**
   * Removes the values that have expired, and returns their number. Without it, such a value stays
   * in memory until it is asked for or evicted.
   */
  purge(): number {
    const nowMs = this.#clock.now();
    const expired = [...this.#cache.entries()].filter(([, { expiresMs }]) => nowMs > expiresMs);
    for (const [key] of expired) this.#cache.delete(key);
    return expired.length;
  }

  /**
   * Deletes each key that changes, until the watch ends: `cache.follow(kv.watch({ prefix: '' }))`.
   * It begins with an empty cache, because changes before the watch are not known. If the watch
   * fails, changes may have been missed: the cache is emptied, and this rejects with the error.
   */
  async follow(changes: KeyChanges): Promise<void> {
    this.clear();
    try {
      for await (const { versions } of changes) for (const { key } of versions) this.delete(key);
    } catch (error) {
      this.clear();
      throw error;
    }
  }

  /** Returns the hit counts and the size of the cache. */
  stats(): CacheStats {
    const hits = this.#hits;
    const misses = this.#misses;
    const { calculatedSize, size: entries } = this.#cache;
    const hitRate = hits === 0 ? 0 : hits / (hits + misses);
    const bytes = this.#options.maxBytes === undefined ? undefined : calculatedSize;
    return { hits, misses, hitRate, entries, bytes };
  }

  /** Loads again if the key has changed meanwhile, unless another caller already has. */
  async #loadNew(key: string, signal: AbortSignal): Promise<V | undefined> {
    for (let loads = 1; ; loads++) {
      const { isOutdated, value } = await this.#loads.join(key, signal);
      if (!isOutdated || loads === MAX_LOADS) return value;
      const known = this.#fresh(key, this.#cache.get(key));
      if (known !== undefined) return known.value;
    }
  }

  /** Returns the entry, or drops it if it has expired. */
  #fresh(key: string, entry: CacheEntry<V> | undefined): CacheEntry<V> | undefined {
    if (entry === undefined || this.#clock.now() <= entry.expiresMs) return entry;
    this.#cache.delete(key);
    return undefined;
  }

  #keep(key: string, value: V): void {
    const { maxBytes, sizeOf = sizeInBytes, ttlMs = 60_000 } = this.#options;
    const entry = { value, expiresMs: this.#clock.now() + ttlMs };
    try {
      // lru-cache accepts only positive integer sizes, and skips a value above `maxBytes`.
      const whole = (most: number) => Math.min(most + 1, Math.max(1, Math.ceil(sizeOf(value))));
      this.#cache.set(key, entry, maxBytes === undefined ? {} : { size: whole(maxBytes) });
    } catch (error) {
      this.#mistakes.tell('a ManagedCache cannot keep a value: sizeOf gives no size for it', error);
    }
  }
}

function sizeInBytes(value: unknown): number {
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return value.byteLength;
  if (typeof value === 'string') return value.length;
  try {
    return JSON.stringify(value).length;
  } catch {
    return looseJson(value).length;
  }
}

/** Like `JSON.stringify`, but tolerates bigints and circular references. */
function looseJson(value: unknown): string {
  const seen = new Set<object>();
  return JSON.stringify([value], (_key, each: unknown) => {
    if (!isObject(each)) return typeof each === 'bigint' ? String(each) : each;
    const isRepeated = seen.has(each);
    seen.add(each);
    return isRepeated ? null : each;
  });
}
