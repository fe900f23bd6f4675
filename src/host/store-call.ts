// Calls a store. Whatever the store throws becomes an error with a code.
import { CoxswainError } from '../errors.ts';
import { messageOf } from '../lib/error-helpers.ts';

/** Passes on the errors that a store may raise; all others become ERR_STORE_FAILED. */
export async function storeCall<T>(what: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (cause) {
    throw storeError(what, cause);
  }
}

export function storeError(what: string, cause: unknown): CoxswainError {
  if (cause instanceof CoxswainError && isOfStore(cause)) return cause;
  const message = `the log store failed to ${what}: ${messageOf(cause)}`;
  return new CoxswainError('ERR_STORE_FAILED', message, { cause, outcome: 'unknown' });
}

/** True for errors that come from a store. */
export function isOfStore({ code }: CoxswainError): boolean {
  return code.startsWith('ERR_STORE') || code === 'ERR_DISK_FULL';
}
