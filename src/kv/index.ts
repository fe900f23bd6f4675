/**
 * A replicated key-value store with history, transactions, leases and watches. {@link KvMachine} is
 * its state machine, and {@link KvClient} reads and writes typed values.
 *
 * ```ts
 * import { createMemoryCluster } from 'coxswain';
 * import { KvClient, KvMachine } from 'coxswain/kv';
 *
 * const cluster = await createMemoryCluster({ stateMachine: () => KvMachine.create() });
 * const flags = new KvClient<boolean>({ proposer: await cluster.leader(), namespace: 'flags' });
 * await flags.set('beta', true);
 * console.log((await flags.get('beta'))?.content); // true
 * await cluster.close();
 * ```
 *
 * @module coxswain/kv
 */

/** @internal */
export {
  bytesOfWrite,
  fitsTransaction,
  requireRoom,
  seriesError,
  shortageAdvice,
  undoShortages,
} from './client/bulk-writes.ts';
export { changeSettings } from './client/change-settings.ts';
/** @internal */
export { untilKeysExpire, writeRefusalError } from './client/expiry-version.ts';
/** @internal */
export { FailureLog, isRefusal } from './client/failure-log.ts';
/** @internal */
export {
  type Compacted,
  type CompactOptions,
  compactHistory,
  listNamespaces,
  readSettings,
  storedRevision,
} from './client/housekeeping.ts';
/** @internal */
export { KeyFollower } from './client/key-follower.ts';
export {
  type GetOptions,
  type HistoryOptions,
  KvClient,
  type KvClientOptions,
  type KvList,
  type ListOptions,
  type Watched,
  type WatchOptions,
  type WriteOptions,
  type Written,
} from './client/kv-client.ts';
export { grantLease, renewLeases, revokeLease } from './client/lease-calls.ts';
export type { PrefixChange, PrefixOptions, PrefixResult } from './client/prefix-rewrite.ts';
export {
  type KvProposer,
  proposeWrites,
  refusalError,
  type WrittenTransaction,
} from './client/propose-writes.ts';
/** @internal */
export { revisionQuery } from './client/revision-query.ts';
export {
  byteValues,
  decodeAmongOthers,
  decodeVersion,
  jsonValues,
  type KvVersion,
  orderedJsonValues,
  type ValueCodec,
} from './client/value-codec.ts';
export type { KvEvent, WatchedMachine } from './client/watch.ts';
/** @internal */
export { WriteBatcher } from './client/write-batcher.ts';
export { checkCommand, MAX_KEY_BYTES } from './commands/check-command.ts';
export type {
  ComposedContent,
  Condition,
  ContentPart,
  KeyChange,
  KeyChangePage,
  KeyCondition,
  KeyName,
  KvAnswer,
  KvCommand,
  KvQuery,
  KvRefusal,
  KvResult,
  LeaseState,
  LockCondition,
  LockState,
  NamespaceInfo,
  Received,
  RetentionShortage,
  RoomCondition,
  SettingsInfo,
  StoredPart,
  TakenVersions,
  Write,
} from './commands/commands.ts';
export { contentChecksum } from './commands/content-checksum.ts';
/** @internal */
export { INTERNAL_NAMESPACES } from './commands/internal-namespaces.ts';
/** @internal */
export { KV_SINCE } from './commands/machine-versions.ts';
/** @internal */
export { WRITE_OPTIONS } from './commands/option-rules.ts';
export { DEFAULT_SITE, type KvSettings } from './commands/settings.ts';
export { closeCommand, receivedWrite } from './commands/version-blocks.ts';
export type { IndexEntry } from './indexes/index-entries.ts';
export {
  type IndexFindOptions,
  type IndexRangeOptions,
  type IndexTerm,
  KeyIndex,
  type KeyIndexOptions,
} from './indexes/key-index.ts';
export { type ClosingListener, ClosingListeners } from './machine/closing-listeners.ts';
export { GrantWaiters, type GrantWake } from './machine/grant-waiters.ts';
export { KvMachine } from './machine/kv-machine.ts';
export type { Ended, Wake, WatchedNames } from './machine/watchers.ts';
/** @internal */
export { MEMORY_BYTES, readMemoryLimits } from './quota/memory-limits.ts';
export type { KvMachineOptions } from './quota/memory-quota.ts';
export type { Transaction } from './state/change-log.ts';
