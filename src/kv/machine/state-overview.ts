// What the inspector and the paths read from a KvState besides queries.
import type { KeyName } from '../commands/commands.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { type ChangeRange, type ChangeSummaries, recentChanges } from './recent-changes.ts';

/** @internal */
export interface StateOverview {
  /** The number of keys in each namespace that has any. */
  readonly namespaces: ReadonlyMap<string, number>;
  /** The claims that wait for a lock, in the order of their arrival. */
  waiters(lock: string): Iterable<{ readonly lease: number; readonly about: string }>;
  /** True if the key is deleted when its lease ends, or its `keepMs` is over. */
  expires(key: KeyName): boolean;
  /** `range.revision` must not be later than the state's. */
  changes(range: ChangeRange): ChangeSummaries;
  /** The number of pinned versions in these namespaces. */
  countPins(namespaces: readonly string[]): number;
}

/** @internal */
export function overviewOf({ expiries, leases, locks, log, pins, writer }: KvState): StateOverview {
  const expires = (key: KeyName) =>
    leases.of(nameOf(key)) !== undefined || expiries.has(nameOf(key));
  return {
    namespaces: writer.sizes,
    waiters: (lock) => locks.waiters(lock),
    expires,
    changes: (range) => recentChanges(log, range),
    countPins: (names) => pins.all().filter((pin) => names.includes(pin.version.namespace)).length,
  };
}
