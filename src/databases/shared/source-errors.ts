// Errors of a source that the pipeline treats in a way of their own. Their `cause` has their kind.
import { CoxswainError } from '../../errors.ts';

/**
 * - `read-only`: the stream waits, but `cutOver` must not, because the application is down.
 * - `migrated`: a table was altered. That is ordinary, and only makes the stream reopen.
 * - `schema only`: changes are lost, but a copy would make things worse.
 */
type SourceErrorKind = 'read-only' | 'migrated' | 'schema only';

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

export function schemaOnlySource({ label }: { readonly label: string }): CoxswainError {
  const fact = 'this database was made from a dump of the schema, without the rows';
  const risk = 'so a copy would empty the target';
  const remedy = 'restore a full dump, or call uninstall() and start the stream again to copy it';
  const details = { cause: new SourceCondition('schema only') };
  return new CoxswainError('ERR_COMPACTED', `${label}: ${fact}, ${risk}; ${remedy}`, details);
}
