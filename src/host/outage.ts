// A call with a deadline of its own may end before the request that it waits for. The error of that
// request would have named the missing leader, so the call asks its proposer instead.
import { CoxswainError } from '../errors.ts';

/** A proposer that knows when its cluster has no leader. */
export interface OutageReporter {
  /** Says why no leader is known. Undefined while one is. */
  outage(): string | undefined;
}

/** The cause of a timeout. Undefined unless the leader is known to be missing. */
export function outageOf(proposer: object): CoxswainError | undefined {
  // A node reports through its `owner`, and an application's own proposer not at all.
  const { owner = proposer } = proposer as { readonly owner?: unknown };
  const reporter = Object(owner) as Partial<OutageReporter>;
  const reason = typeof reporter.outage === 'function' ? reporter.outage() : undefined;
  if (typeof reason !== 'string') return undefined;
  return new CoxswainError('ERR_NO_LEADER', reason, { retryable: true });
}

/** Ends the message with the outage, if there is one. */
export function withOutage(message: string, proposer: object): string {
  const outage = outageOf(proposer);
  return outage === undefined ? message : `${message}: ${outage.message}`;
}
