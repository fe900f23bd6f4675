// Keeps a member from answering a repeated command with a result from a wrong state.
//
// The problem: every member keeps its own results for sessions, whose callers may ask again. A
// comparison finds a difference only afterwards, and a repair replaces the state alone. If the
// repaired member then leads, it would confirm what it had computed before.
//
// The rule: a member that learns of its difference withholds the results that it has kept. The
// session table does not name their machines, so that includes those of other custom machines.
//
// A kept result that is given before the comparison counts as an answer from this member's state.
// So a repair never discards it in favour of the state of an earlier leader with other code.
import type { KeptAnswer } from '../../../machines/abilities/index.ts';
import { withheld } from '../../../machines/defined/index.ts';
import { isOutvoted, lacksItsCode } from '../../rules/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { SupervisedNode, SupervisionDeps } from '../supervision/dependencies.ts';

/** A stand-in can have the right state, and still other results. */
export function hasWrongResults({ condition }: SupervisedMachine): boolean {
  return isOutvoted(condition) || lacksItsCode(condition);
}

export function withholdKeptResults(node: SupervisedNode, { name }: SupervisedMachine): void {
  const message =
    `the machine '${name}' has differed on this member since the command was applied, so its ` +
    'result is not known here. Read the state to find it';
  // The reply of a machine is an array, and a result of the keys never is.
  node.relay.replaceResults(Array.isArray, withheld(message));
}

/** The first bytes of the MessagePack arrays with up to 15 items. */
const SHORT_ARRAY = 0x90;

/** With `loggedTerm`, a retry was logged in that term, and only that term's leader answers it. */
export function countAsAnswer(
  { machine, node }: SupervisionDeps,
  { index, result }: KeptAnswer,
  loggedTerm: number | undefined,
  answersIn: (machine: string, term: number) => boolean,
): void {
  if (((result?.[0] ?? 0) & 0xf0) !== SHORT_ARRAY) return;
  const ownTerm = () => {
    const { role, term } = node.status();
    // A term stands for the member that has answered, so a follower takes one between two terms.
    return role === 'leader' ? term : term + 0.5;
  };
  for (const { may, name, record } of machine.inForce) {
    const answers = loggedTerm === undefined || answersIn(name, loggedTerm);
    if (may.answer && answers) record?.provenance.recalled(loggedTerm ?? ownTerm(), index);
  }
}
