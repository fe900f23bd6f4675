// The time of the system, with jumps: nobody waits for an hourly sweep, or for a silent connection.
import type { Clock } from 'coxswain';

/** A library that needs longer to give up a silent connection is left waiting, and so fails. */
const HURRIED = { minMs: 5000, maxMs: 300_000 };
/** By then, the other connections have usually had their answers. */
const GRACE_MS = 30;

export class JumpingClock implements Clock {
  aheadMs = 0;
  readonly #timeouts = new Set<() => void>();

  now(): number {
    return performance.now() + this.aheadMs;
  }

  wallMs(): number {
    return Date.now();
  }

  after(delayMs: number, callback: () => void): () => void {
    const cancel = () => {
      clearTimeout(timer);
      this.#timeouts.delete(expire);
    };
    const expire = () => {
      cancel();
      callback();
    };
    const timer = setTimeout(expire, delayMs);
    if (delayMs >= HURRIED.minMs && delayMs <= HURRIED.maxMs) this.#timeouts.add(expire);
    return cancel;
  }

  soon(callback: () => void): void {
    setImmediate(callback);
  }

  /** Makes the timeouts that are running now expire in a moment. */
  hurry(): void {
    const running = [...this.#timeouts];
    setTimeout(() => {
      for (const expire of running) if (this.#timeouts.has(expire)) expire();
    }, GRACE_MS);
  }
}
