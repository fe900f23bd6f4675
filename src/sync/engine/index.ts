export { type ComparedKey, Comparison, type Suspects } from './comparison.ts';
export { DeadLetters, type DropOptions } from './dead-letters.ts';
export type { SyncEngineOptions, SyncPeer, SyncProposer } from './engine-options.ts';
export { MemoryBudget } from './memory-budget.ts';
export { type NamespaceGap, namespaceGap } from './namespace-gap.ts';
export type { EpochEvent } from './own-site.ts';
export { parseJson } from './parse-json.ts';
export type { SyncPeerState, SyncPeerStatus, SyncPreview } from './peer-link.ts';
export { repairKey } from './repair-key.ts';
export {
  PullStrategy,
  type PullStrategyOptions,
  PushStrategy,
  type PushStrategyOptions,
  type StrategyOptions,
} from './strategies.ts';
export {
  SyncEngine,
  type SyncEvents,
  type SyncPoint,
  type SyncPreviewOptions,
} from './sync-engine.ts';
export { type SyncTaskFilter, type SyncTaskOptions, SyncTasks } from './sync-tasks.ts';
export type { SyncTask } from './task-run.ts';
