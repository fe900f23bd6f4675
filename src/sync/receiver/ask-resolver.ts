// Runs a conflict resolver, which may be asynchronous, with a timeout.
import {
  type Conflict,
  type ConflictResolver,
  type Decision,
  decide,
} from '../../conflicts/index.ts';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { withDeadline } from '../../host/index.ts';

/**
 * Returns a resolver's decision for a conflict. Rejects with ERR_RESOLVER if the resolver fails or
 * takes longer than `timeoutMs`. A late decision is ignored.
 */
export function askResolver<V>(
  resolver: ConflictResolver<V>,
  conflict: Conflict<V>,
  timeoutMs: number,
  clock: Pick<Clock, 'after'>,
): Promise<Decision<V>> {
  const late = () => {
    const message = `the resolver ${resolver.name} did not decide within ${timeoutMs} ms`;
    return new CoxswainError('ERR_RESOLVER', message);
  };
  return withDeadline({ clock, late, ms: timeoutMs }, () => decide(resolver, conflict));
}
