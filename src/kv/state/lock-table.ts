// Locks with one or several places, and those who wait for one. Each claim has a lease of its own:
// when the lease ends, so does the claim.
import type { Claim } from './facts.ts';
import type { StateHash } from './state-hash.ts';

interface Lock {
  readonly limit: number;
  /** All claims by their names, in the order in which they came. */
  readonly claims: Map<string, Claim>;
  /** Those that have a place, by token. */
  readonly holders: Map<number, Claim>;
  readonly waiting: Line;
}

/** What a snapshot has of the locks. */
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

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get lastToken(): number {
    return this.#lastToken;
  }

  find(lock: string, claim: string): Claim | undefined {
    return this.#locks.get(lock)?.claims.get(claim);
  }

  ofLease(lease: number): Claim | undefined {
    return this.#byLease.get(lease);
  }

  /** The number of places. Undefined while nobody holds the lock. */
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

  /** How many wait for a place. */
  waiting(name: string): number {
    const lock = this.#locks.get(name);
    return lock === undefined ? 0 : lock.claims.size - lock.holders.size;
  }

  /** Adds a claim, which waits at first. The first claim to a lock decides about its places. */
  add(claim: Claim, limit: number): void {
    const known = this.#locks.get(claim.lock);
    const lock = known ?? {
      limit,
      claims: new Map(),
      holders: new Map(),
      waiting: new Line(),
    };
    if (known === undefined) {
      this.#locks.set(claim.lock, lock);
      this.#hash.lock(1, claim.lock, limit);
    }
    this.#put(lock, claim);
  }

  /** Removes the claim of a lease. Returns its lock. */
  end(lease: number): string | undefined {
    const claim = this.#byLease.get(lease);
    const lock = claim && this.#locks.get(claim.lock);
    if (claim === undefined || lock === undefined) return undefined;
    this.#hash.claim(-1, claim);
    this.#byLease.delete(lease);
    lock.claims.delete(claim.claim);
    lock.holders.delete(claim.token);
    lock.waiting.delete(lease);
    if (lock.claims.size === 0) {
      this.#locks.delete(claim.lock);
      this.#hash.lock(-1, claim.lock, lock.limit);
    }
    return claim.lock;
  }

  /** Who has waited longest for a lock with a free place. */
  next(name: string): Claim | undefined {
    const lock = this.#locks.get(name);
    if (lock === undefined || lock.holders.size >= lock.limit) return undefined;
    const lease = lock.waiting.first();
    return lease === undefined ? undefined : this.#byLease.get(lease);
  }

  /**
   * Gives the claim a place. Its token follows the clock as well, so that it is larger than all
   * earlier ones even if a backup does not know these.
   */
  grant(claim: Claim, timeMs: number): Claim {
    const token = Math.max(this.#lastToken + 1, Math.floor(timeMs * TOKENS_PER_MS));
    const granted = { ...claim, token };
    const lock = this.#locks.get(claim.lock);
    if (lock === undefined) return granted;
    this.#lastToken = token;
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

  restore({ lastToken, locks }: StoredLocks): void {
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

/** Leases in the order in which they came. */
class Line {
  readonly #leases = new Set<number>();
  /**
   * Goes on from where it was. A new iterator would skip every deleted lease again, which takes
   * long in a long line.
   */
  #places = this.#leases.values();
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
      this.#first = this.#places.next().value;
      // An iterator that has once come to the end stays there.
      if (this.#first === undefined) this.#places = this.#leases.values();
    }
    return this.#first;
  }
}
