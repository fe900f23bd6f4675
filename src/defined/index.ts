export { defineMachine } from './define-machine.ts';
export type {
  AnyDefinedMachine,
  CallsOf,
  CommandCalls,
  CommandHandlers,
  DefinedMachine,
  MachineDefinition,
  QueryCalls,
  QueryContext,
  QueryHandlers,
  Versioned,
} from './definition.ts';
export type { MachineCall, MachineReply } from './envelopes.ts';
export { MachineError } from './machine-error.ts';
