// Members apply a patch without the user's code. So the leader first tries the patch on a draft,
// and checks the changes by the machine's rules.

import type { CheckedRules } from '../definition/check-definition.ts';
import { RuleCheck } from '../definition/constraints/rule-check.ts';
import type { MachineReply } from '../envelopes/envelopes.ts';
import { replyToError } from '../envelopes/machine-error.ts';
import { changeState } from '../inspection/apply-patch.ts';
import { isPatchRequest } from '../inspection/patch-calls.ts';
import { type PendingState, StateDamaged } from '../recorder/index.ts';
import type { MachineContents } from '../state/machine-snapshot.ts';

/** Returns undefined if the patch may be logged. `pending` then has its changes. */
export function patchRefusal(
  rules: CheckedRules,
  contents: MachineContents,
  pending: PendingState,
  request: unknown,
): MachineReply | undefined {
  if (!isPatchRequest(request)) return undefined;
  const run = (state: unknown) => changeState({ ...contents, state }, request);
  const check = new RuleCheck(rules, { kind: 'patch', name: 'patch' });
  try {
    pending.record(run, () => Number.POSITIVE_INFINITY, check, { keepsNaN: true });
    return undefined;
  } catch (error) {
    if (error instanceof StateDamaged) throw error;
    return replyToError(error, false);
  }
}
