// What the inspector reads from a KvState besides queries.
import type { KvState } from '../state/kv-state.ts';

/** @internal */
export interface StateOverview {
  /** The number of keys in each namespace that has any. */
  readonly namespaces: ReadonlyMap<string, number>;
  /** The claims that wait for a lock, in the order of their arrival. */
  waiters(lock: string): Iterable<{ readonly lease: number; readonly about: string }>;
}

/** @internal */
export function overviewOf({ locks, writer }: KvState): StateOverview {
  return { namespaces: writer.sizes, waiters: (lock) => locks.waiters(lock) };
}
