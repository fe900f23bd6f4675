// Classifies the error of a call: whether a retry is safe, and whether the node is to blame.
import type { CoxswainError } from '../../errors.ts';
import { isObject } from '../../lib/check-arguments.ts';

/** System error codes for a failed connect, after which nothing was sent. */
const NOT_CONNECTED = new Set([
  'ECONNREFUSED',
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'UND_ERR_CONNECT_TIMEOUT',
]);

/**
 * Returns true if the failed call was certainly not executed: the error is `retryable` and its
 * outcome is not `unknown`, or the connection was never established.
 */
export function isSafeToRepeat(error: unknown): boolean {
  for (const cause of causesOf(error)) {
    const { outcome, retryable } = cause as Partial<CoxswainError>;
    if (typeof retryable === 'boolean') return retryable && outcome !== 'unknown';
    if (isConnectError(cause)) return true;
  }
  return false;
}

/** True if the call failed because no connection could be made. */
export function isNotConnected(error: unknown): boolean {
  return causesOf(error).some(isConnectError);
}

/** Returns the error and its chain of causes. */
function causesOf(error: unknown): readonly object[] {
  const causes: object[] = [];
  for (let cause = error; isObject(cause) && causes.length < 5; cause = (cause as Error).cause) {
    causes.push(cause);
  }
  return causes;
}

/** For a host with several addresses, Node.js throws an AggregateError with an error for each. */
function isConnectError(error: object): boolean {
  const { code, errors = [error] } = error as { code?: string; errors?: unknown };
  if (code !== undefined && NOT_CONNECTED.has(code)) return true;
  const isConnect = (each: unknown) => isObject(each) && Reflect.get(each, 'syscall') === 'connect';
  return Array.isArray(errors) && errors.length > 0 && errors.every(isConnect);
}

/** The default of `isFailure`. */
export function isNodeFault(error: unknown): boolean {
  const { outcome, retryable } = (error ?? {}) as Partial<CoxswainError>;
  return outcome !== 'not-applied' || retryable !== false;
}
