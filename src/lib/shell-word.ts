// Quotes words for a POSIX shell.
import { printable } from '../errors.ts';

/** Quotes a word in a command that is printed for copying. */
export function shellWord(word: string): string {
  return /^[\w./:=,@-]+$/.test(word) ? word : `'${printable(word).replaceAll("'", "'\\''")}'`;
}
