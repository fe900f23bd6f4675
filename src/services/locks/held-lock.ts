// A lock as its holder sees it.
import type { LockCondition } from '../../kv/index.ts';
import type { Hold } from './hold.ts';
import type { Tenure } from './tenure.ts';

/** A lock that this process holds. It is renewed until `release`. */
export interface HeldLock extends AsyncDisposable {
  readonly name: string;
  /**
   * A number that is larger than that of every earlier holder. Send it with each write to another
   * system, and let that system refuse a smaller one than it has seen: a process that was paused
   * may not know that somebody else holds the lock.
   */
  readonly token: number;
  /** For transactions of `proposeWrites`: they are refused once the lock is not held any more. */
  readonly condition: LockCondition;
  /** The id of its lease. Keys that are written with it are deleted when the lock is released. */
  readonly lease: number;
  /**
   * Aborts with ERR_LEASE_LOST when the lock is lost or may be, after `maxHoldMs`, and when the
   * member closes. It may be late after a pause.
   */
  readonly signal: AbortSignal;
  /**
   * How long the lock is sure to be held, in ms, by this process's own clocks. With 0, do nothing
   * more that needs it.
   */
  remainingMs(): number;
  /**
   * Resolves when others can take the lock. If the cluster cannot be reached, it resolves after the
   * time of the lease, which ends by itself. It never rejects.
   */
  release(): Promise<void>;
}

/** Several locks that were taken in one call. They are lost and released together. */
export interface HeldLocks
  extends Pick<HeldLock, 'signal' | 'remainingMs' | 'release'>,
    AsyncDisposable {
  /** The names, sorted. */
  readonly names: readonly string[];
  /** The largest token of the locks. It is larger than that of every earlier holder of any. */
  readonly token: number;
  /** For transactions of `proposeWrites`: they are refused once any lock is not held any more. */
  readonly conditions: readonly LockCondition[];
}

abstract class Handle {
  readonly #tenure: Tenure;

  constructor(tenure: Tenure) {
    this.#tenure = tenure;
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

  constructor(tenure: Tenure) {
    super(tenure);
    const { holding, name, token } = tenure.holds[0] as Hold;
    this.name = name;
    this.token = token;
    this.lease = holding.id;
  }

  get condition(): LockCondition {
    return { lock: this.name, token: this.token };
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
