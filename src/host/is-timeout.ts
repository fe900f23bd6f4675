// Tells a deadline that has passed from a caller that has lost interest. Both abort a signal, but
// only the first says something about the service that was called.
import { isObject } from '../lib/check-arguments.ts';

const CODES: readonly unknown[] = ['ERR_TIMEOUT', 'ETIMEDOUT'];
const MAX_CAUSES = 8;

/**
 * True for a timeout, and for an error that a timeout has caused: `AbortSignal.timeout` aborts with
 * a TimeoutError, which Node.js and this library pass on as the `cause` of their abort errors.
 */
export function isTimeout(error: unknown): boolean {
  for (let cause = error, depth = 0; isObject(cause) && depth < MAX_CAUSES; depth++) {
    if (Reflect.get(cause, 'name') === 'TimeoutError') return true;
    if (CODES.includes(Reflect.get(cause, 'code'))) return true;
    cause = Reflect.get(cause, 'cause');
  }
  return false;
}
