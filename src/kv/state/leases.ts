// Leases, and the keys that are deleted with them. They expire by log time, which the leader writes
// into each entry.
import type { Lease } from './records.ts';
import type { StateHash } from './state-hash.ts';

/** After an election, a holder has at least this long to renew, or its whole `ttlMs` if less. */
const GRACE_MS = 60_000;
/** Estimates of the heap for a lease with its set of keys, and for a key besides its name. */
const LEASE_BYTES = 320;
const KEY_BYTES = 160;

export class Leases {
  readonly #hash: StateHash;
  readonly #leases = new Map<number, Lease>();
  readonly #keysOf = new Map<number, Set<string>>();
  readonly #leaseOf = new Map<string, number>();
  /** The keys of leases that are ending, in descending order, so that they are sorted only once. */
  readonly #sortedKeys = new Map<number, string[]>();
  /**
   * No lease ends before this time. It is only a lower bound, so renewing a lease costs nothing. It
   * is part of the state, because it decides when ticks are written.
   */
  #nextMs = Number.POSITIVE_INFINITY;
  #longCount = 0;
  #keysHeapBytes = 0;

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** An estimate, without the keys. */
  get ownHeapBytes(): number {
    return this.size * LEASE_BYTES;
  }

  get heapBytes(): number {
    return this.ownHeapBytes + this.#keysHeapBytes;
  }

  get nextMs(): number | undefined {
    return this.#leases.size === 0 ? undefined : this.#nextMs;
  }

  /** True if the length of an outage matters to some lease: see `extendAll`. */
  get hasLong(): boolean {
    return this.#longCount > 0;
  }

  /** False if the lease has ended, or its holder was evicted. */
  canRenew(id: number): boolean {
    const lease = this.live(id);
    return lease !== undefined && lease.isEvicted !== true;
  }

  /** Like `get`, but undefined for a lease that has ended and still has keys. */
  live(id: number): Lease | undefined {
    const lease = this.#leases.get(id);
    return lease?.isEnding ? undefined : lease;
  }

  get(id: number): Lease | undefined {
    return this.#leases.get(id);
  }

  /** Adds a lease, or replaces the one with the same id. */
  put(lease: Lease): void {
    this.#forget(lease.id);
    this.#hash.lease(1, lease);
    this.#leases.set(lease.id, lease);
    if (lease.ttlMs > GRACE_MS) this.#longCount++;
    this.#nextMs = Math.min(this.#nextMs, lease.expiresMs);
  }

  /** Restores the bound of the original when a state is read from a snapshot. */
  lowerBound(nextMs: number): void {
    this.#nextMs = Math.min(this.#nextMs, nextMs);
  }

  /**
   * Extends every lease by an outage, in which it could not be renewed, but not beyond its full
   * TTL. Log time may also jump with a new leader's clock. The jump is part of `outageMs`, so no
   * lease ends earlier than its holder expects.
   */
  extendAll(nowMs: number, outageMs: number): void {
    this.#nextMs = Number.POSITIVE_INFINITY;
    for (const lease of [...this.#leases.values()]) {
      const extendedMs = Math.max(lease.expiresMs + outageMs, nowMs + GRACE_MS);
      const expiresMs = lease.isEnding ? nowMs : Math.min(extendedMs, nowMs + lease.ttlMs);
      this.put({ ...lease, expiresMs });
    }
  }

  hasKeys(id: number): boolean {
    return (this.#keysOf.get(id)?.size ?? 0) > 0;
  }

  keysOf(id: number): Iterable<string> {
    return this.#keysOf.get(id) ?? [];
  }

  /** The lease that a key is tied to. */
  of(name: string): number | undefined {
    return this.#leaseOf.get(name);
  }

  /** Attaches a key to a lease. Undefined detaches it. */
  attach(name: string, id: number | undefined): void {
    const before = this.#leaseOf.get(name);
    if (before === id) return;
    if (before !== undefined) {
      this.#keysOf.get(before)?.delete(name);
      this.#hash.attached(-1, name, before);
      this.#keysHeapBytes -= KEY_BYTES + 2 * name.length;
    }
    if (id === undefined) {
      this.#leaseOf.delete(name);
      return;
    }
    this.#leaseOf.set(name, id);
    this.#hash.attached(1, name, id);
    this.#keysHeapBytes += KEY_BYTES + 2 * name.length;
    const keys = this.#keysOf.get(id) ?? new Set();
    this.#keysOf.set(id, keys.add(name));
  }

  /** Removes a lease, and returns the keys that were tied to it, sorted. */
  end(id: number): readonly string[] {
    const names = [...(this.#keysOf.get(id) ?? [])].sort();
    for (const name of names) this.attach(name, undefined);
    this.#keysOf.delete(id);
    this.#sortedKeys.delete(id);
    this.#forget(id);
    if (this.#leases.size === 0) this.#nextMs = Number.POSITIVE_INFINITY;
    return names;
  }

  /**
   * Like `end`, but detaches only the first `limit` keys. A lease that has more stays as one that
   * is ending, and is due again at once.
   */
  endSome(id: number, limit: number, nowMs: number): readonly string[] {
    const lease = this.#leases.get(id);
    const keys = this.#keysOf.get(id);
    if (lease === undefined || keys === undefined || keys.size <= limit) return this.end(id);
    this.put({ ...lease, expiresMs: Math.min(lease.expiresMs, nowMs), isEnding: true });
    const sorted = this.#sortedKeys.get(id) ?? [...keys].sort().reverse();
    this.#sortedKeys.set(id, sorted);
    const names: string[] = [];
    while (names.length < limit) {
      const name = sorted.pop() as string;
      // A key that was written since then is no longer tied to this lease.
      if (keys.has(name)) names.push(name);
    }
    for (const name of names) this.attach(name, undefined);
    return names;
  }

  /** The leases that have ended by `nowMs`, sorted by id. */
  due(nowMs: number): readonly Lease[] {
    const due: Lease[] = [];
    this.#nextMs = Number.POSITIVE_INFINITY;
    for (const lease of this.#leases.values()) {
      if (lease.expiresMs <= nowMs) due.push(lease);
      else this.#nextMs = Math.min(this.#nextMs, lease.expiresMs);
    }
    return due.sort((a, b) => a.id - b.id);
  }

  all(): readonly (readonly [Lease, readonly string[]])[] {
    return [...this.#leases.values()].map((lease) => [
      lease,
      [...(this.#keysOf.get(lease.id) ?? [])],
    ]);
  }

  /** The leases without their keys, and the lease of each key. Later changes do not show. */
  capture(): { readonly leases: readonly Lease[]; readonly leaseOf: ReadonlyMap<string, number> } {
    return { leases: [...this.#leases.values()], leaseOf: new Map(this.#leaseOf) };
  }

  /** Takes the leases from a snapshot. Those that were known before keep their keys. */
  replaceAll(leases: readonly Lease[], nextMs: number | undefined): void {
    const ids = new Set(leases.map(({ id }) => id));
    for (const id of [...this.#leases.keys()]) if (!ids.has(id)) this.end(id);
    this.#nextMs = nextMs ?? Number.POSITIVE_INFINITY;
    for (const lease of leases) this.put(lease);
  }

  #forget(id: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#hash.lease(-1, lease);
    if (lease.ttlMs > GRACE_MS) this.#longCount--;
    this.#leases.delete(id);
  }
}
