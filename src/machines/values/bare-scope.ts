// The scope that a defined machine opens for its own steps, if no runner has opened one.
//
// The log of a bare `RaftNode` does not say which release of this library its members run. So no
// entry exists at which they could all switch to a corrected rule, and they keep the first rules.
// They accept new kinds of indexes and cursors at once, so the host must upgrade all members first.
import type { IndexScope, StepRule } from './large-map/index-scope.ts';

const WARNINGS: Readonly<Partial<Record<StepRule, string>>> = {
  nestedWrites:
    'the callback of LargeMap.update has written the same key through the map, and update has ' +
    'overwritten that write. Make the second write after update has returned',
};

/** `log` is called at most once for each kind of mistake. */
export function bareScope(log: (kind: string, message: string) => void): IndexScope {
  const warned = new Set<string>();
  const warn = (kind: string, message: string) => {
    if (!warned.has(kind)) log(kind, message);
    warned.add(kind);
  };
  return {
    warn,
    accepts: () => true,
    admit: () => undefined,
    defer(build) {
      for (let isBuilt = false; !isBuilt;) isBuilt = build();
    },
    supports(rule) {
      const message = WARNINGS[rule];
      if (message !== undefined) warn(rule, message);
      return false;
    },
  };
}
