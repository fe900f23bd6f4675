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
export function checkMachine<C, R, Q, A>(machine: StateMachine<C, R, Q, A>): void {
  if (isThenable(machine))
    throw invalidOption('stateMachine', machine, 'a machine: await it first');
  checkFunctions('stateMachine', machine, ['apply', 'snapshot', 'restore']);
  checkInteger('stateMachine.version', machine.version ?? 1, 1, 2 ** 32 - 1);
  const optional = ['applyBatch', 'digest', 'lastApplied', 'ownCommand', 'quotas'] as const;
  for (const name of [...optional, 'isAllowedOverQuota'] as const) {
    if (machine[name] !== undefined) checkFunctions('stateMachine', machine, [name]);
  }
  if ((machine.changesSince ?? machine.restoreChanges) !== undefined) {
    checkFunctions('stateMachine', machine, ['changesSince', 'restoreChanges']);
  }
  if (machine.returnsCopies !== undefined) {
    checkBoolean('stateMachine.returnsCopies', machine.returnsCopies);
  }
  if (machine.nextDeadlineMs === undefined) return;
  checkFunctions('stateMachine', machine, ['nextDeadlineMs', 'tick']);
}
