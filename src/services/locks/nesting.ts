// Knows under which locks the running code was called, also after an `await`. Work that asks for
// its own lock again would wait for itself.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Hold } from './hold.ts';
import type { Tenure } from './tenure.ts';

interface Scope {
  /** Stands for the member. Several members in one process do not share their locks. */
  readonly owner: object;
  /** Undefined once the work has ended: its timers and listeners keep the context. */
  tenure: Tenure | undefined;
}

/**
 * One storage serves all `Locks`, since modules may each create their own. On Node.js 20 and 22 it
 * makes every promise of the process a little slower, so it is on only while some work runs.
 */
const STORAGE = new AsyncLocalStorage<readonly Scope[]>();
const RUNNING = new Set<Scope>();

export async function runWithin<T>(
  owner: object,
  tenure: Tenure,
  work: () => T | PromiseLike<T>,
): Promise<T> {
  const scope: Scope = { owner, tenure };
  const outer = (STORAGE.getStore() ?? []).filter((each) => each.tenure !== undefined);
  RUNNING.add(scope);
  try {
    return await STORAGE.run([...outer, scope], work);
  } finally {
    scope.tenure = undefined;
    RUNNING.delete(scope);
    if (RUNNING.size === 0) STORAGE.disable();
  }
}

/** The locks of the work that has called the running code, by name. */
export function enclosingHolds(owner: object): ReadonlyMap<string, Hold> {
  const scopes = (STORAGE.getStore() ?? []).filter((scope) => scope.owner === owner);
  const holds = scopes.flatMap(({ tenure }) => (tenure?.isReleased === false ? tenure.holds : []));
  return new Map(holds.map((hold) => [hold.name, hold]));
}
