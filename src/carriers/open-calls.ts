// Aborts pending requests: when their caller cancels, when they time out, or when the carrier
// closes.

import type { AskOptions, Clock } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkObject, systemClock, withDeadline } from '../host/index.ts';
import { checkArgument, MILLISECONDS, SIGNAL } from '../lib/check-arguments.ts';

type AbortableCall<T> = (signal: AbortSignal) => Promise<T>;

export class OpenCalls {
  readonly #closing = new AbortController();
  readonly #closed: () => CoxswainError;
  readonly #clock: Pick<Clock, 'after'>;

  /** `closed` creates the error for requests that `close` aborts, and for later ones. */
  constructor(closed: () => CoxswainError, clock: Pick<Clock, 'after'> = systemClock) {
    this.#closed = closed;
    this.#clock = clock;
  }

  /** Runs an incoming request. Rejects as soon as `signal` aborts, even if `call` ignores that. */
  incoming<T>(signal: AbortSignal, call: AbortableCall<T>): Promise<T> {
    const clock = this.#clock;
    const closing = this.#closing.signal;
    const deadline = { aborted, clock, closing, late: this.#closed, ms: undefined, signal };
    return withDeadline(deadline, call);
  }

  /**
   * Runs an outgoing request in the same way, with a timeout. `who` names the peer in the error.
   */
  async outgoing<T>(who: string, options: AskOptions, call: AbortableCall<T>): Promise<T> {
    checkObject('options', options);
    const { signal, timeoutMs: ms } = options;
    checkArgument('timeoutMs', ms, MILLISECONDS);
    if (signal !== undefined) checkArgument('signal', signal, SIGNAL);
    const clock = this.#clock;
    const closing = this.#closing.signal;
    const late = () => {
      const text = `${who} did not respond within ${ms} ms`;
      return new CoxswainError('ERR_TIMEOUT', text, { retryable: true });
    };
    return await withDeadline({ aborted, clock, closing, late, ms, signal }, call);
  }

  close(): void {
    this.#closing.abort(this.#closed());
  }
}

function aborted(cause: unknown): CoxswainError {
  const text = 'the caller has aborted the request';
  return new CoxswainError('ERR_ABORTED', text, { cause, retryable: true });
}
