// Errors as they travel to a client, in JSON or MessagePack. They keep `code`, `outcome` and
// `retryable`, by which a caller decides whether it may send a command again.

import { CoxswainError, type ErrorCode, type Outcome } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { textStart } from '../../lib/clip.ts';

export interface WireError {
  readonly code: ErrorCode;
  readonly message: string;
  readonly retryable: boolean;
  readonly outcome: Outcome | undefined;
  readonly index: number | undefined;
  readonly leader: string | undefined;
}

/** A message may quote a name from the request, which can be of any length. */
const MAX_MESSAGE = 4096;
/** The messages of these errors may name files and hosts. */
const INTERNAL = /^ERR_(STORE_|INVARIANT|STATE_MACHINE|COMMITTED_CONFLICT)/;
const HIDDEN = "the member failed to handle the request; the member's log output has the cause";

export function encodeError(error: unknown): WireError {
  const { code, index, leader, message, outcome, retryable } =
    error instanceof CoxswainError
      ? error
      : new CoxswainError('ERR_INVARIANT', HIDDEN, { outcome: 'unknown' });
  // Clipping may leave half a surrogate pair, which MessagePack cannot hold.
  const clipped = textStart(message, MAX_MESSAGE).replace(/\p{Surrogate}/gu, '\ufffd');
  return {
    code,
    message: INTERNAL.test(code) && !isMachineRefusal(error) ? HIDDEN : clipped,
    retryable,
    outcome,
    index,
    leader,
  };
}

/** Returns undefined if `encodeError` did not write the value. An unknown code is passed on. */
export function decodeError(value: unknown): CoxswainError | undefined {
  if (!isPlainObject(value)) return undefined;
  const { code, index, leader, message, outcome, retryable } = value;
  if (typeof code !== 'string' || !code.startsWith('ERR_')) return undefined;
  if (typeof message !== 'string' || typeof retryable !== 'boolean') return undefined;
  return new CoxswainError(code as ErrorCode, message, {
    retryable,
    ...((outcome === 'not-applied' || outcome === 'unknown' || outcome === 'applied') && {
      outcome,
    }),
    ...(typeof index === 'number' && { index }),
    ...(typeof leader === 'string' && { leader }),
  });
}

/** A custom machine that is suspended, or cannot be saved, tells its callers why. */
function isMachineRefusal(error: unknown): boolean {
  if (!(error instanceof CoxswainError) || error.code !== 'ERR_STATE_MACHINE') return false;
  return error.cause === undefined
    ? error.outcome === 'not-applied'
    : isMachineRefusal(error.cause);
}
