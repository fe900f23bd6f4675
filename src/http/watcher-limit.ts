// Limits the watches and claims that wait on a member, in all and for each token.
import type { Cancel } from '../contracts/index.ts';
import type { Principal } from './access/tokens.ts';
import { HttpError } from './common/index.ts';

export class WatcherLimit {
  readonly #max: number;
  readonly #counts = new Map<string | undefined, number>();
  #total = 0;

  constructor(max = 40_000) {
    this.#max = max;
  }

  /** Throws ERR_QUEUE_FULL. Call the result once, when the watchers have ended. */
  add({ name }: Principal, count: number): Cancel {
    const own = (this.#counts.get(name) ?? 0) + count;
    if (this.#total + count > this.#max || (name !== undefined && own > this.#max / 2)) {
      const message = `too many watchers: maxWatchers is ${this.#max}, and a token may use half`;
      throw new HttpError(429, 'ERR_QUEUE_FULL', message, { 'retry-after': '1' });
    }
    const change = (by: number) => {
      this.#total += by;
      this.#counts.set(name, (this.#counts.get(name) ?? 0) + by);
    };
    change(count);
    return () => change(-count);
  }
}
