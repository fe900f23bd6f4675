// Refuses an argument that would be stored with other characters than were typed.

import { hasLostBytes } from '../lib/decode-input.ts';
import { CommandUsageError } from './argument-parser/index.ts';

/** Node.js replaces the bytes of an argument that are not UTF-8, so the original is lost. */
export function intact(name: string, text: string): string {
  if (!hasLostBytes(text)) return text;
  throw new CommandUsageError(
    `${name} has bytes that are not UTF-8; convert it to UTF-8. If you mean the character ` +
      'U+FFFD, write it in JSON as \\ufffd',
  );
}
