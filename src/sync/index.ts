export {
  type CheckOptions,
  ConsistencyChecker,
  type ConsistencyCheckerOptions,
  type ConsistencyEvents,
} from './checker/consistency-checker.ts';
export type {
  AbsentKey,
  ConsistencyReport,
  KeyDifference,
  VersionSummary,
} from './checker/consistency-report.ts';
export {
  DeadLetters,
  type DropOptions,
  type EpochEvent,
  type NamespaceGap,
  PullStrategy,
  type PullStrategyOptions,
  PushStrategy,
  type PushStrategyOptions,
  type StrategyOptions,
  SyncEngine,
  type SyncEngineOptions,
  type SyncEvents,
  type SyncPeer,
  type SyncPeerState,
  type SyncPeerStatus,
  type SyncPoint,
  type SyncPreview,
  type SyncPreviewOptions,
  type SyncProposer,
  type SyncTask,
  type SyncTaskFilter,
  type SyncTaskOptions,
  SyncTasks,
} from './engine/index.ts';
export {
  SyncObserver,
  type SyncObserverEvents,
  type SyncObserverOptions,
  type SyncObserverState,
  type SyncObserverStatus,
} from './observer/index.ts';
export { askResolver } from './receiver/ask-resolver.ts';
export {
  type ConflictOrigin,
  ConflictStore,
  type ConflictStoreOptions,
  type RecordedConflict,
  type ResolveOptions,
} from './receiver/conflict-store.ts';
export type { ConflictRecord, StoredConflict } from './receiver/stored-conflict.ts';
export { VersionManager, type VersionRange } from './receiver/version-manager.ts';
export type { Reception, VersionPlan, VersionPlanner } from './receiver/version-planner.ts';
export { VersionReceiver, type VersionReceiverOptions } from './receiver/version-receiver.ts';
export type {
  DeadLetter,
  DeadLetterReason,
  Lag,
  SyncStrategy,
  SyncTaskState,
} from './stream/index.ts';
