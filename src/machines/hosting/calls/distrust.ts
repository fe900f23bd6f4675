// The error for a call that a member cannot answer, because it does not trust its machine.

import type { MachineCondition } from '../../../cluster/rules/index.ts';
import { CoxswainError } from '../../../errors.ts';

export function distrustOf(
  name: string,
  condition: MachineCondition<CoxswainError>,
): CoxswainError {
  const { suspension } = condition;
  const why = suspension?.message ?? `the machine '${name}' has diverged on this member`;
  const message = `${why}. It gives no results here until it is repaired`;
  const details = { outcome: 'not-applied', retryable: true, cause: suspension } as const;
  return new CoxswainError('ERR_DIVERGED', message, details);
}
