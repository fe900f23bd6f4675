// Decides who may write a stream. A process claims the stream with a fencing token, and the cursor
// moves only for the process that claimed it last, and only from where that process has left it.
import { CoxswainError } from '../../errors.ts';
import type { StoredCursor } from './dialect.ts';

export interface SinkClaim {
  /** How messages name the target. */
  readonly database: string;
  readonly stream: string;
  readonly fencingToken: number;
}

/** Without a token, the next one is taken, so the last process to start wins. */
export function decideClaim(
  { database, stream }: Omit<SinkClaim, 'fencingToken'>,
  storedFence: number,
  { takeOver, token }: { readonly token: number | undefined; readonly takeOver: boolean },
): SinkClaim {
  const claim = { database, stream, fencingToken: token ?? storedFence + 1 };
  if (claim.fencingToken < storedFence && !takeOver) throw fenced(claim, storedFence);
  return claim;
}

/** Explains why the cursor could not be moved. */
export function explainRefusedMove(
  claim: SinkClaim,
  stored: StoredCursor | undefined,
): CoxswainError {
  if (stored !== undefined && stored.fence !== claim.fencingToken) {
    return fenced(claim, stored.fence);
  }
  // An earlier batch was committed, but the response was lost.
  const message = `${claim.database}: the cursor of ${claim.stream} has moved`;
  return new CoxswainError('ERR_DATABASE', message, { retryable: true });
}

function fenced({ database, fencingToken, stream }: SinkClaim, stored: number): CoxswainError {
  const relation = stored > fencingToken ? 'which is larger than' : 'which has replaced';
  const message = `${database}: stream ${stream} was claimed with the token ${stored}`;
  return new CoxswainError('ERR_FENCED', `${message}, ${relation} ${fencingToken}`);
}
