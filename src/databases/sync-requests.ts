// What others ask of a running stream. A request stays open over errors and new attempts.
import type { Clock } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkOptions, type Rules, SIGNAL, wholeNumber } from '../lib/check-arguments.ts';
import type { StreamSession } from './stream-session.ts';

export interface SyncWaitOptions {
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined;
  /** Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

interface Request {
  /** Undefined: it waits until the target has everything. */
  readonly work: ((session: StreamSession, signal: AbortSignal) => Promise<void>) | undefined;
  readonly resolve: () => void;
  readonly reject: (error: CoxswainError) => void;
}

const RULES: Rules = {
  signal: SIGNAL,
  timeoutMs: wholeNumber(0),
};

export class SyncRequests {
  readonly #clock: Clock;
  readonly #wake: () => void;
  readonly #open = new Set<Request>();

  /** `wake` is called when there is something to do. */
  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  add(call: string, options: SyncWaitOptions, work: Request['work']): Promise<void> {
    checkOptions(call, options, RULES);
    const { signal, timeoutMs } = options;
    return new Promise((resolve, reject) => {
      const settle = (finish: () => void) => () => {
        this.#open.delete(request);
        cancel?.();
        signal?.removeEventListener('abort', abort);
        finish();
      };
      const request: Request = {
        work,
        resolve: settle(resolve),
        reject: (error) => settle(() => reject(error))(),
      };
      const end = (code: 'ERR_ABORTED' | 'ERR_TIMEOUT', message: string) =>
        request.reject(new CoxswainError(code, `${call}: ${message}`, { retryable: true }));
      const abort = () => end('ERR_ABORTED', 'the caller has ended the wait');
      const late = () => end('ERR_TIMEOUT', `not done within ${timeoutMs} ms`);
      const cancel = timeoutMs === undefined ? undefined : this.#clock.after(timeoutMs, late);
      this.#open.add(request);
      signal?.addEventListener('abort', abort, { once: true });
      if (signal?.aborted === true) abort();
      this.#wake();
    });
  }

  /** Takes one step, and settles what was asked for before it. Returns what the step returns. */
  async serve(session: StreamSession, signal: AbortSignal): Promise<boolean> {
    const asked = [...this.#open];
    for (const { resolve, work } of asked) {
      if (work === undefined) continue;
      await work(session, signal);
      resolve();
    }
    const isComplete = await session.step(signal);
    for (const { resolve, work } of asked) if (isComplete && work === undefined) resolve();
    return isComplete;
  }

  rejectAll(error: CoxswainError): void {
    for (const { reject } of [...this.#open]) reject(error);
  }
}
