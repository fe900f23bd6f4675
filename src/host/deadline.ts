// Pauses, and work that is given up when its time is over or its caller has left. The work may
// ignore its signal: then it is left behind, and its result is dropped.
import type { Cancel, Clock, WaitOptions } from '../contracts/index.ts';
import { CoxswainError, type Outcome } from '../errors.ts';
import { checkOptions, type Rules, WAIT } from '../lib/check-arguments.ts';
import { whenAborted } from './when-aborted.ts';

type Timers = Pick<Clock, 'after'>;
type Work<T> = (signal: AbortSignal) => T | PromiseLike<T>;

/** Resolves after this time, or as soon as `signal` is aborted: check the signal afterwards. */
export function pause(clock: Timers, ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = () => {
      cancel();
      leave();
      resolve();
    };
    const leave = whenAborted(signal, end);
    const cancel = clock.after(ms, end);
  });
}

/** Lets the event loop handle what has arrived. */
export function nextTurn(clock: Pick<Clock, 'soon'>): Promise<void> {
  return new Promise((resolve) => clock.soon(resolve));
}

export interface Deadline {
  readonly clock: Timers;
  /** Undefined: the work may take any time. */
  readonly ms: number | undefined;
  /** Creates the error for work that takes longer. */
  readonly late: () => Error;
  /** Ends the work earlier. */
  readonly signal?: AbortSignal | undefined;
  /** Creates the error for an aborted `signal`. Default: the signal's reason is the error. */
  readonly aborted?: (reason: unknown) => Error;
  /** Ends the work when its owner closes. The signal's reason is the error. */
  readonly closing?: AbortSignal | undefined;
}

/**
 * Settles like `work`, or rejects as soon as the time is over or a signal is aborted. The work's
 * own signal is then aborted with the same error. Work that is aborted already does not start.
 */
export async function withDeadline<T>(deadline: Deadline, work: Work<T>): Promise<T> {
  const { aborted, clock, closing, late, ms, signal } = deadline;
  const controller = new AbortController();
  let reject: (error: unknown) => void = () => undefined;
  const end = (error: unknown) => {
    reject(error);
    controller.abort(error);
  };
  const cancels = [
    whenAborted(signal, () => end(aborted ? aborted(signal?.reason) : signal?.reason)),
    whenAborted(closing, () => end(closing?.reason)),
  ];
  try {
    controller.signal.throwIfAborted();
    return await new Promise<T>((resolve, fail) => {
      reject = fail;
      if (ms !== undefined && ms !== Infinity) cancels.push(clock.after(ms, () => end(late())));
      Promise.resolve(work(controller.signal)).then(resolve, fail);
    });
  } finally {
    for (const cancel of cancels) cancel();
  }
}

/**
 * `withDeadline` for work that only `closing` can end. The work gets that signal itself, because a
 * new one costs as much as a command does.
 */
export async function untilClosing<T>(closing: AbortSignal, work: Work<T>): Promise<T> {
  closing.throwIfAborted();
  let leave: Cancel | undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      leave = whenAborted(closing, () => reject(closing.reason));
      Promise.resolve(work(closing)).then(resolve, reject);
    });
  } finally {
    leave?.();
  }
}

export interface WaitLimits {
  readonly clock: Timers;
  /** Ends the wait when its owner closes. The signal's reason is the error. */
  readonly closing?: AbortSignal | undefined;
  /** Returns what has kept the work from being done so far. A timeout names it. */
  readonly cause?: () => unknown;
  /** What is known of a command that the work has sent. */
  readonly outcome?: Outcome;
  /** Default: `WAIT`. */
  readonly rules?: Rules;
}

/**
 * Runs the work of a public call that takes `{ signal, timeoutMs }`. Rejects with
 * ERR_INVALID_OPTION, or with a retryable ERR_ABORTED or ERR_TIMEOUT. It never throws.
 */
export async function withWaitOptions<T>(
  call: string,
  options: WaitOptions,
  { cause, clock, closing, outcome, rules = WAIT }: WaitLimits,
  work: Work<T>,
): Promise<T> {
  checkOptions(call, options, rules);
  const { signal, timeoutMs: ms } = options;
  const error = (code: 'ERR_ABORTED' | 'ERR_TIMEOUT', what: string, why: unknown) => {
    const message = `${call}: ${what}${why instanceof Error ? `: ${why.message}` : ''}`;
    const details = { retryable: true, cause: why, ...(outcome && { outcome }) };
    return new CoxswainError(code, message, details);
  };
  const aborted = (reason: unknown) => error('ERR_ABORTED', 'the signal was aborted', reason);
  const late = () => error('ERR_TIMEOUT', `not done in ${ms} ms`, cause?.());
  return await withDeadline({ aborted, clock, closing, late, ms, signal }, work);
}
