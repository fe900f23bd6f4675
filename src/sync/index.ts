/**
 * Multi-leader replication of keys between sites. Every site accepts writes, also while it is
 * disconnected. Changes are pushed and pulled from checkpoints, conflicts are detected with version
 * vectors and resolved, and all sites converge (eventual consistency).
 *
 * **Rank:** building blocks.
 *
 * ```ts
 * import { HttpCarrier } from 'coxswain/carriers';
 * import { FileVersionStore } from 'coxswain/file';
 * import { KvClient } from 'coxswain/kv';
 * import { SyncEngine, VersionReceiver } from 'coxswain/sync';
 *
 * const proposer = await FileVersionStore.open('data/us', { site: 'us@1' });
 * const shop = { proposer, machine: proposer.machine, namespace: 'shop' };
 * const engine = new SyncEngine({
 *   proposer,
 *   machine: proposer.machine,
 *   receivers: [new VersionReceiver(shop)],
 *   carrier: new HttpCarrier({ secrets: { eu: process.env['EU_SECRET'] ?? '' } }),
 *   peers: [{ site: 'eu', addresses: ['https://eu.example.com'] }],
 * });
 * await engine.start();
 * await new KvClient<string>(shop).set('notice', 'Closed on Monday');
 * await engine.waitFor('eu');
 * ```
 *
 * @module coxswain/sync
 */

export type { Grant } from '../lib/grants.ts';
export type { SyncPreview } from './batches/preview.ts';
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
  type ConflictOrigin,
  ConflictStore,
  type ConflictStoreOptions,
  type RecordedConflict,
  type ResolveOptions,
} from './conflict-records/conflict-store.ts';
export type { ConflictRecord, StoredConflict } from './conflict-records/stored-conflict.ts';
export { DeadLetters, type DropOptions } from './dead-letters/dead-letters.ts';
export type {
  SyncEvents,
  SyncPoint,
  SyncPreviewOptions,
  SyncStatusEvents,
} from './engine/engine-types.ts';
export { SyncEngine } from './engine/sync-engine.ts';
export { type DeviceInfo, type DeviceOptions, type DeviceSecret, Devices } from './hub/devices.ts';
export type { EpochEvent } from './lineage/site-lineage.ts';
export { type SkipOptions, skipLostRevisions } from './lineage/skip-lost-revisions.ts';
export {
  SyncObserver,
  type SyncObserverEvents,
  type SyncObserverOptions,
  type SyncObserverState,
  type SyncObserverStatus,
} from './observer/index.ts';
export type { NamespaceGap } from './peers/namespace-gap.ts';
export type { ResolverMismatch } from './peers/resolver-signatures.ts';
export type {
  DeadLetter,
  DeadLetterReason,
  KeyCopyProgress,
  Lag,
  SyncStrategy,
  SyncTaskState,
} from './protocol/index.ts';
export { askResolver } from './receiver/ask-resolver.ts';
export type { Reception, VersionPlan, VersionPlanner } from './receiver/version-planner.ts';
export { VersionReceiver, type VersionReceiverOptions } from './receiver/version-receiver.ts';
export type { SyncEngineOptions, SyncPeer, SyncProposer } from './site/engine-options.ts';
export type { ConfirmedRestore, RestoreCause } from './site/restore-wait.ts';
export type { SyncPeerState, SyncPeerStatus } from './status/peer-status.ts';
export { PullStrategy, type PullStrategyOptions } from './strategies/pull-strategy.ts';
export { PushStrategy, type PushStrategyOptions } from './strategies/push-strategy.ts';
export type { StrategyOptions } from './strategies/strategy-options.ts';
export { type SyncTaskFilter, type SyncTaskOptions, SyncTasks } from './tasks/sync-tasks.ts';
export type { SyncTask } from './tasks/task-run.ts';
export { VersionManager, type VersionRange } from './version-manager/version-manager.ts';
