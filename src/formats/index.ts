export { Body } from '../encoding/msgpack/index.ts';
export {
  clusterIdOf,
  isJoinerClusterId,
  isSameCluster,
  isSameName,
  joinerClusterId,
} from './cluster-id.ts';
export {
  CopyRoom,
  decodeBody,
  decodeCopy,
  decodePlaced,
  decodeSessionBody,
  encodeAlone,
  encodeAnew,
  encodeCommand,
  placeSessionCommand,
} from './encode-anew.ts';
export {
  type ArchiveFile,
  decodeArchiveFile,
  type EntryLink,
  encodeArchiveFile,
  isSameLink,
  type LatestPurge,
  linkTo,
} from './entries/archive-file.ts';
export {
  decodeMembers,
  encodeMembers,
  firstMembers,
  type MembersEntry,
} from './entries/members-entry.ts';
export { PackedEntries } from './entries/packed-entries.ts';
export { readStored } from './entries/read-stored.ts';
export {
  checksumOfCommand,
  decodeAnswer,
  decodeFence,
  decodeSessionClose,
  decodeSessionCommand,
  decodeSessionOpen,
  encodeAnswer,
  encodeFence,
  encodeSessionClose,
  encodeSessionOpen,
  nameOfCommand,
  SESSION_COMMAND_BYTES,
  type SessionAnswer,
} from './entries/session-entries.ts';
export { type EntryRun, PlacedEntry, placeEntry, type SizedEntry } from './entries/sized-entry.ts';
export { readSection, summarizeSection } from './entries/stored-section.ts';
export {
  DIGEST_BYTES,
  type DigestComparison,
  decodeVerify,
  encodeVerify,
} from './entries/verify-entry.ts';
export { decodeVersion, encodeVersion, type VersionEntry } from './entries/version-entry.ts';
export { type Section, sectionOf } from './frames/entries.ts';
export {
  APPLIED_BYTES,
  type Forward,
  type ForwardedApplied,
  type ForwardedFailure,
  type ForwardedKind,
  type ForwardedRequest,
  type ForwardReply,
  failureBytes,
  REQUEST_BYTES,
} from './frames/forward-fields.ts';
export { FrameCodec, type FrameSource, type ReceivedFrame } from './frames/frame-codec.ts';
export { incarnationInFrame, PROTOCOL_VERSION } from './frames/header.ts';
export { MAX_READ_LEASE_MS } from './frames/lease-flags.ts';
export {
  type AddressReport,
  type Capabilities,
  type DigestAt,
  MAX_DIGESTS,
  MAX_WINDOWS,
  type OutcomeReport,
  type Report,
  type ResultWindow,
} from './frames/report-fields.ts';
export type { ReceivedChunk } from './frames/snapshot-chunk.ts';
export {
  BACKUP,
  decodeIdentity,
  encodeIdentity,
  incarnationText,
  introduce,
  newIncarnation,
  originOf,
  type StoreIdentity,
} from './identity.ts';
export { MsgpackCodec, msgpack, msgpackCodec, rawCodec } from './msgpack-codec.ts';
export {
  type BackupHead,
  backupHeadBytes,
  backupOf,
  decodeBackupHead,
  encodeBackupHead,
} from './snapshots/backup-file.ts';
export { ContentReader } from './snapshots/content-blocks.ts';
export { encodeSessions, readTable } from './snapshots/sessions-table.ts';
export { chainOf, readPart, withPrevious } from './snapshots/snapshot-chain.ts';
export {
  decodeContent,
  encodeContent,
  type SnapshotContent,
} from './snapshots/snapshot-content.ts';
export { decodeSnapshotHeader, encodeSnapshotHeader, headOf } from './snapshots/snapshot-header.ts';
export { lastEffectOf, snapshotId } from './snapshots/snapshot-id.ts';
export { verifyLatest, verifySnapshot } from './snapshots/verify-snapshot.ts';
export { nameMembers, readMembers, type StoredMembers } from './stored-members.ts';
export { loadState, type StoredState } from './stored-state.ts';
