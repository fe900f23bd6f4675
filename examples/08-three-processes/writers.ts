// Writers that create one key after the other. They repeat nothing themselves: when a member
// fails, the client turns to another one, and each write is still applied exactly once.
import type { KvClient } from 'coxswain/kv';

const WRITERS = 16;

export class Writers {
  /** The keys that the cluster has confirmed. Each has its name as its value. */
  readonly confirmed: string[] = [];
  #lastMs = performance.now();
  #longestPauseMs = 0;
  #isOver = false;
  readonly #keys: KvClient<string>;
  readonly #running: Promise<unknown>;

  constructor(keys: KvClient<string>) {
    this.#keys = keys;
    const writers = Array.from({ length: WRITERS }, (_, writer) => this.#write(writer));
    this.#running = Promise.all(writers);
  }

  /** The longest time in which nothing was confirmed, since this was asked before. */
  takeLongestPauseMs(): number {
    const longest = this.#longestPauseMs;
    this.#longestPauseMs = 0;
    return longest;
  }

  /** Resolves when each has its last answer. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  async #write(writer: number): Promise<void> {
    for (let number = 0; !this.#isOver; number++) {
      const key = `${writer}-${number}`;
      await this.#keys.set(key, key);
      const nowMs = performance.now();
      this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - this.#lastMs);
      this.#lastMs = nowMs;
      this.confirmed.push(key);
    }
  }
}
