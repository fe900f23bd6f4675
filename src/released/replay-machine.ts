// Opens what a defined machine has stored on a bare `RaftNode`, with 0.8.0 or earlier.
import { invalidOption } from '../host/index.ts';
import { isObject } from '../lib/check-arguments.ts';
import {
  type AnyDefinedMachine,
  type CheckedDefinition,
  checkRelease,
  DEFINITION,
  MachineBase,
} from '../machines/index.ts';
import { commandReader } from './command-reader.ts';

/**
 * Returns a `StateMachine` that continues what a defined machine has stored on a bare `RaftNode`
 * with 0.8.0 or earlier. Pass it in place of `machine.create()`. A new machine belongs in
 * `openCluster` instead.
 *
 * The result has the contract of a hand-written machine. Each member runs each command, also at
 * every replay, so commands must be deterministic and must not be edited. A throw undoes nothing.
 *
 * Throws ERR_INVALID_OPTION for a machine with `constraints`, `invariants` or `defaults`, which
 * only `openCluster` enforces.
 *
 * @category Defined machines
 */
export function replayMachine<M extends AnyDefinedMachine>(machine: M): ReturnType<M['create']> {
  if (!(isObject(machine) && DEFINITION in machine)) {
    throw invalidOption('replayMachine: machine', machine, 'the result of defineMachine');
  }
  checkRelease('replayMachine: machine', machine);
  const definition = machine[DEFINITION] as CheckedDefinition;
  if (definition.rules !== undefined || definition.defaults !== undefined) {
    const accepted = 'one without constraints, invariants and defaults, which need openCluster';
    throw invalidOption('replayMachine: machine', machine, accepted);
  }
  return new MachineBase(definition, commandReader) as unknown as ReturnType<M['create']>;
}
