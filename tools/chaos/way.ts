// What happens to the bytes from one member to another: they pass, slowly, late, or not until the
// fault is over.
import { setMaxListeners } from 'node:events';
import { setTimeout } from 'node:timers/promises';

export interface Trouble {
  readonly isCut?: boolean;
  readonly delayMs?: number;
  readonly bytesPerSec?: number;
  /** Only between network namespaces. A proxy sees no packets. */
  readonly lossPercent?: number;
}

const LONGEST_MS = 2 ** 31 - 1;
const PIECES_PER_SEC = 10;

export class Way {
  #trouble: Trouble = {};
  #changed = new AbortController();

  /** Bytes that wait are checked again. */
  set trouble(trouble: Trouble) {
    this.#trouble = trouble;
    this.#changed.abort();
    this.#changed = new AbortController();
  }

  /** Waits until some of the bytes may pass, and returns how many. */
  async pass(bytes: number): Promise<number> {
    for (;;) {
      const { bytesPerSec, delayMs = 0, isCut = false } = this.#trouble;
      const count = Math.min(bytes, Math.ceil((bytesPerSec ?? Infinity) / PIECES_PER_SEC));
      const dripMs = bytesPerSec === undefined ? 0 : (count / bytesPerSec) * 1000;
      const waitMs = isCut ? LONGEST_MS : delayMs + dripMs;
      if (waitMs === 0 || (await this.#wait(waitMs))) return count;
    }
  }

  async #wait(forMs: number): Promise<boolean> {
    const { signal } = this.#changed;
    // Each connection that is cut waits for this signal.
    setMaxListeners(0, signal);
    try {
      await setTimeout(forMs, undefined, { signal, ref: false });
      return true;
    } catch {
      return false;
    }
  }
}
