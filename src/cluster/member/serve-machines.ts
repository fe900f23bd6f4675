// Describes the machines of a member for its HTTP handler.
import type { ReadOptions } from '../../contracts/index.ts';
import type { ServedMachine, ServedMachines } from '../../http/internal.ts';
import {
  type AnyDefinedMachine,
  DESCRIBE,
  type MachineDescription,
  valueOfReply,
} from '../../machines/defined/index.ts';
import { type CallerParts, handWrittenCalls } from '../hand-written/calls.ts';
import { PROPOSE, READ } from '../hand-written/envelopes.ts';
import type { HandWrittenPart } from '../hand-written/hand-written-part.ts';
import { CustomProposer } from '../machines/custom-proposer.ts';

type ServedCall = (input: unknown, options: ReadOptions) => Promise<unknown>;

export function serveMachines(
  defined: ReadonlyMap<string, AnyDefinedMachine>,
  handWritten: readonly HandWrittenPart[],
  parts: CallerParts,
  operatorOf: (name: string) => Pick<ServedMachine, 'data' | 'dispute'>,
): ServedMachines {
  const served = (name: string, machine: AnyDefinedMachine): ServedMachine => ({
    ...serveDefined(name, machine, parts),
    ...operatorOf(name),
  });
  return new Map([
    ...[...defined].map(([name, machine]) => [name, served(name, machine)] as const),
    ...handWritten.map((machine) => [machine.name, serveHandWritten(machine, parts)] as const),
  ]);
}

/** It uses only the public methods, since the machine may be from another copy of this library. */
function serveDefined(
  name: string,
  machine: AnyDefinedMachine,
  { clock, proposer }: CallerParts,
): ServedMachine {
  const calls = machine.on(new CustomProposer(name, proposer, clock)) as Record<string, ServedCall>;
  const { commands } = valueOfReply(machine.create().query(DESCRIBE)) as MachineDescription;
  const names = Object.keys(calls);
  return {
    commands: names.filter((each) => commands.includes(each)),
    queries: names.filter((each) => !commands.includes(each)),
    call: (call, input, options) => (calls[call] as ServedCall)(input, options),
    hasSchema: (call) => Reflect.get(calls[call] as ServedCall, 'hasSchema') === true,
  };
}

function serveHandWritten(local: HandWrittenPart, parts: CallerParts): ServedMachine {
  const { propose, read } = handWrittenCalls(local.name, parts, local);
  return {
    commands: [PROPOSE],
    queries: local.machine.query === undefined ? [] : [READ],
    call: (call, input, options) => (call === PROPOSE ? propose : read)(input, options),
    hasSchema: (call) => call === PROPOSE,
    handWritten: {
      hasSchema: local.machine.input !== undefined,
      check: (command) => local.check([PROPOSE, 1, command]),
    },
  };
}
