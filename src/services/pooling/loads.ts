// Request coalescing (single flight) for a cache: all callers for a key share one load. Each caller
// can cancel on its own, and the load is aborted when the last one has cancelled.
import type { Cancel } from '../../contracts/index.ts';
import { whenAborted } from '../../host/index.ts';
import { throwIfAborted } from '../resilience/waiting.ts';

/** Loads the value of a key for a `ManagedCache`. */
export type Load<V> = (key: string, signal: AbortSignal) => PromiseLike<V | undefined>;

interface Loading<V> {
  readonly stop: AbortController;
  readonly value: Promise<V | undefined>;
  callers: number;
  isOver: boolean;
  /** The key has changed since the load started, so the loaded value may be stale. */
  isOutdated: boolean;
}

export interface LoadResult<V> {
  readonly value: V | undefined;
  readonly isOutdated: boolean;
}

export class Loads<V> {
  readonly #load: Load<V>;
  readonly #loaded: (key: string, value: V) => void;
  readonly #loading = new Map<string, Loading<V>>();

  /** `loaded` gets each value that is not outdated. */
  constructor(load: Load<V>, loaded: (key: string, value: V) => void) {
    this.#load = load;
    this.#loaded = loaded;
  }

  async join(key: string, signal: AbortSignal): Promise<LoadResult<V>> {
    throwIfAborted('get', signal);
    const loading = this.#loading.get(key) ?? this.#begin(key);
    loading.callers += 1;
    let leave: Cancel | undefined;
    try {
      const value = await new Promise<V | undefined>((resolve, reject) => {
        leave = whenAborted(signal, () => resolve(undefined));
        loading.value.then(resolve, reject);
      });
      throwIfAborted('get', signal);
      return { value, isOutdated: loading.isOutdated };
    } finally {
      leave?.();
      loading.callers -= 1;
      if (loading.callers === 0 && !loading.isOver) {
        this.#end(key, loading);
        loading.stop.abort();
      }
    }
  }

  /** Marks a running load as stale: its waiters and the next caller load the key again. */
  outdate(key: string): void {
    const loading = this.#loading.get(key);
    if (loading === undefined) return;
    loading.isOutdated = true;
    this.#end(key, loading);
  }

  outdateAll(): void {
    for (const key of [...this.#loading.keys()]) this.outdate(key);
  }

  #begin(key: string): Loading<V> {
    const stop = new AbortController();
    const call = async () => {
      try {
        const value = await this.#load(key, stop.signal);
        if (value !== undefined && !loading.isOutdated) this.#loaded(key, value);
        return value;
      } finally {
        loading.isOver = true;
        this.#end(key, loading);
      }
    };
    // The load begins in the next microtask, when `loading` is complete.
    const value = Promise.resolve().then(call);
    const loading: Loading<V> = { stop, value, callers: 0, isOver: false, isOutdated: false };
    this.#loading.set(key, loading);
    return loading;
  }

  #end(key: string, loading: Loading<V>): void {
    if (this.#loading.get(key) === loading) this.#loading.delete(key);
  }
}
