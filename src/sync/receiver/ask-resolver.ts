// Asks a resolver, which may take its time, and waits for its decision up to a limit.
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
 * Rejects with ERR_RESOLVER when the resolver fails or takes too long. A later decision is ignored.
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
