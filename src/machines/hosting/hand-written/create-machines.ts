// Calls the factories in the option `machines`, and refuses the machines that cannot share a log.

import { invalidOption, SCHEMA } from '../../../host/index.ts';
import { isObject, withMethods } from '../../../lib/check-arguments.ts';
import { invalidArgument, messageOf } from '../../../lib/error-helpers.ts';
import { checkMachine } from '../../../node/index.ts';
import type { AnyMachine } from '../../combined/index.ts';
import type { MachineFactory } from './machine-factory.ts';

/** A fact about machine objects, not state of the module: each goes with its machine. */
const TAKEN = new WeakSet<object>();
const HOOKS = ['query', 'tick', 'memberStarted', 'memberClosing', 'memberEnded'] as const;

/**
 * Resolves with the machines, sorted by name. Rejects with ERR_INVALID_OPTION, after it has ended
 * the machines that it had created.
 */
export async function createMachines(
  factories: ReadonlyMap<string, MachineFactory>,
): Promise<ReadonlyMap<string, AnyMachine>> {
  const machines = new Map<string, AnyMachine>();
  try {
    for (const [name, factory] of factories) {
      const machine = checkProduct(`machines.${name}`, await productOf(name, factory));
      TAKEN.add(machine);
      machines.set(name, machine);
    }
    return new Map([...machines].sort(([one], [other]) => (one < other ? -1 : 1)));
  } catch (error) {
    // The caller gets the cause of the failure, and not an error that follows from it.
    await Promise.allSettled([...machines.values()].map(async (each) => endUnused(each)));
    throw error;
  }
}

/** Ends a machine whose member never started. It is still empty, so another member may take it. */
export function endUnused(machine: AnyMachine): void {
  TAKEN.delete(machine);
  machine.memberEnded?.();
}

async function productOf(name: string, factory: MachineFactory): Promise<unknown> {
  try {
    return await factory();
  } catch (cause) {
    const message = `the factory in machines.${name} threw: ${messageOf(cause)}`;
    throw invalidArgument(message, cause);
  }
}

function checkProduct(option: string, product: unknown): AnyMachine {
  if (isFromDefineMachine(product)) {
    throw invalidArgument(
      `the factory in ${option} returns a machine from defineMachine, which needs no factory: ` +
        'pass the result of defineMachine itself, as in machines: { bank: Bank }',
    );
  }
  const machine = product as AnyMachine;
  const name = `${option}()`;
  checkMachine(machine, name);
  for (const hook of HOOKS) {
    if (machine[hook] === undefined || typeof machine[hook] === 'function') continue;
    throw invalidOption(`${name}.${hook}`, machine[hook], 'a method');
  }
  if (machine.input !== undefined && !SCHEMA.accepts(machine.input)) {
    throw invalidOption(`${name}.input`, machine.input, SCHEMA.accepted);
  }
  if (
    machine.input === undefined &&
    SCHEMA.accepts(Reflect.get(machine.constructor ?? {}, 'input'))
  ) {
    throw invalidArgument(
      `the schema of ${name} is static: declare input as a property of the instance`,
    );
  }
  if (machine.lastApplied !== undefined) {
    throw invalidArgument(
      `${name} has lastApplied. A machine that stores its state itself needs a log of its own: ` +
        'pass it to RaftNode.open',
    );
  }
  if (!TAKEN.has(machine)) return machine;
  throw invalidArgument(
    `the factory in ${option} returns a machine that has been used before, so commands would be ` +
      'applied to it twice. Create a new one at each call, as in () => new Total()',
  );
}

/** It may be from another copy of this library, so its class says nothing. */
function isFromDefineMachine(product: unknown): boolean {
  if (withMethods('create', 'on', 'call').accepts(product)) return true;
  return isObject(product) && ['code', 'state', 'whenFull'].every((name) => name in product);
}
