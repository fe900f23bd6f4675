// A lease that is renewed for as long as its process runs and can reach the cluster.
import type { Clock } from '../../contracts/index.ts';
import { grantLease, type KvProposer } from '../../kv/index.ts';
import { checkArgument, checkOptions } from '../../lib/check-arguments.ts';
import type { HeldLease } from './held-lease.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { DEFAULT_TTL_MS, LEASE_RULES, PROPOSER } from './lock-options.ts';

/** The options of `KeptLease.grant`. */
export interface KeptLeaseOptions {
  /**
   * How long the lease lasts after the last renewal, in ms, from 100 to 86 400 000. It is renewed
   * three times per TTL. Default 10 000.
   */
  readonly ttlMs?: number | undefined;
  /** Aborts the wait for the grant. It does not revoke the lease. */
  readonly signal?: AbortSignal | undefined;
  /** Default: the system clock. Tests use a `ManualClock`. */
  readonly clock?: Clock | undefined;
}

/**
 * A lease that renews itself. Keys that are written with its `id` exist for as long as this process
 * runs and can reach the cluster.
 */
export class KeptLease implements AsyncDisposable {
  readonly #keeper: LeaseKeeper;
  readonly #holding: HeldLease;
  #revoked: Promise<void> | undefined;

  /**
   * Grants a lease and begins to renew it. Rejects with the errors of `propose`, with
   * ERR_QUEUE_FULL when there are too many leases, and with ERR_INVALID_OPTION.
   */
  static async grant(proposer: KvProposer, options: KeptLeaseOptions = {}): Promise<KeptLease> {
    checkArgument('KeptLease.grant: proposer', proposer, PROPOSER);
    checkOptions('KeptLease.grant', options, LEASE_RULES);
    const { clock, signal, ttlMs = DEFAULT_TTL_MS } = options;
    const keeper = new LeaseKeeper(proposer, clock);
    const sent = keeper.now();
    const id = await grantLease(proposer, ttlMs, { signal });
    return new KeptLease(keeper, keeper.keep(id, ttlMs, sent));
  }

  private constructor(keeper: LeaseKeeper, holding: HeldLease) {
    this.#keeper = keeper;
    this.#holding = holding;
  }

  /** Pass it as the option `lease` of a write. */
  get id(): number {
    return this.#holding.id;
  }

  /**
   * Aborts with ERR_LEASE_LOST when the lease has ended, or may have ended because it could not be
   * renewed in time. It does not abort after `revoke`.
   */
  get signal(): AbortSignal {
    return this.#holding.signal;
  }

  /**
   * Returns how long the lease is guaranteed to last without another renewal, in ms. At 0, stop all
   * work that needs the lease. It reads this process's clocks, so it is correct even right after
   * the event loop was blocked, when `signal` has not aborted yet.
   */
  remainingMs(): number {
    return this.#holding.remainingMs();
  }

  /**
   * Revokes the lease, which deletes its keys. Resolves when the cluster has confirmed that. If the
   * cluster is unreachable, it resolves after `ttlMs`, when the unrenewed lease has expired.
   */
  revoke(): Promise<void> {
    this.#revoked ??= this.#keeper.revoke(this.#holding);
    return this.#revoked;
  }

  /** Calls `revoke`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke();
  }
}
