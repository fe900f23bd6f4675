// The errors that every part creates, and the text of whatever was thrown.
import { CoxswainError, type ErrorCode } from '../errors.ts';

/** An argument or an option is refused, and nothing has changed. */
export function invalidArgument(message: string, cause?: unknown): CoxswainError {
  return new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied', cause });
}

/** A call came after `close`. `what` is the subject of the message, such as `the client`. */
export function wasClosed(what: string): CoxswainError {
  return new CoxswainError('ERR_CLOSED', `${what} was closed`, { outcome: 'not-applied' });
}

export function hasCode(thrown: unknown, code: ErrorCode): boolean {
  return thrown instanceof CoxswainError && thrown.code === code;
}

export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/**
 * Describes what the host's code has thrown when it was given stored data. A foreign message may
 * quote that data, so `text` has only the name of such an error.
 */
export function withoutData(thrown: unknown): { text: string; original: unknown } {
  if (thrown instanceof CoxswainError)
    return { text: thrown.message, original: thrown.original ?? thrown };
  const { name } = Object(thrown);
  const isName = typeof name === 'string' && /^\w*(Error|Exception)$/.test(name);
  return { text: `it threw ${isName ? name : 'an error'}`, original: thrown };
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/**
 * Describes the failure of a connection in one line. When a host name has several addresses, the
 * error is a list of errors, and its own message is empty.
 */
export function reasonOf(cause: unknown): string {
  if (typeof cause !== 'object' || cause === null) return String(cause);
  const { code, errors, message, name } = cause as Partial<AggregateError & { code: unknown }>;
  if (message) return withBrackets(message, cause);
  if (Array.isArray(errors) && errors.length > 0)
    return [...new Set(errors.map(reasonOf))].join(', ');
  return String(code ?? name ?? cause);
}

/** Node.js joins an IPv6 address and its port by just another colon. */
function withBrackets(message: string, cause: { address?: unknown; port?: unknown }): string {
  const { address, port } = cause;
  if (typeof address !== 'string' || !address.includes(':')) return message;
  return message.replace(`${address}:${port}`, `[${address}]:${port}`);
}

/** True for the errors that JavaScript throws at faulty code. The name also fits other realms. */
export function isLikelyBug(thrown: unknown): boolean {
  const name = (thrown as Partial<Error> | null | undefined)?.name;
  return name === 'TypeError' || name === 'ReferenceError';
}

/** True if a command was refused only because an earlier one of its session has to go first. */
export function isOutOfOrder({ code, retryable }: CoxswainError): boolean {
  return code === 'ERR_SEQUENCE_REFUSED' && retryable;
}
