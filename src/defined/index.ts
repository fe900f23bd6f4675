export { defineMachine } from './define-machine.ts';
export type {
  AnyDefinedMachine,
  CallsOf,
  CommandCalls,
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
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  MIGRATE,
} from './envelopes.ts';
export { FunctionMachine } from './function-machine.ts';
export { MachineError } from './machine-error.ts';
