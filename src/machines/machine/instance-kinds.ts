// Recognises the instances of defined machines. `instanceof` would miss those from another copy of
// this library.
import { isObject } from '../../lib/check-arguments.ts';
import type { MachineBase } from './machine-base.ts';
import type { TransactionalMachine } from './transactional-machine.ts';

export function isFunctionMachine(machine: unknown): machine is MachineBase {
  return isObject(machine) && 'runner' in machine && 'tryMigration' in machine;
}

export function isTransactionalMachine(machine: unknown): machine is TransactionalMachine {
  return isFunctionMachine(machine) && 'beginTurn' in machine;
}
