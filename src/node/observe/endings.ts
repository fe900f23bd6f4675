// The errors that callers get once a node has ended.
import { CoxswainError } from '../../errors.ts';
import { messageOf } from '../../lib/error-helpers.ts';

export function closedError(): CoxswainError {
  return new CoxswainError('ERR_CLOSED', 'the node is closed', { outcome: 'not-applied' });
}

/** For a call that was waiting when the node was closed, and whose request is in no log. */
export function unsentError(): CoxswainError {
  const message = 'the node was closed before it sent the call: another member can take it';
  return new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied', retryable: true });
}

/** The same for a call that knows whether its request may be in a log. */
export function endingOf(
  { message, retryable }: CoxswainError,
  isSent: boolean,
): Pick<CoxswainError, 'message' | 'retryable'> {
  if (!isSent || !retryable) return { message, retryable };
  return { message: 'the node was closed', retryable: false };
}

/** The fault that stopped the node, as the error of a call that has changed nothing. */
export function unappliedError(fault: CoxswainError): CoxswainError {
  const { code, message } = fault;
  return new CoxswainError(code, message, { cause: fault, outcome: 'not-applied' });
}

/** Turns whatever was thrown into the error that stops the node. */
export function faultOf(cause: unknown): CoxswainError {
  if (cause instanceof CoxswainError) return cause;
  const text = messageOf(cause);
  return new CoxswainError('ERR_INVARIANT', `unexpected: ${text}`, { cause, outcome: 'unknown' });
}
