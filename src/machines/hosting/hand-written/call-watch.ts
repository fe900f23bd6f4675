// Tells a machine that is stuck from one that is slow: only the slow one ends a call now and then.
import { isThenable } from '../../../host/index.ts';

export class CallWatch {
  /** The number of asynchronous calls that have ended. A chunk of a snapshot counts as one. */
  ended = 0;
  readonly #pending = new Set<{ readonly method: string }>();

  /** The method of the oldest call that has not ended. */
  get pending(): string | undefined {
    const [oldest] = this.#pending;
    return oldest?.method;
  }

  /** Returns the function that ends the call. Calling that again does nothing. */
  begin(method: string): () => void {
    const call = { method };
    this.#pending.add(call);
    return () => {
      if (this.#pending.delete(call)) this.ended++;
    };
  }

  /** Watches the result of a call, if it is a promise. */
  track<T>(method: string, result: T | PromiseLike<T>): T | PromiseLike<T> {
    return isThenable(result) ? Promise.resolve(result).finally(this.begin(method)) : result;
  }
}
