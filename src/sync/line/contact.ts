// Decides when another site counts as lost, and when it is back.
import type { Cancel, Clock } from '../../contracts/index.ts';

/** A restart or a single reset is over sooner, and nobody needs to hear of it. */
const GRACE_MS = 2000;

export class Contact {
  readonly #clock: Clock;
  readonly #addresses: number;
  /** The addresses that have failed since the site was last heard, and when the first one did. */
  readonly #failed = new Set<string>();
  #failedMs = 0;
  #reason: string | undefined;
  #timer: Cancel | undefined;

  constructor(clock: Clock, addresses: readonly string[]) {
    this.#clock = clock;
    this.#addresses = new Set(addresses).size;
  }

  /** Why the site counts as lost. Undefined while it does not. */
  get reason(): string | undefined {
    return this.#reason;
  }

  heard(): void {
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

  /** The site is lost unless it is heard within `ms`. This replaces an earlier expectation. */
  expect(ms: number, reason: string, onLost: () => void): void {
    this.close();
    this.#timer = this.#clock.after(ms, () => {
      this.#reason = reason;
      onLost();
    });
  }

  close(): void {
    this.#timer?.();
    this.#timer = undefined;
  }
}
