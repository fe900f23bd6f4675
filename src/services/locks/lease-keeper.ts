// Renews all leases of one process with a single timer, and batches renewals that are close in
// time.
import type { Cancel, Clock } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { backgroundClock, systemClock, whenAborted, withOutage } from '../../host/index.ts';
import { type KvProposer, renewLeases, revokeLease } from '../../kv/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { BackgroundCleanup, spread } from './background-cleanup.ts';
import { HeldLease } from './held-lease.ts';
import { type LeaseInstant, readClocks } from './lease-time.ts';

const FIRST_RETRY_MS = 20;
const REPLACED = 'has ended, because the cluster was restored from a backup, or was recreated';
const ENDED = 'has ended, or its holder was evicted';

/** A `ClusterClient` tells when the ids of its leases have lost their meaning. */
type LeaseProposer = KvProposer & { readonly leasesValid?: AbortSignal };

export class LeaseKeeper {
  readonly #proposer: LeaseProposer;
  /** A lease alone does not keep the process alive. */
  readonly #background: Clock;
  readonly #clock: Clock;
  readonly #cleanup: BackgroundCleanup;
  readonly #holdings = new Set<HeldLease>();
  #cancel: Cancel | undefined;
  /** Stops listening to `leasesValid`, which this keeper does while it has leases. */
  #leave: Cancel | undefined;
  /** When the timer fires. */
  #wakeMs = Number.POSITIVE_INFINITY;
  /** The number of consecutive failed renewal requests. */
  #failures = 0;

  constructor(proposer: LeaseProposer, clock: Clock | undefined) {
    this.#proposer = proposer;
    this.#background = clock ?? backgroundClock;
    this.#clock = clock ?? systemClock;
    this.#cleanup = new BackgroundCleanup(clock);
  }

  now(): LeaseInstant {
    return readClocks(this.#clock);
  }

  /** Starts renewing the lease. `sent` is when it was requested. */
  keep(id: number, ttlMs: number, sent: LeaseInstant): HeldLease {
    const holding = new HeldLease(id, ttlMs, sent, this.#clock);
    const { leasesValid } = this.#proposer;
    holding.valid = leasesValid;
    if (this.#holdings.size === 0) this.#leave = whenAborted(leasesValid, () => this.#loseAll());
    this.#holdings.add(holding);
    this.#wakeAt(holding.dueMs);
    return holding;
  }

  /**
   * Revokes the lease. Resolves when the cluster has confirmed that, or when the lease must have
   * expired anyway. It never rejects.
   */
  revoke(holding: HeldLease): Promise<void> {
    const { id, ttlMs } = holding;
    holding.end();
    this.#drop(holding);
    return this.#cleanup.finish(async (wait) => {
      if (holding.valid?.aborted !== true) await revokeLease(this.#proposer, id, wait);
    }, ttlMs);
  }

  /** Stops renewing the lease, and notifies its holder. The lease then expires. */
  abandon(holding: HeldLease, reason: string): void {
    this.#drop(holding);
    holding.lose(reason);
  }

  #drop(holding: HeldLease): void {
    this.#holdings.delete(holding);
    if (this.#holdings.size > 0) return;
    this.#stopTimer();
    this.#leave?.();
  }

  #loseAll(): void {
    for (const holding of [...this.#holdings]) {
      this.abandon(holding, `lease ${holding.id} ${REPLACED}`);
    }
  }

  #stopTimer(): void {
    this.#cancel?.();
    this.#wakeMs = Number.POSITIVE_INFINITY;
  }

  #wakeAt(dueMs: number): void {
    if (dueMs >= this.#wakeMs) return;
    this.#stopTimer();
    this.#wakeMs = dueMs;
    const inMs = Math.max(1, Math.ceil(dueMs - this.#clock.now()));
    this.#cancel = this.#background.after(inMs, () => this.#wake());
  }

  #wake(): void {
    this.#wakeMs = Number.POSITIVE_INFINITY;
    const now = this.#clock.now();
    const late: HeldLease[] = [];
    const ready: HeldLease[] = [];
    for (const holding of this.#holdings) {
      if (holding.remainingMs() === 0) late.push(holding);
      else if (now >= holding.readyMs) ready.push(holding);
    }
    // After a pause, the confirmation may be waiting to be read. Let it be handled first.
    if (late.length > 0) this.#background.soon(() => this.#lose(late));
    if (ready.some((each) => now >= each.dueMs)) void this.#renew(ready);
    this.#plan();
  }

  /** Sets the timer for the next renewal or possible expiry, whichever comes first. */
  #plan(): void {
    const now = this.#clock.now();
    let nextMs = Number.POSITIVE_INFINITY;
    for (const holding of this.#holdings) {
      // The timer also detects a lease that may have expired.
      nextMs = Math.min(nextMs, holding.dueMs, now + holding.remainingMs());
    }
    this.#stopTimer();
    this.#wakeAt(nextMs);
  }

  #lose(late: readonly HeldLease[]): void {
    for (const holding of late) {
      if (holding.remainingMs() > 0 || !this.#holdings.has(holding)) continue;
      const reason = `lease ${holding.id} was not renewed in time, and may have ended`;
      this.abandon(holding, withOutage(reason, this.#proposer));
    }
    this.#plan();
  }

  async #renew(holdings: readonly HeldLease[]): Promise<void> {
    const sent = this.now();
    // A response counts until the lease expires. If none arrives, another request follows.
    for (const each of holdings) each.retryAt(sent.monotonicMs + each.ttlMs / 6);
    const longestMs = holdings.reduce((most, each) => Math.max(most, each.remainingMs()), 1);
    const timeoutMs = Math.ceil(longestMs);
    const ids = holdings.map(({ id }) => id);
    try {
      const ended = new Set(await renewLeases(this.#proposer, ids, { timeoutMs }));
      this.#failures = 0;
      for (const each of holdings) {
        if (ended.has(each.id)) this.abandon(each, `lease ${each.id} ${ENDED}`);
        else each.renewed(sent);
      }
    } catch (error) {
      // A member refuses the whole list if the token has lost the namespace of one lease.
      if (holdings.length > 1 && (error as CoxswainError)?.code === 'ERR_ACCESS_DENIED') {
        for (const each of holdings) if (this.#holdings.has(each)) void this.#renew([each]);
        return;
      }
      this.#failures++;
      const now = this.#clock.now();
      const draw = spread(this.#failures + (ids[0] ?? 0));
      for (const each of holdings) {
        const delays = { firstMs: FIRST_RETRY_MS, maxMs: each.ttlMs / 6 };
        const delayMs = retryDelayMs(this.#failures, delays, draw);
        each.retryAt(Math.min(each.dueMs, now + Math.max(1, delayMs)));
      }
    }
    this.#plan();
  }
}
