export { type CheckedDefinition, DEFINITION } from './check-definition.ts';
export { defineMachine } from './define-machine.ts';
export type {
  AnyDefinedMachine,
  CallsOf,
  CommandCalls,
  CommandContext,
  CommandHandler,
  CommandHandlers,
  DefinedMachine,
  GivenContext,
  MachineDefinition,
  MachineInstance,
  PreviousMachine,
  QueryCalls,
  QueryContext,
  QueryHandlers,
  SetTimer,
  TimerHandlers,
  Versioned,
} from './definition.ts';
export { deletedTooEarly } from './definition-chain.ts';
export {
  DESCRIBE,
  errorIn,
  inputOfCall,
  isBuiltIn,
  isCall,
  isQuery,
  isWithheld,
  kindOfReply,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  MIGRATE,
  nameOfCall,
  REFUSED,
  RETURNED,
  refusalIn,
  THREW,
  valueOfReply,
  withheld,
} from './envelopes.ts';
export { foldValue, mix } from './fold-value.ts';
export { FunctionMachine, type TimerFailure } from './function-machine.ts';
export type { InferredDefinition } from './inference.ts';
export { LargeMap } from './large-map/large-map.ts';
export { MachineError, replyToError } from './machine-error.ts';
export type { CapturedState, CapturePurpose } from './machine-snapshot.ts';
export { openReply } from './open-reply.ts';
export type { SnapshotLoader } from './snapshot-loader.ts';
export { differencesOf, type StateDifference } from './state-differences.ts';
