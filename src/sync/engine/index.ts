export type { SyncPeerState, SyncPeerStatus } from './client/peer-status.ts';
export type { SyncPreview } from './client/preview.ts';
export {
  PullStrategy,
  type PullStrategyOptions,
  PushStrategy,
  type PushStrategyOptions,
  type StrategyOptions,
} from './client/strategies.ts';
export { type SyncTaskFilter, type SyncTaskOptions, SyncTasks } from './client/sync-tasks.ts';
export type { SyncTask } from './client/task-run.ts';
export { type DeviceInfo, type DeviceOptions, type DeviceSecret, Devices } from './devices.ts';
export type {
  SyncEvents,
  SyncPoint,
  SyncPreviewOptions,
  SyncStatusEvents,
} from './engine-types.ts';
export { DeadLetters, type DropOptions } from './site/dead-letters.ts';
export type { SyncEngineOptions, SyncPeer, SyncProposer } from './site/engine-options.ts';
export { MemoryBudget } from './site/memory-budget.ts';
export { type NamespaceGap, namespaceGap } from './site/namespace-gap.ts';
export { parseJson } from './site/parse-json.ts';
export type { ResolverMismatch } from './site/resolver-signatures.ts';
export type { EpochEvent } from './site/site-lineage.ts';
export { SyncEngine } from './sync-engine.ts';
