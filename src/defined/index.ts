export { defineMachine } from './define-machine.ts';
export type {
  AnyDefinedMachine,
  CallsOf,
  CommandCalls,
  CommandHandler,
  CommandHandlers,
  DefinedMachine,
  MachineDefinition,
  MachineInstance,
  QueryCalls,
  QueryContext,
  QueryHandlers,
  Versioned,
} from './definition.ts';
export {
  DESCRIBE,
  isCall,
  isWithheld,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  MIGRATE,
  REFUSED,
  RETURNED,
  THREW,
  withheld,
} from './envelopes.ts';
export { FunctionMachine } from './function-machine.ts';
export { MachineError } from './machine-error.ts';
export type { StateSummary } from './slices/encode-slices.ts';
