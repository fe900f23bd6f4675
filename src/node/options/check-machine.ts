// Checks that the option `stateMachine` has the methods of its contract.
import type { StateMachine } from '../../contracts/index.ts';
import {
  checkBoolean,
  checkFunctions,
  checkInteger,
  invalidOption,
  isThenable,
} from '../../host/index.ts';

/** Throws ERR_INVALID_OPTION. */
export function checkMachine<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  option: string = 'stateMachine',
): void {
  if (isThenable(machine)) throw invalidOption(option, machine, 'a machine: await it first');
  checkFunctions(option, machine, ['apply', 'snapshot', 'restore']);
  checkInteger(`${option}.version`, machine.version ?? 1, 1, 2 ** 32 - 1);
  const optional = ['applyBatch', 'digest', 'lastApplied', 'ownCommand', 'quotas'] as const;
  for (const name of [...optional, 'isAllowedOverQuota'] as const) {
    if (machine[name] !== undefined) checkFunctions(option, machine, [name]);
  }
  if ((machine.changesSince ?? machine.restoreChanges) !== undefined) {
    checkFunctions(option, machine, ['changesSince', 'restoreChanges']);
  }
  if (machine.syncApplied !== undefined) {
    checkFunctions(option, machine, ['syncApplied', 'lastApplied']);
  }
  if (machine.returnsCopies !== undefined) {
    checkBoolean(`${option}.returnsCopies`, machine.returnsCopies);
  }
  if (machine.nextDeadlineMs === undefined) return;
  checkFunctions(option, machine, ['nextDeadlineMs', 'tick']);
}
