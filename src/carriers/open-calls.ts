// Ends calls that wait: when nobody waits for them any more, when their time is over, or all at
// once.
import type { AskOptions, Clock } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkInteger, checkObject, systemClock, withDeadline } from '../host/index.ts';
import { checkArgument, MAX_TIMER_MS, SIGNAL } from '../lib/check-arguments.ts';

type Call<T> = (signal: AbortSignal) => Promise<T>;

export class OpenCalls {
  readonly #closing = new AbortController();
  readonly #closed: () => CoxswainError;
  readonly #clock: Pick<Clock, 'after'>;

  /** `closed` creates the error for calls after `close`, and for those that it ends. */
  constructor(closed: () => CoxswainError, clock: Pick<Clock, 'after'> = systemClock) {
    this.#closed = closed;
    this.#clock = clock;
  }

  /** Rejects as soon as `signal` ends the call, whether or not `call` listens to its own. */
  answer<T>(signal: AbortSignal, call: Call<T>): Promise<T> {
    const [clock, closing] = [this.#clock, this.#closing.signal];
    const deadline = { aborted, clock, closing, late: this.#closed, ms: undefined, signal };
    return withDeadline(deadline, call);
  }

  /** The same with the options of `SyncCarrier.ask`. `who` names the other side in a timeout. */
  async ask<T>(who: string, options: AskOptions, call: Call<T>): Promise<T> {
    checkObject('options', options);
    const { signal, timeoutMs: ms } = options;
    checkInteger('timeoutMs', ms, 1, MAX_TIMER_MS);
    if (signal !== undefined) checkArgument('signal', signal, SIGNAL);
    const [clock, closing] = [this.#clock, this.#closing.signal];
    const late = () => {
      const text = `${who} did not answer within ${ms} ms`;
      return new CoxswainError('ERR_TIMEOUT', text, { retryable: true });
    };
    return await withDeadline({ aborted, clock, closing, late, ms, signal }, call);
  }

  close(): void {
    this.#closing.abort(this.#closed());
  }
}

function aborted(cause: unknown): CoxswainError {
  const text = 'nobody waits for the answer any more';
  return new CoxswainError('ERR_ABORTED', text, { cause, retryable: true });
}
