// What the error of a call says: may the call be made again, and is the node to blame?
import type { CoxswainError } from '../../errors.ts';
import { isObject } from '../../lib/check-arguments.ts';

/** What systems say when they could not connect, so that nothing was sent. */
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
 * True for errors after which the call was certainly not carried out: those that are `retryable`
 * and whose outcome is not `unknown`, and those of connections that were never made.
 */
export function isSafeToRepeat(error: unknown): boolean {
  for (const cause of causesOf(error)) {
    const { outcome, retryable } = cause as Partial<CoxswainError>;
    if (typeof retryable === 'boolean') return retryable && outcome !== 'unknown';
    if (isOfConnect(cause)) return true;
  }
  return false;
}

/** True if the call failed because no connection could be made. */
export function isNotConnected(error: unknown): boolean {
  return causesOf(error).some(isOfConnect);
}

/** The error, its cause, and so on. */
function causesOf(error: unknown): readonly object[] {
  const causes: object[] = [];
  for (let cause = error; isObject(cause) && causes.length < 5; cause = (cause as Error).cause) {
    causes.push(cause);
  }
  return causes;
}

/** For a name with several addresses, Node.js gives an AggregateError with an error for each. */
function isOfConnect(error: object): boolean {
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
