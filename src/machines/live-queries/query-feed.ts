// What a live query stands on: a blocking query, which is answered when its answer differs from
// the one that the watcher knows. A watcher is only that hash, so it needs no queue, and can go on
// with any member.
import type { Cancel, Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import type { HashedAnswer } from './answer.ts';

/** A feed never calls these methods before the wait has returned. They must not throw. */
export interface QueryWaiter {
  /** Ends the wait. */
  answered(answer: HashedAnswer): void;
  /** Ends the wait. ERR_CLOSED means that the proposer was closed. */
  failed(error: Error): void;
  /** No answer can be given for now. The wait goes on. */
  delayed(error: Error): void;
}

/**
 * Waits for an answer whose hash is not `known`. It is never from an earlier state than anything
 * that was read through the same proposer before the call.
 */
export type QueryWait = (known: string, waiter: QueryWaiter) => Cancel;

export interface QueryFeed {
  readonly clock: Clock;
  readonly logger?: Logger | undefined;
  /** Ends all watches before the proposer closes. Its reason is the error. */
  readonly closing?: AbortSignal | undefined;
  /** Says why no leader is known, if none is. */
  readonly outage?: () => string | undefined;
  /** Throws if this feed can never answer the query. */
  open(query: unknown): QueryWait;
}

const TRANSIENT: readonly ErrorCode[] = [
  'ERR_DIVERGED',
  'ERR_LEADERSHIP_LOST',
  'ERR_NO_LEADER',
  'ERR_NOT_LEADER',
  'ERR_QUEUE_FULL',
  'ERR_TIMEOUT',
  'ERR_TRANSPORT',
];

/** True for the errors of a read that an election, a repair or a restart brings to an end. */
export function isTransient(error: unknown): error is CoxswainError {
  return error instanceof CoxswainError && error.retryable && TRANSIENT.includes(error.code);
}
