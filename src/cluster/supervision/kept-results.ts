// Keeps a member from answering a repeated command with a result from a wrong state.
//
// The problem: every member keeps its own results for sessions, whose callers may ask again. A
// comparison finds a difference only afterwards, and a repair replaces the state alone. If the
// repaired member then leads, it would confirm what it had computed before.
//
// The rule: a member that learns of its difference withholds the results that it has kept. The
// session table does not name their machines, so that includes those of other custom machines.
import { withheld } from '../../machines/defined/index.ts';
import type { SupervisedMachine } from '../machines/supervised-machine.ts';
import type { SupervisedNode } from './parts.ts';

/** A stand-in can have the right state, and still other results. */
export function hasWrongResults({
  isOutvoted,
  isStandIn,
  needsItsCode,
}: SupervisedMachine): boolean {
  return isOutvoted || (isStandIn && needsItsCode);
}

export function withholdKeptResults(node: SupervisedNode, { name }: SupervisedMachine): void {
  const message =
    `the machine '${name}' has differed on this member since the command was applied, so its ` +
    'result is not known here. Read the state to find it';
  // The reply of a machine is an array, and a result of the keys never is.
  node.relay.replaceResults(Array.isArray, withheld(message));
}
