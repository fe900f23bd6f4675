// Decides who may write a stream. A process claims the stream with a fencing token, and the cursor
// moves only for the process that claimed it last, and only from where that process has left it.
import { CoxswainError } from '../../errors.ts';
import type { StoredCursor } from './dialect.ts';

export interface SinkClaim {
  /** How messages name the target. */
  readonly database: string;
  readonly stream: string;
  readonly fencingToken: number;
  /** See `RegistryEntry.claims`. */
  readonly claims: number;
}

/** Without a token, the next one is taken, so the last process to start wins. */
export function decideClaim(
  { claims, database, stream }: Omit<SinkClaim, 'fencingToken'>,
  storedFence: number,
  { takeOver, token }: { readonly token: number | undefined; readonly takeOver: boolean },
): SinkClaim {
  const claim = { claims, database, stream, fencingToken: token ?? storedFence + 1 };
  if (claim.fencingToken < storedFence && !takeOver) throw fenced(claim, storedFence);
  return claim;
}

/**
 * Explains why the cursor is not where this process has left it. A smaller token is that of a new
 * cluster that has taken over, unless the target also has fewer claims than before.
 */
export function explainRefusedMove(
  claim: SinkClaim,
  stored: StoredCursor | undefined,
  storedClaims: number | undefined,
): CoxswainError {
  const isRestored = storedClaims !== undefined && storedClaims < claim.claims;
  if (stored !== undefined && stored.fence !== claim.fencingToken && !isRestored) {
    return fenced(claim, stored.fence);
  }
  // An earlier batch was committed, but the response was lost, or the target was restored.
  const message = `${claim.database}: the cursor of ${claim.stream} has moved`;
  return new CoxswainError('ERR_DATABASE', message, { retryable: true });
}

function fenced({ database, fencingToken, stream }: SinkClaim, stored: number): CoxswainError {
  const relation = stored > fencingToken ? 'which is larger than' : 'which has replaced';
  const message = `${database}: stream ${stream} was claimed with the token ${stored}`;
  const advice =
    stored > fencingToken
      ? '; if a new cluster has replaced the old one, pass takeOver: true once'
      : '';
  return new CoxswainError('ERR_FENCED', `${message}, ${relation} ${fencingToken}${advice}`);
}
