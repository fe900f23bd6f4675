// The failure detector for one remote site. The site is lost once requests to all of its addresses
// have failed for a grace period, or once an expected request from it is overdue.
import type { Clock } from '../../contracts/index.ts';

/** A restart or a single reset is over sooner than this, and is not worth reporting. */
const GRACE_MS = 2000;

export class FailureDetector {
  readonly #clock: Clock;
  readonly #addresses: number;
  /** The addresses that have failed since the last contact, and the time of the first failure. */
  readonly #failed = new Set<string>();
  #failedMs = 0;
  #reason: string | undefined;

  constructor(clock: Clock, addresses: readonly string[]) {
    this.#clock = clock;
    this.#addresses = new Set(addresses).size;
  }

  /** The reason why the site is considered lost. Undefined while it is not. */
  get reason(): string | undefined {
    return this.#reason;
  }

  recordContact(): void {
    this.#failed.clear();
    this.#reason = undefined;
  }

  failed(address: string, reason: string): void {
    const nowMs = this.#clock.now();
    if (this.#failed.size === 0) this.#failedMs = nowMs;
    this.#failed.add(address);
    const isLost = this.#failed.size >= this.#addresses && nowMs - this.#failedMs >= GRACE_MS;
    if (isLost) this.#reason = reason;
  }

  lose(reason: string): void {
    this.#reason = reason;
  }
}
