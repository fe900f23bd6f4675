// The lease of one consumer, as that consumer counts it.
//
// It counts from the moment at which the last successful renewal was sent, which is before the
// cluster begins to count. So signals abort before another consumer gets a message.
//
// Exchanges renew the lease. If they fail or wait, the command `keep-lease` does: see
// `../supervision/kept-leases.ts`.
import type { Cancel, Clock, WaitOptions } from '../../../contracts/index.ts';

export interface OwnLeaseParts {
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly holdsMessages: () => boolean;
  readonly keep: (options: WaitOptions) => Promise<boolean>;
  readonly expired: () => void;
}

export const RENEWALS_PER_LEASE = 4;
/** Clocks differ in speed, and timers are late. */
const TRUSTED_SHARE = 0.9;
const OVERDUE_SHARE = 0.4;
const RETRY_SHARE = 0.1;

export class OwnLease {
  /** When the last successful renewal was sent. */
  renewedMs = 0;
  readonly #parts: OwnLeaseParts;
  readonly #ended = new AbortController();
  #cancelLook: Cancel | undefined;
  #isKeeping = false;

  constructor(parts: OwnLeaseParts) {
    this.#parts = parts;
  }

  get expiryMs(): number {
    return this.renewedMs + TRUSTED_SHARE * this.#parts.leaseMs;
  }

  renewed(sentMs: number): void {
    this.renewedMs = Math.max(this.renewedMs, sentMs);
  }

  /** Call it when the consumer may have got messages. */
  watch(): void {
    if (this.#cancelLook === undefined) this.#look();
  }

  end(): void {
    this.#cancelLook?.();
    this.#ended.abort();
  }

  readonly #look = (): void => {
    const { clock, expired, holdsMessages, leaseMs } = this.#parts;
    const nowMs = clock.now();
    this.#cancelLook = undefined;
    if (!holdsMessages()) return;
    const isExpired = nowMs >= this.expiryMs;
    let nextMs = this.renewedMs + OVERDUE_SHARE * leaseMs;
    if (nowMs >= nextMs) {
      // After the expiry, this can still save the results of handlers that have ended.
      if (!this.#isKeeping) void this.#keep(nowMs);
      nextMs = nowMs + (isExpired ? OVERDUE_SHARE : RETRY_SHARE) * leaseMs;
    }
    if (isExpired) expired();
    else nextMs = Math.min(nextMs, this.expiryMs);
    this.#cancelLook = clock.after(Math.ceil(nextMs - nowMs), this.#look);
  };

  async #keep(sentMs: number): Promise<void> {
    const { clock, keep, leaseMs } = this.#parts;
    const timeoutMs = Math.ceil(OVERDUE_SHARE * leaseMs);
    this.#isKeeping = true;
    // The exchanges fail for the same reason, and log it.
    const isKept = await keep({ signal: this.#ended.signal, timeoutMs }).catch(() => false);
    this.#isKeeping = false;
    // Another consumer may have got the messages before a later answer.
    if (isKept && clock.now() < this.expiryMs) this.renewed(sentMs);
  }
}
