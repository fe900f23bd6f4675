// The holder's state for one lease: how long it is guaranteed to last, and when to renew it.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { guaranteedMs, type LeaseInstant, readClocks } from './lease-time.ts';

export class HeldLease {
  readonly id: number;
  readonly ttlMs: number;
  readonly #clock: Clock;
  /** Created lazily: it is the costliest part, and most locks are released without using it. */
  #controller: AbortController | undefined;
  #lost: CoxswainError | undefined;
  /** The send time of the latest renewal that the cluster has confirmed. */
  #sent: LeaseInstant;
  #isOver = false;
  /** When to renew the lease, by the monotonic clock. */
  dueMs = 0;
  /** From this time on, it is renewed in a batch with other leases that are due. */
  readyMs = 0;
  /** Called when the lease is lost, before `signal` aborts. */
  onLost: (() => void) | undefined;
  /** Aborts when the cluster is replaced. From then on, `id` may be another holder's. */
  valid: AbortSignal | undefined;

  /** `sent` is when the lease was requested. */
  constructor(id: number, ttlMs: number, sent: LeaseInstant, clock: Clock) {
    this.id = id;
    this.ttlMs = ttlMs;
    this.#clock = clock;
    this.#sent = sent;
    this.renewed(sent);
  }

  /** Aborts with ERR_LEASE_LOST. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#lost !== undefined) this.#controller.abort(this.#lost);
    }
    return this.#controller.signal;
  }

  /** Returns 0 once the lease may have expired, or was lost or given up. */
  remainingMs(): number {
    return this.#isOver ? 0 : this.leaseMs();
  }

  /** How long the last renewal lasts, even if the lease was given up since. */
  leaseMs(): number {
    return Math.max(0, guaranteedMs(this.ttlMs, this.#sent, readClocks(this.#clock)));
  }

  /** Why the lease was lost. */
  get lost(): CoxswainError | undefined {
    return this.#lost;
  }

  /** Records that the cluster has confirmed the renewal sent at this time. */
  renewed(sent: LeaseInstant): void {
    if (sent.monotonicMs < this.#sent.monotonicMs) return;
    this.#sent = sent;
    this.dueMs = sent.monotonicMs + this.ttlMs / 3;
    this.readyMs = sent.monotonicMs + this.ttlMs / 6;
  }

  /** Schedules another renewal for this time, unless one is confirmed earlier. */
  retryAt(atMs: number): void {
    this.dueMs = atMs;
    this.readyMs = atMs;
  }

  lose(message: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#lost = new CoxswainError('ERR_LEASE_LOST', message);
    this.onLost?.();
    this.#controller?.abort(this.#lost);
  }

  /** Records that the holder has given up the lease, so `signal` no longer aborts. */
  end(): void {
    this.#isOver = true;
  }
}
