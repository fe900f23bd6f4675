export { Body } from '../encoding/msgpack/index.ts';
export {
  type BackupHead,
  backupHeadBytes,
  backupOf,
  decodeBackupHead,
  encodeBackupHead,
} from './backup-file.ts';
export {
  clusterIdOf,
  isJoinerClusterId,
  isSameCluster,
  isSameName,
  joinerClusterId,
} from './cluster-id.ts';
export { ContentReader } from './content-blocks.ts';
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
export { type Section, sectionOf } from './entries.ts';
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
} from './forward-fields.ts';
export { FrameCodec, type FrameSource, type ReceivedFrame } from './frame-codec.ts';
export { incarnationInFrame, PROTOCOL_VERSION } from './header.ts';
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
export { decodeMembers, encodeMembers, firstMembers, type MembersEntry } from './members-entry.ts';
export { MsgpackCodec, msgpack, msgpackCodec, rawCodec } from './msgpack-codec.ts';
export { PackedEntries } from './packed-entries.ts';
export { readStored } from './read-stored.ts';
export {
  type AddressReport,
  type Capabilities,
  type DigestAt,
  MAX_DIGESTS,
  MAX_WINDOWS,
  type OutcomeReport,
  type Report,
  type ResultWindow,
} from './report-fields.ts';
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
} from './session-entries.ts';
export { encodeSessions, readTable } from './sessions-table.ts';
export { type EntryRun, PlacedEntry, placeEntry, type SizedEntry } from './sized-entry.ts';
export { chainOf, readPart, withPrevious } from './snapshot-chain.ts';
export type { ReceivedChunk } from './snapshot-chunk.ts';
export { decodeContent, encodeContent, type SnapshotContent } from './snapshot-content.ts';
export { decodeSnapshotHeader, encodeSnapshotHeader, headOf } from './snapshot-header.ts';
export { lastEffectOf, snapshotId } from './snapshot-id.ts';
export { nameMembers, readMembers, type StoredMembers } from './stored-members.ts';
export { readSection, summarizeSection } from './stored-section.ts';
export { loadState, type StoredState } from './stored-state.ts';
export { DIGEST_BYTES, type DigestComparison, decodeVerify, encodeVerify } from './verify-entry.ts';
export { decodeVersion, encodeVersion, type VersionEntry } from './version-entry.ts';
