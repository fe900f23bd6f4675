// Sorts the option `machines` into defined machines and factories, without calling any of them.

import { checkText, invalidOption, isThenable } from '../../host/index.ts';
import { withMethods } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { MachineFactory } from '../../machines/hosting/hand-written/machine-factory.ts';
import { type AnyDefinedMachine, checkRelease } from '../../machines/index.ts';
import type { OwnMachines } from './options.ts';

export interface MachineSettings {
  readonly machines: ReadonlyMap<string, AnyDefinedMachine>;
  readonly factories: ReadonlyMap<string, MachineFactory>;
  /** The names that are declared as `null`. */
  readonly retired: readonly string[];
}

const MAX_NAME_BYTES = 200;
const DEFINED = withMethods('create', 'on');
const INSTANCE = withMethods('apply', 'snapshot', 'restore');

/** Throws ERR_INVALID_OPTION. */
export function checkMachines(given: OwnMachines = {}): MachineSettings {
  const machines = new Map<string, AnyDefinedMachine>();
  const factories = new Map<string, MachineFactory>();
  const retired: string[] = [];
  for (const [name, machine] of Object.entries(given)) {
    checkText('a name in machines', name, MAX_NAME_BYTES);
    if (machine === null) retired.push(name);
    else if (DEFINED.accepts(machine)) machines.set(name, machine as AnyDefinedMachine);
    else factories.set(name, checkFactory(`machines.${name}`, machine));
  }
  for (const [name, machine] of machines) checkRelease(`machines.${name}`, machine);
  return { machines, factories, retired };
}

function checkFactory(option: string, given: unknown): MachineFactory {
  if (typeof given === 'function') {
    const isClass = /^class\b[^(]/.test(Function.prototype.toString.call(given));
    if (!isClass && !INSTANCE.accepts(given.prototype)) return given as MachineFactory;
    throw invalidArgument(
      `${option} is a class: pass a factory, as in () => new ${given.name || 'Total'}()`,
    );
  }
  if (INSTANCE.accepts(given) || isThenable(given)) {
    const what = isThenable(given) ? 'a promise' : 'an instance';
    throw invalidArgument(
      `${option} is ${what}, but each member needs a machine of its own: pass a factory, as in ` +
        '() => new Total(), or the result of defineMachine',
    );
  }
  const accepted = 'the result of defineMachine, a function that creates a StateMachine, or null';
  throw invalidOption(option, given, accepted);
}
