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

// What a device may do.
export type { Grant } from '../lib/grants.ts';

// Consistency checks between sites (anti-entropy).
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
// The engine, with its peers, strategies, tasks and dead letters.
export {
  DeadLetters,
  type DeviceInfo,
  type DeviceOptions,
  type DeviceSecret,
  Devices,
  type DropOptions,
  type EpochEvent,
  type NamespaceGap,
  PullStrategy,
  type PullStrategyOptions,
  PushStrategy,
  type PushStrategyOptions,
  type ResolverMismatch,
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
  type SyncStatusEvents,
  type SyncTask,
  type SyncTaskFilter,
  type SyncTaskOptions,
  SyncTasks,
} from './engine/index.ts';
export { VersionManager, type VersionRange } from './history/version-manager.ts';
export { type SkipOptions, skipLostRevisions } from './lineage/skip-lost-revisions.ts';
// Read replicas.
export {
  SyncObserver,
  type SyncObserverEvents,
  type SyncObserverOptions,
  type SyncObserverState,
  type SyncObserverStatus,
} from './observer/index.ts';
// Types from the protocol that the engine exposes.
export type {
  DeadLetter,
  DeadLetterReason,
  KeyCopyProgress,
  Lag,
  SyncStrategy,
  SyncTaskState,
} from './protocol/index.ts';
// Version histories, received versions and their conflicts.
export { askResolver } from './receiver/ask-resolver.ts';
export type { Reception, VersionPlan, VersionPlanner } from './receiver/version-planner.ts';
export { VersionReceiver, type VersionReceiverOptions } from './receiver/version-receiver.ts';
