// One lease as its holder sees it: how long it is sure to last, and when to renew it.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type Moment, momentOf, sureMs } from './lease-time.ts';

export class Holding {
  readonly id: number;
  readonly ttlMs: number;
  readonly #clock: Clock;
  /** Most locks are released before anybody asks for it, and it costs more than the rest. */
  #controller: AbortController | undefined;
  #lost: CoxswainError | undefined;
  /** When the latest renewal was sent that the cluster has confirmed. */
  #sent: Moment;
  #isOver = false;
  /** When to renew the lease, by the monotonic clock. */
  dueMs = 0;
  /** From this time on it is renewed together with others that are due. */
  readyMs = 0;
  /** Is called when the lease is lost, before `signal` aborts. */
  onLost: (() => void) | undefined;

  /** `sent` is when the lease was asked for. */
  constructor(id: number, ttlMs: number, sent: Moment, clock: Clock) {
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

  /** 0 once the lease may be over, and when it was lost or given up. */
  remainingMs(): number {
    return this.#isOver ? 0 : this.leaseMs();
  }

  /** How long the last renewal lasts, even if the lease was given up since. */
  leaseMs(): number {
    return Math.max(0, sureMs(this.ttlMs, this.#sent, momentOf(this.#clock)));
  }

  /** Why the lease was lost. */
  get lost(): CoxswainError | undefined {
    return this.#lost;
  }

  /** The cluster has confirmed the renewal that was sent then. */
  renewed(sent: Moment): void {
    if (sent.monotonicMs < this.#sent.monotonicMs) return;
    this.#sent = sent;
    this.dueMs = sent.monotonicMs + this.ttlMs / 3;
    this.readyMs = sent.monotonicMs + this.ttlMs / 6;
  }

  /** Renews the lease at this time, unless a renewal is confirmed before. */
  askAgain(atMs: number): void {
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

  /** The holder has given the lease up, so `signal` does not abort any more. */
  end(): void {
    this.#isOver = true;
  }
}
