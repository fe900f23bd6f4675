// The scope of the steps of a defined machine outside `openCluster`.
//
// The log of a bare `RaftNode` does not say which release of this library its members run. So no
// entry exists at which they could all switch to a corrected rule, and they keep the first rules.
import type { IndexScope, StepRule } from './large-map/index-scope.ts';

const WARNINGS: Readonly<Partial<Record<StepRule, string>>> = {
  nestedWrites:
    'the callback of LargeMap.update has written the same key through the map, and update has ' +
    'overwritten that write. Make the second write after update has returned',
};

/** `warn` is called at most once for each rule. */
export function bareScope(warn: (kind: string, message: string) => void): IndexScope {
  const warned = new Set<StepRule>();
  return {
    admit: () => undefined,
    defer(build) {
      for (let isBuilt = false; !isBuilt; ) isBuilt = build();
    },
    supports(rule) {
      const message = WARNINGS[rule];
      if (message !== undefined && !warned.has(rule)) warn(rule, message);
      warned.add(rule);
      return false;
    },
  };
}
