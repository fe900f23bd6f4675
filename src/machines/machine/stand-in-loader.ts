// Loads `stand-in.ts` on demand, because a member with only keys starts without the code of defined
// machines. `defineMachine` has that code anyway, and spares its process the wait.
import type { AnyDefinedMachine } from '../definition/definition.ts';

let create: (() => AnyDefinedMachine) | undefined;

export function provideStandIns(given: () => AnyDefinedMachine): void {
  create = given;
}

/** Returns undefined if `newStandIn` can be called at once. */
export function loadStandIns(): Promise<void> | undefined {
  if (create !== undefined) return undefined;
  return import('./stand-in.ts').then(({ createStandIn }) => provideStandIns(createStandIn));
}

export function newStandIn(): AnyDefinedMachine {
  return (create as () => AnyDefinedMachine)();
}
