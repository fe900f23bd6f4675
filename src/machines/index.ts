export { createBinder } from './calls/calls.ts';
export { MachineWatches } from './calls/watches.ts';
export {
  type CheckedDefinition,
  checkDefinition,
  checkRelease,
  DEFINITION,
} from './definition/check-definition.ts';
export type {
  Constraints,
  Invariants,
  RowConstraint,
  RowDefaults,
  RowOf,
  RowUpdate,
  RuleContext,
  StateUpdates,
  TableConstraints,
} from './definition/constraints/constraint-types.ts';
export { findDroppedRules } from './definition/constraints/dropped-rules.ts';
export type {
  AnyDefinedMachine,
  ArgumentOf,
  CallsOf,
  CommandCalls,
  CommandContext,
  CommandHandler,
  CommandHandlers,
  CommandOptions,
  ContextBySide,
  DefinedMachine,
  GivenContext,
  MachineDefinition,
  MachineFunction,
  MachineInstance,
  MessageHandler,
  MessageHandlers,
  Migrated,
  PreviousMachine,
  QueryCalls,
  QueryContext,
  QueryHandlers,
  RunOf,
  SetTimer,
  Synchronous,
  TimerHandlers,
  Versioned,
} from './definition/definition.ts';
export {
  allCommandsOf,
  definitionFor,
  deletedTooEarly,
  isDeleted,
} from './definition/definition-chain.ts';
export {
  type ContextWith,
  type FunctionBuilder,
  type FunctionBuilders,
  functionsFor,
} from './definition/functions-for.ts';
export type { InferredDefinition, Signature } from './definition/inference.ts';
export { checkAtOnce } from './definition/input-checks.ts';
export {
  type MachineParts,
  partsOf,
  type ReusedFunction,
  type ReusedMessage,
} from './definition/machine-parts.ts';
export type {
  Enqueue,
  EnqueueOptions,
  InputOfMessage,
  MessageDone,
  MessageError,
  MessageFailed,
  MessageTypes,
  OutboxMessage,
  RetryPolicy,
} from './definition/outbox-types.ts';
export { requireOwnRelease } from './definition/own-release.ts';
export type {
  InputCheck,
  MigrationCheck,
  SchemaCheck,
  StateDiffersFromPrevious,
  StateFitsPrevious,
} from './definition/type-checks.ts';
export {
  type DeadMessage,
  type DeadMessages,
  deadMessagesOf,
  retryDeadMessages,
  retryDeadTimers,
} from './effects/outbox/dead-messages.ts';
export { FinalError, isFinal } from './effects/outbox/final-error.ts';
export { causeOfEntry } from './effects/outbox/message-id.ts';
export { MessageStore } from './effects/outbox/message-store.ts';
export type { OutboxStats } from './effects/outbox/outbox.ts';
export { endCancellations } from './effects/outbox/outbox.ts';
export {
  type AttemptEnd,
  type AttemptError,
  callOutbox,
  type Exchange,
  type ExchangeReply,
  type HandedMessage,
  isOutboxRequest,
  type LeaseExtension,
  MAX_CONCURRENCY,
  type OutboxProposer,
  type Outlook,
} from './effects/outbox/outbox-calls.ts';
export {
  type OutboxMessages,
  outboxMessagesOf,
  refusalOf,
} from './effects/outbox/outbox-messages.ts';
export { chosenDelayOf, RetryAfterError } from './effects/outbox/retry-after-error.ts';
export { type FiredFunction, serveOutbox } from './effects/outbox/serve-outbox.ts';
export { wallTimeOf } from './effects/timers.ts';
export {
  callOf,
  DESCRIBE,
  errorIn,
  inputOfCall,
  isBuiltIn,
  isCall,
  isQuery,
  isWithheld,
  keyOfCall,
  kindOfCall,
  kindOfReply,
  libraryCommand,
  MALFORMED,
  type MachineCall,
  type MachineCallKind,
  type MachineDescription,
  type MachineReply,
  MIGRATE,
  nameOfCall,
  notActive,
  OUTLOOK,
  QUERY,
  REFUSED,
  RETURNED,
  refusalIn,
  STALE,
  sinceOfCall,
  unwrap,
  valueOfReply,
  withheld,
  wrap,
} from './envelopes/envelopes.ts';
export { isExhaustion, MachineError, replyToError } from './envelopes/machine-error.ts';
export { openReply } from './envelopes/open-reply.ts';
export { isPromised, lacksPending, outdated } from './envelopes/step-faults.ts';
export {
  type DataListPage,
  type ListRequest,
  messagePage,
  numbersIn,
  timerPage,
} from './inspection/effect-pages.ts';
export { type PatchOrder, patchCallOf } from './inspection/patch-calls.ts';
export { checkPatch } from './inspection/patch-hazards.ts';
export { StateExport } from './inspection/state-export.ts';
export {
  type PageRequest,
  pageOf,
  type StatePage,
} from './inspection/state-page.ts';
export { type ViolatingRow, violationPage } from './inspection/stored-rows.ts';
export { readTypedInput } from './inspection/typed-json-reader.ts';
export { NotWhole, TypedJsonWriter } from './inspection/typed-json-writer.ts';
export {
  type ChangeSet,
  encodedBytesOf,
  RECORDED_CALLS,
  replyOfStep,
  titleOfChanges,
} from './machine/change-set.ts';
export { isFunctionMachine, isTransactionalMachine } from './machine/instance-kinds.ts';
export {
  APPLIED_CHANGES,
  type LoggedChanges,
  unpackChanges,
} from './machine/logged-changes.ts';
export { type CommandReader, MachineBase } from './machine/machine-base.ts';
export type { CallStopwatch, FiredKind, StepFailure } from './machine/machine-runner.ts';
export { callIn } from './machine/machine-runner.ts';
export {
  describeChanges,
  type HistoryRecord,
  RecordedMachine,
  type StepObserver,
} from './machine/recorded-machine.ts';
export { type ChangedRow, pathFilter } from './machine/row-changes.ts';
export { callsIn, MAX_SHARED_CALLS, repliesIn, sharedCallOf } from './machine/shared-call.ts';
export { createStandIn } from './machine/stand-in.ts';
export { loadStandIns, newStandIn, provideStandIns } from './machine/stand-in-loader.ts';
export { TransactionalMachine } from './machine/transactional-machine.ts';
export type { CallToRun, Postponed, RecordedCall, Turn } from './machine/turn.ts';
export { isRunDiscarded, readsNone, touchedRowsOf } from './recorder/read-watch.ts';
export { pathOfTable } from './recorder/shapes.ts';
export { ADDITION, REWRITE } from './releases/additions/addition.ts';
export type { Additions } from './releases/additions/additions.ts';
export { findUnrepeatable } from './releases/machine-code.ts';
export {
  type DeclaredMaps,
  declaredMapsOf,
  type KeptTables,
  largeTablesOf,
  moveTables,
  rowCountOf,
} from './releases/outlines/kept-tables.ts';
export type { OutlineUse, StateOutline } from './releases/outlines/state-outline.ts';
export { fieldsOf } from './state/first-state.ts';
export {
  type CapturedState,
  type CapturePurpose,
  type CaptureSteps,
  type MachineContents,
  storesIn,
} from './state/machine-snapshot.ts';
export type { PatchRecord } from './state/patch-log.ts';
export type { SnapshotLoader } from './state/snapshot-loader.ts';
export { bytesOf } from './values/fold-value.ts';
export type { IfWrong } from './values/if-wrong.ts';
export { entriesIn } from './values/large-map/entry-codec.ts';
export {
  hasNestedField,
  type LargeMapOptions,
} from './values/large-map/index-options.ts';
export type { MapRange } from './values/large-map/index-range.ts';
export {
  type IndexBuild,
  type IndexScope,
  type StepRule,
  withIndexScope,
} from './values/large-map/index-scope.ts';
export type {
  DeclaredIndexes,
  HasNoFields,
  IndexDeclaration,
  IndexField,
  IndexName,
  IndexOptions,
  IndexPath,
} from './values/large-map/index-types.ts';
export { LargeMap, storeOfAnyCopy } from './values/large-map/large-map.ts';
export { MapView } from './values/large-map/map-view.ts';
export type { RangeOptions, RangeOptionsWithNulls } from './values/large-map/range-bounds.ts';
export type { RangeCheck } from './values/large-map/range-types.ts';
export type { IndexValue } from './values/large-map/sort-key.ts';
export { requireSteps, titleOfPath } from './values/state-path.ts';
