// Decodes the bodies of entries from the log store.
import { CoxswainError } from '../../errors.ts';

/** Every entry is checked before it enters the log, so a bad one was damaged in the store. */
export function readStored<T>(what: string, index: number, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const message = `the ${what} entry at index ${index} of the store is damaged`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message, { cause, index, outcome: 'unknown' });
  }
}
