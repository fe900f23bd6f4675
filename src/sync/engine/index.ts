export type { SyncPreview } from '../batches/preview.ts';
export { MemoryBudget } from '../codec/memory-budget.ts';
export { parseJson } from '../codec/parse-json.ts';
export { DeadLetters, type DropOptions } from '../dead-letters/dead-letters.ts';
export { type DeviceInfo, type DeviceOptions, type DeviceSecret, Devices } from '../hub/devices.ts';
export type { EpochEvent } from '../lineage/site-lineage.ts';
export { type NamespaceGap, namespaceGap } from '../peers/namespace-gap.ts';
export type { ResolverMismatch } from '../peers/resolver-signatures.ts';
export type { SyncEngineOptions, SyncPeer, SyncProposer } from '../site/engine-options.ts';
export type { SyncPeerState, SyncPeerStatus } from '../status/peer-status.ts';
export {
  PullStrategy,
  type PullStrategyOptions,
  PushStrategy,
  type PushStrategyOptions,
  type StrategyOptions,
} from '../strategies/strategies.ts';
export { type SyncTaskFilter, type SyncTaskOptions, SyncTasks } from '../tasks/sync-tasks.ts';
export type { SyncTask } from '../tasks/task-run.ts';
export type {
  SyncEvents,
  SyncPoint,
  SyncPreviewOptions,
  SyncStatusEvents,
} from './engine-types.ts';
export { SyncEngine } from './sync-engine.ts';
