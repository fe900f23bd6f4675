// The error for a call that a member cannot answer, because it does not trust its machine.
import { CoxswainError } from '../../../errors.ts';
import { lacksItsCode, type MachineCondition } from '../../rules/index.ts';

export function distrustOf(
  name: string,
  condition: MachineCondition<CoxswainError>,
): CoxswainError {
  const { dispute, suspension } = condition;
  if (dispute !== undefined) return dispute;
  if (lacksItsCode(condition)) return lacksPrevious(name, condition.version);
  const why = suspension?.message ?? `the machine '${name}' has diverged on this member`;
  const message = `${why}. It gives no results here until it is repaired`;
  const details = { outcome: 'not-applied', retryable: true, cause: suspension } as const;
  return new CoxswainError('ERR_DIVERGED', message, details);
}

function lacksPrevious(name: string, version: number): CoxswainError {
  const message =
    `machine '${name}': this build gives other results than version ${version}, which is still ` +
    'active. Finish the upgrade, start a member with the earlier build, or give defineMachine ' +
    'the earlier definition as previous';
  return new CoxswainError('ERR_DIVERGED', message, { outcome: 'not-applied', retryable: true });
}
