export type { Transaction } from './change-log.ts';
export { changeSettings } from './change-settings.ts';
export type { ClosingListener } from './closing-listeners.ts';
export type {
  ComposedContent,
  Condition,
  ContentPart,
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
  Received,
  RoomCondition,
  StoredPart,
  TakenVersions,
  Write,
} from './commands.ts';
export { contentChecksum } from './content-checksum.ts';
export type { GrantWake } from './grant-waiters.ts';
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
} from './kv-client.ts';
export { KvMachine } from './kv-machine.ts';
export { grantLease, renewLeases, revokeLease } from './lease-calls.ts';
export {
  type KvProposer,
  proposeWrites,
  refusalError,
  type WrittenTransaction,
} from './propose-writes.ts';
export { DEFAULT_SITE, type KvSettings } from './settings.ts';
export { closeCommand, receivedWrite } from './taken-versions.ts';
export {
  byteValues,
  decodeAmongOthers,
  decodeVersion,
  jsonValues,
  type KvVersion,
  type ValueCodec,
} from './value-codec.ts';
export type { KvEvent, WatchedMachine } from './watch.ts';
export type { Ended, Wake, WatchedNames } from './watchers.ts';
