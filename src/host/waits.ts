// Public calls that wait until a condition holds. Their owner says when it may have changed.
import type { Clock, WaitOptions } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { ANY_TIMEOUT_MS, checkArgument, isObject, SIGNAL } from '../lib/check-arguments.ts';
import { withDeadline } from './deadline.ts';
import { whenAborted } from './when-aborted.ts';

const DEFAULT_MS = 30_000;
const RETRYABLE = { outcome: 'not-applied', retryable: true } as const;

interface Waiting {
  /** Returns true once the call has settled. */
  readonly look: () => boolean;
  readonly fail: (error: CoxswainError) => void;
}

export class Waits {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #waiting = new Set<Waiting>();
  #closed: CoxswainError | undefined;

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  /**
   * Resolves with the first result of `find` that is not undefined. `what` says in the error of a
   * timeout what had not happened. Rejects with what `find` throws.
   */
  async until<T>(
    find: () => T | undefined,
    what: () => string,
    options: WaitOptions = {},
  ): Promise<T> {
    checkArgument('options', options, { accepted: 'an object', accepts: isObject });
    const { signal, timeoutMs: ms = DEFAULT_MS } = options;
    checkArgument('timeoutMs', ms, ANY_TIMEOUT_MS);
    if (signal !== undefined) checkArgument('signal', signal, SIGNAL);
    const late = () => new CoxswainError('ERR_TIMEOUT', `within ${ms} ms, ${what()}`, RETRYABLE);
    const aborted = (cause: unknown) =>
      new CoxswainError('ERR_ABORTED', 'the call was aborted', { ...RETRYABLE, cause });
    const deadline = { aborted, clock: this.#clock, late, ms, signal };
    return await withDeadline(deadline, (signal) => this.#found(find, signal));
  }

  /** Checks all conditions again. */
  look(): void {
    for (const waiting of [...this.#waiting]) if (waiting.look()) this.#waiting.delete(waiting);
  }

  /** Rejects the calls that wait, and later ones that would have to, with `error`. */
  close(error: CoxswainError): void {
    this.#closed = error;
    for (const { fail } of this.#waiting) fail(error);
    this.#waiting.clear();
  }

  #found<T>(find: () => T | undefined, signal: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      const look = () => {
        try {
          const found = find();
          if (found !== undefined) resolve(found);
          return found !== undefined;
        } catch (error) {
          reject(error);
          return true;
        }
      };
      if (look()) return;
      if (this.#closed !== undefined) return reject(this.#closed);
      const waiting = { look, fail: reject };
      this.#waiting.add(waiting);
      whenAborted(signal, () => this.#waiting.delete(waiting));
    });
  }
}
