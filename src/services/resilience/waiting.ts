// Helpers that all policies share: checks of the caller's signal, and errors.
import { CoxswainError, type Outcome } from '../../errors.ts';
import { isTimeout } from '../../host/index.ts';
import { checkArgument, isObject, SIGNAL } from '../../lib/check-arguments.ts';

/** Throws ERR_INVALID_OPTION unless `signal` is an AbortSignal. */
export function checkSignal(call: string, signal: unknown): void {
  if (!(signal instanceof AbortSignal)) checkArgument(`${call}: signal`, signal, SIGNAL);
}

/** Throws ERR_ABORTED if the signal is aborted. Call it only before the work has started. */
export function throwIfAborted(call: string, signal: AbortSignal): void {
  checkSignal(call, signal);
  if (signal.aborted) throw abortedBefore(call, signal.reason);
}

export function abortedBefore(call: string, cause: unknown): CoxswainError {
  const message = `${call}: the signal was aborted before the work began`;
  return new CoxswainError('ERR_ABORTED', message, {
    cause,
    outcome: 'not-applied',
    retryable: true,
  });
}

export function rejected(message: string, retryAfterMs?: number): CoxswainError {
  const wait = retryAfterMs === undefined ? undefined : Math.max(1, Math.ceil(retryAfterMs));
  const text = wait === undefined ? message : `${message}; try again in ${wait} ms`;
  return new CoxswainError('ERR_REJECTED', text, {
    outcome: 'not-applied',
    retryable: true,
    retryAfterMs: wait,
  });
}

/** True if the caller has cancelled. A timeout is not a cancellation. */
export function isGivenUp({ aborted, reason }: AbortSignal): boolean {
  return aborted && !isTimeout(reason);
}

export function codeOf(error: unknown): unknown {
  return fieldOf(error, 'code');
}

/**
 * Returns the `outcome` of an error, or undefined if it has none. A command that was applied must
 * not be repeated either, so it counts as `unknown` here.
 */
export function outcomeOf(error: unknown): Outcome | undefined {
  const outcome = fieldOf(error, 'outcome');
  if (outcome === 'applied') return 'unknown';
  return outcome === 'unknown' || outcome === 'not-applied' ? outcome : undefined;
}

/** Errors may come from anywhere, and need not be objects. */
export function fieldOf(error: unknown, name: string): unknown {
  return isObject(error) ? Reflect.get(error, name) : undefined;
}
