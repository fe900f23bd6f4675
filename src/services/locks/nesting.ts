// Tracks which locks the running code holds, across `await`, for reentrancy. Otherwise work that
// requests its own lock again would deadlock.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Hold } from './hold.ts';
import type { Tenure } from './tenure.ts';

interface LockScope {
  /** Identifies the member. Several members in one process do not share their locks. */
  readonly owner: object;
  /** Undefined once the work has ended: its timers and listeners keep the context. */
  tenure: Tenure | undefined;
}

/** One storage serves all `Locks`, since modules may each create their own. */
const STORAGE = new AsyncLocalStorage<readonly LockScope[]>();

export async function runWithin<T>(
  owner: object,
  tenure: Tenure,
  work: () => T | PromiseLike<T>,
): Promise<T> {
  const scope: LockScope = { owner, tenure };
  const outer = (STORAGE.getStore() ?? []).filter((each) => each.tenure !== undefined);
  try {
    return await STORAGE.run([...outer, scope], work);
  } finally {
    scope.tenure = undefined;
  }
}

/** Returns the locks that the enclosing work holds, by name. */
export function enclosingHolds(owner: object): ReadonlyMap<string, Hold> {
  const scopes = (STORAGE.getStore() ?? []).filter((scope) => scope.owner === owner);
  const holds = scopes.flatMap(({ tenure }) => (tenure?.isReleased === false ? tenure.holds : []));
  return new Map(holds.map((hold) => [hold.name, hold]));
}
