// The pending calls on a running stream, such as `caughtUp`. A request survives errors and retries.
import type { Clock } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { whenAborted, withWaitOptions } from '../../host/index.ts';
import { ANY_TIMEOUT_MS, type Rules, SIGNAL } from '../../lib/check-arguments.ts';
import type { StreamSession } from './stream-session.ts';

/** The limits of a call that waits for the stream, such as `caughtUp`. */
export interface SyncWaitOptions {
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined;
  /** Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

export const SYNC_WAIT: Rules = {
  signal: SIGNAL,
  timeoutMs: ANY_TIMEOUT_MS,
};

export type SessionWork<T> = (session: StreamSession, signal: AbortSignal) => Promise<T>;

/** Whether a request fails with this error, instead of waiting until it has passed. */
export type GivesUp = (error: CoxswainError) => boolean;

interface Request {
  /** Undefined: it waits until the target has everything. */
  readonly work: SessionWork<unknown> | undefined;
  readonly givesUp: GivesUp;
  readonly resolve: (value?: unknown) => void;
  readonly reject: (error: unknown) => void;
  failures: number;
}

/** The first such error may only mean that a table has changed, and the next session knows that. */
const MAX_STRICT_FAILURES = 2;

export class SyncRequests {
  readonly #clock: Clock;
  readonly #wake: () => void;
  readonly #reason: () => string | undefined;
  readonly #open = new Set<Request>();

  /** `wake` is called when there is something to do. `reason` says why the stream is held up. */
  constructor(clock: Clock, wake: () => void, reason: () => string | undefined) {
    this.#clock = clock;
    this.#wake = wake;
    this.#reason = reason;
  }

  /** Runs the work of a public call within the limits that its caller has set. */
  limit<T>(
    call: string,
    options: SyncWaitOptions,
    work: (signal: AbortSignal) => Promise<T>,
    rules: Rules = SYNC_WAIT,
  ): Promise<T> {
    const cause = () => {
      const reason = this.#reason();
      return reason === undefined ? undefined : new Error(reason);
    };
    return withWaitOptions(call, options, { clock: this.#clock, rules, cause }, work);
  }

  add<T = void>(
    work: SessionWork<T> | undefined,
    signal: AbortSignal,
    givesUp: GivesUp,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      signal.throwIfAborted();
      const settle = (how: (value: never) => void) => (value: unknown) => {
        this.#open.delete(request);
        leave();
        how(value as never);
      };
      const request = {
        work,
        givesUp,
        failures: 0,
        resolve: settle(resolve),
        reject: settle(reject),
      };
      const leave = whenAborted(signal, () => request.reject(signal.reason));
      this.#open.add(request);
      this.#wake();
    });
  }

  /** Runs one step, and settles the requests that preceded it. Returns the step's result. */
  async serve(session: StreamSession, signal: AbortSignal): Promise<boolean> {
    const pending = [...this.#open];
    for (const request of pending) {
      if (request.work === undefined || !this.#open.has(request)) continue;
      request.resolve(await request.work(session, signal));
    }
    const waiting = pending.filter(({ work }) => work === undefined);
    const isComplete = await session.step(waiting.length > 0, signal);
    if (isComplete) for (const { resolve } of waiting) resolve();
    return isComplete;
  }

  /** Reports a failed attempt or a suspended table to the requests that may give up. */
  fail(error: CoxswainError): void {
    for (const request of [...this.#open]) {
      if (request.givesUp(error) && ++request.failures >= MAX_STRICT_FAILURES)
        request.reject(error);
    }
  }

  rejectAll(error: CoxswainError): void {
    for (const { reject } of [...this.#open]) reject(error);
  }
}
