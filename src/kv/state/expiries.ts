// Keys that are deleted at a fixed log time, such as the records of jobs. Unlike leases, they have
// no owner who renews them, so a new leader does not extend them, and their number has no limit.
import { SortedMap } from './sorted-map.ts';
import type { StateHash } from './state-hash.ts';

export type Expiry = readonly [name: string, expiresMs: number];

/** The digits of the largest safe integer. */
const TIME_DIGITS = 16;

export class Expiries {
  readonly #hash: StateHash;
  readonly #byName = new Map<string, Expiry>();
  readonly #byTime = new SortedMap<Expiry>();
  /** An estimate. */
  heapBytes = 0;

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get size(): number {
    return this.#byName.size;
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** When this key expires. */
  of(name: string): number | undefined {
    return this.#byName.get(name)?.[1];
  }

  /** When the next key expires. */
  get nextMs(): number | undefined {
    return this.size === 0 ? undefined : this.#byTime.values().next().value?.[1];
  }

  /** Sets when a key expires, in whole ms. Undefined removes the expiry. */
  set(name: string, expiresMs: number | undefined): void {
    const before = this.size === 0 ? undefined : this.#byName.get(name);
    if (before !== undefined) {
      this.#hash.expiry(-1, ...before);
      this.#byName.delete(name);
      this.heapBytes -= heapBytesOf(name);
      this.#byTime.delete(sortKey(before));
    }
    if (expiresMs === undefined) return;
    const expiry: Expiry = [name, expiresMs];
    this.#hash.expiry(1, ...expiry);
    this.#byName.set(name, expiry);
    this.heapBytes += heapBytesOf(name);
    this.#byTime.getOrAdd(sortKey(expiry), () => expiry);
  }

  /** The names of up to `limit` keys that have expired by `nowMs`, the earliest first. */
  due(nowMs: number, limit: number): readonly string[] {
    const names: string[] = [];
    for (const [name, expiresMs] of this.#byTime.values()) {
      if (expiresMs > nowMs || names.length === limit) break;
      names.push(name);
    }
    return names;
  }

  all(): readonly Expiry[] {
    return [...this.#byTime.values()];
  }
}

/** The name is stored twice, and a character may take two bytes. */
function heapBytesOf(name: string): number {
  return 200 + 4 * name.length;
}

function sortKey([name, expiresMs]: Expiry): string {
  return String(expiresMs).padStart(TIME_DIGITS, '0') + name;
}
