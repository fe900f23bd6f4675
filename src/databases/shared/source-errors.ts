// Errors of a source that the pipeline treats in a way of their own. Their `cause` has their kind.
import { CoxswainError } from '../../errors.ts';

/**
 * - `read-only`: the stream waits, but `cutOver` must not, because the application is down.
 * - `migrated`: a table was altered. That is ordinary, and only makes the stream reopen.
 * - `still current`: changes are lost, but the source has everything that the target has.
 */
type SourceErrorKind = 'read-only' | 'migrated' | 'still current';

class SourceCondition extends Error {
  readonly kind: SourceErrorKind;

  constructor(kind: SourceErrorKind, cause?: unknown) {
    super(kind, cause === undefined ? undefined : { cause });
    this.kind = kind;
  }
}

export function sourceErrorKind(error: unknown): SourceErrorKind | undefined {
  const cause = error instanceof CoxswainError ? error.cause : undefined;
  return cause instanceof SourceCondition ? cause.kind : undefined;
}

/** `fact` begins with the name of the database. */
export function readOnlySource(
  fact: string,
  remedy: string,
  { cause, retryable = true }: { readonly cause?: unknown; readonly retryable?: boolean } = {},
): CoxswainError {
  const message = `${fact}; the stream cannot run while its source is read-only, so ${remedy}`;
  const details = { retryable, cause: new SourceCondition('read-only', cause) };
  return new CoxswainError('ERR_DATABASE', message, details);
}

export function migratedSource({ label }: { readonly label: string }, fact: string): CoxswainError {
  const details = { retryable: true, cause: new SourceCondition('migrated') };
  return new CoxswainError('ERR_DATABASE', `${label}: ${fact}`, details);
}

/**
 * Why a source cannot continue from its cursor, however it captures changes. A source is current
 * only if it is known to be the same database, in a state that is no older than the cursor.
 */
export interface ChangeLoss {
  readonly reason: string;
  readonly isCurrent: boolean;
}

/** The source is another database, or may have gone back. The target may have the only copy. */
export function otherHistory(reason: string): ChangeLoss {
  return { reason, isCurrent: false };
}

/** The source has moved on without the stream, so a copy is all that the target needs. */
export function missedChanges(reason: string): ChangeLoss {
  return { reason, isCurrent: true };
}

export function changesLost(
  { label }: { readonly label: string },
  { isCurrent, reason }: ChangeLoss,
): CoxswainError {
  const message = `${label}: changes since the last batch are lost: ${reason}`;
  const details = isCurrent ? { cause: new SourceCondition('still current') } : {};
  return new CoxswainError('ERR_COMPACTED', message, details);
}
