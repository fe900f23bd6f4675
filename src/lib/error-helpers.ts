// The errors that every part creates, and the text of whatever was thrown.
import { CoxswainError } from '../errors.ts';

/** An argument or an option is refused, and nothing has changed. */
export function invalidArgument(message: string, cause?: unknown): CoxswainError {
  return new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied', cause });
}

/** A call came after `close`. `what` is the subject of the message, such as `the client`. */
export function wasClosed(what: string): CoxswainError {
  return new CoxswainError('ERR_CLOSED', `${what} was closed`, { outcome: 'not-applied' });
}

export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
