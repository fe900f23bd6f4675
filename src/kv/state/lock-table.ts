// Locks and semaphores: each has one or more permits, and a FIFO queue of waiters. Each claim has
// its own lease, and ends with it.
import type { Claim } from './records.ts';
import type { StateHash } from './state-hash.ts';

interface Lock {
  readonly limit: number;
  /** All claims by their ids, in order of arrival. */
  readonly claims: Map<string, Claim>;
  /** The claims that hold a permit, by token. */
  readonly holders: Map<number, Claim>;
  readonly waiting: WaitQueue;
}

/** The locks as a snapshot stores them. */
export interface StoredLocks {
  readonly lastToken: number;
  readonly locks: readonly (readonly [limit: number, claims: readonly Claim[]])[];
}

/** Tokens count in microseconds, so that a million locks a second do not overtake the clock. */
const TOKENS_PER_MS = 1000;

export class LockTable {
  readonly #hash: StateHash;
  readonly #locks = new Map<string, Lock>();
  readonly #byLease = new Map<number, Claim>();
  #lastToken = 0;
  /** An estimate. */
  heapBytes = 0;

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get lastToken(): number {
    return this.#lastToken;
  }

  get names(): readonly string[] {
    return [...this.#locks.keys()];
  }

  find(lock: string, claim: string): Claim | undefined {
    return this.#locks.get(lock)?.claims.get(claim);
  }

  ofLease(lease: number): Claim | undefined {
    return this.#byLease.get(lease);
  }

  /** The number of permits. Undefined while the lock is free. */
  limitOf(lock: string): number | undefined {
    return this.#locks.get(lock)?.limit;
  }

  isFull(name: string): boolean {
    const lock = this.#locks.get(name);
    return lock !== undefined && lock.holders.size >= lock.limit;
  }

  isHeld(lock: string, token: number): boolean {
    return this.#locks.get(lock)?.holders.has(token) === true;
  }

  holders(lock: string): readonly Claim[] {
    return [...(this.#locks.get(lock)?.holders.values() ?? [])];
  }

  /** The waiting claims, in order of arrival. */
  *waiters(lock: string): Iterable<Claim> {
    for (const claim of this.#locks.get(lock)?.claims.values() ?? []) {
      if (claim.token === 0) yield claim;
    }
  }

  /** The number of waiting claims. */
  waiting(name: string): number {
    const lock = this.#locks.get(name);
    return lock === undefined ? 0 : lock.claims.size - lock.holders.size;
  }

  /** Adds a claim to the queue. The first claim to a lock sets its number of permits. */
  add(claim: Claim, limit: number): void {
    const known = this.#locks.get(claim.lock);
    const lock = known ?? {
      limit,
      claims: new Map(),
      holders: new Map(),
      waiting: new WaitQueue(),
    };
    if (known === undefined) {
      this.#locks.set(claim.lock, lock);
      this.#hash.lock(1, claim.lock, limit);
    }
    this.#put(lock, claim);
    this.heapBytes += heapBytesOf(claim);
  }

  /** Removes the claim of a lease. Returns its lock. */
  end(lease: number): string | undefined {
    const claim = this.#byLease.get(lease);
    const lock = claim && this.#locks.get(claim.lock);
    if (claim === undefined || lock === undefined) return undefined;
    this.#hash.claim(-1, claim);
    this.#byLease.delete(lease);
    this.heapBytes -= heapBytesOf(claim);
    lock.claims.delete(claim.claim);
    lock.holders.delete(claim.token);
    lock.waiting.delete(lease);
    if (lock.claims.size === 0) {
      this.#locks.delete(claim.lock);
      this.#hash.lock(-1, claim.lock, lock.limit);
    }
    return claim.lock;
  }

  /** The first claim in the queue, if the lock has a free permit. */
  next(name: string): Claim | undefined {
    const lock = this.#locks.get(name);
    if (lock === undefined || lock.holders.size >= lock.limit) return undefined;
    const lease = lock.waiting.first();
    return lease === undefined ? undefined : this.#byLease.get(lease);
  }

  /**
   * A token, or the ID of a lease. It also follows the clock, so that it exceeds all earlier ones
   * even after a restore from a backup.
   */
  nextNumber(timeMs: number, least: number = 0): number {
    this.#lastToken = Math.max(this.#lastToken + 1, Math.floor(timeMs * TOKENS_PER_MS), least);
    return this.#lastToken;
  }

  /** Grants a waiting claim a permit. */
  grant(claim: Claim, timeMs: number): Claim {
    const granted = { ...claim, token: this.nextNumber(timeMs) };
    const lock = this.#locks.get(claim.lock);
    if (lock === undefined) return granted;
    this.#hash.claim(-1, claim);
    lock.waiting.delete(claim.lease);
    this.#put(lock, granted);
    return granted;
  }

  all(): StoredLocks {
    const locks = [...this.#locks.values()];
    return {
      lastToken: this.#lastToken,
      locks: locks.map(({ claims, limit }) => [limit, [...claims.values()]]),
    };
  }

  /** Replaces all locks. */
  restore({ lastToken, locks }: StoredLocks): void {
    for (const lease of [...this.#byLease.keys()]) this.end(lease);
    this.#lastToken = lastToken;
    for (const [limit, claims] of locks) {
      for (const claim of claims) this.add(claim, limit);
    }
  }

  #put(lock: Lock, claim: Claim): void {
    this.#hash.claim(1, claim);
    this.#byLease.set(claim.lease, claim);
    lock.claims.set(claim.claim, claim);
    if (claim.token > 0) lock.holders.set(claim.token, claim);
    else lock.waiting.add(claim.lease);
  }
}

/** A FIFO queue of leases, from which any can be removed. */
class WaitQueue {
  readonly #leases = new Set<number>();
  /**
   * The iterator is kept. A new one would skip every deleted lease again, which is slow in a long
   * queue.
   */
  #iterator = this.#leases.values();
  #first: number | undefined;

  add(lease: number): void {
    this.#leases.add(lease);
  }

  delete(lease: number): void {
    this.#leases.delete(lease);
  }

  first(): number | undefined {
    while (this.#first === undefined || !this.#leases.has(this.#first)) {
      if (this.#leases.size === 0) return undefined;
      this.#first = this.#iterator.next().value;
      // An exhausted iterator does not see later additions.
      if (this.#first === undefined) this.#iterator = this.#leases.values();
    }
    return this.#first;
  }
}

/** Most claims are the only one to their lock, so each counts with the tables of a lock. */
function heapBytesOf({ about, claim, lock }: Claim): number {
  return 900 + 2 * (about.length + claim.length + lock.length);
}
