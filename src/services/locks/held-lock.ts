// A lock as its holder sees it.
import type { LockCondition } from '../../kv/index.ts';
import { assert } from '../../lib/assert.ts';
import type { Hold } from './hold.ts';
import type { Tenure } from './tenure.ts';

/** A lock that this process holds. It is renewed until `release`. */
export interface HeldLock extends AsyncDisposable {
  readonly name: string;
  /**
   * The fencing token: it is larger than that of every earlier holder. Send it with each write to
   * another system, and have that system reject a token smaller than one it has seen. A paused
   * process may not know that another process now holds the lock.
   */
  readonly token: number;
  /**
   * A condition for `KvClient.set` and `proposeWrites`: the write is refused once the lock is no
   * longer held. In a recurring job, pass this object itself: a copy is accepted until the job's
   * lock ends, even after `release()`.
   */
  readonly condition: LockCondition;
  /** The id of its lease. Keys that are written with it are deleted when the lock is released. */
  readonly lease: number;
  /**
   * Aborts with ERR_LEASE_LOST when the lock is or may be lost, after `maxHoldMs`, and when the
   * member closes. After a process pause, it may abort late.
   */
  readonly signal: AbortSignal;
  /**
   * Returns how long the lock is guaranteed to be held, in ms, by this process's clocks. At 0, stop
   * all work that needs the lock.
   */
  remainingMs(): number;
  /**
   * Resolves when others can acquire the lock. If the cluster is unreachable, it resolves after the
   * lease's TTL, when the lease has expired. It never rejects.
   */
  release(): Promise<void>;
}

/** Several locks that were acquired in one call. They are lost and released together. */
export interface HeldLocks
  extends Pick<HeldLock, 'signal' | 'remainingMs' | 'release'>,
    AsyncDisposable {
  /** The names, sorted. */
  readonly names: readonly string[];
  /** The largest fencing token of the locks. It exceeds that of every earlier holder of any. */
  readonly token: number;
  /** Conditions for `proposeWrites`: the transaction is refused once any lock is no longer held. */
  readonly conditions: readonly LockCondition[];
}

abstract class Handle {
  readonly #tenure: Tenure;

  constructor(tenure: Tenure) {
    this.#tenure = tenure;
  }

  static holdsOf(held: HeldLock): readonly Hold[] {
    assert(#tenure in held, 'a lock comes from Locks');
    return held.#tenure.holds;
  }

  get signal(): AbortSignal {
    return this.#tenure.signal();
  }

  // These two are bound, because work often destructures its argument.
  readonly remainingMs = (): number => this.#tenure.remainingMs();
  readonly release = (): Promise<void> => this.#tenure.release();

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

export class OwnLock extends Handle implements HeldLock {
  readonly name: string;
  readonly token: number;
  readonly lease: number;
  readonly #outerCondition: LockCondition | undefined;

  /** With `outer`, the condition names that lock, which is the one that keeps other work out. */
  constructor(tenure: Tenure, outer?: Hold) {
    super(tenure);
    const own = tenure.holds[0] as Hold;
    this.name = own.name;
    this.token = own.token;
    this.lease = own.holding.id;
    if (outer === undefined) return;
    const condition = { lock: outer.name, token: outer.token };
    // The outer lock outlasts `release`, but a condition that was read earlier must not.
    own.onRevoked = () => {
      // Unlike an assignment, this does not throw if the work has frozen the object.
      Reflect.set(condition, 'lock', own.name);
      Reflect.set(condition, 'token', own.token);
    };
    this.#outerCondition = condition;
  }

  get condition(): LockCondition {
    return this.#outerCondition ?? { lock: this.name, token: this.token };
  }
}

export class OwnLocks extends Handle implements HeldLocks {
  readonly names: readonly string[];
  readonly token: number;
  readonly conditions: readonly LockCondition[];

  constructor(tenure: Tenure) {
    super(tenure);
    this.names = tenure.holds.map(({ name }) => name).sort();
    this.token = Math.max(...tenure.holds.map(({ token }) => token));
    this.conditions = tenure.holds.map(({ name: lock, token }) => ({ lock, token }));
  }
}
