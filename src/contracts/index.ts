export type { ConflictResolver } from '../conflicts/index.ts';
export type { HardState, LogPosition, MemberId, TermRun } from '../raft/index.ts';
export type { Batch, Cascade, ChangeSink, StreamPosition } from './change-sink.ts';
export type {
  BlindSpot,
  Change,
  ChangedRows,
  ChangeSource,
  ColumnShape,
  ColumnValue,
  DescribeOptions,
  OpenedSource,
  PageQuery,
  RejectedRow,
  Row,
  RowKey,
  SourceDescription,
  SuspendedTable,
  TableShape,
} from './change-source.ts';
export type { Cancel, Clock } from './clock.ts';
export type { Codec, MachineCodec } from './codec.ts';
export type {
  EntryKind,
  LogEntry,
  LogStore,
  LogStoreHealth,
  LogStoreSupports,
  LogWrite,
  Storage,
  StoredLog,
} from './log-store.ts';
export type { Logger } from './logger.ts';
export type { JoiningMember, Members, Membership, MembershipChange } from './membership.ts';
export type { Consistency, Proposed, Proposer, ReadOptions, WaitOptions } from './proposer.ts';
export type { Session, SessionOutcome } from './session.ts';
export type {
  SnapshotInfo,
  SnapshotSink,
  SnapshotStore,
  StoredSnapshot,
} from './snapshot-store.ts';
export type { SchemaIssue, SchemaResult, StandardSchema } from './standard-schema.ts';
export type {
  ApplyContext,
  Committed,
  OwnCommandContext,
  Quota,
  SnapshotMeta,
  SnapshotSource,
  StartedMemberInfo,
  StateMachine,
} from './state-machine.ts';
export type { AskOptions, SyncAnswer, SyncCarrier } from './sync-carrier.ts';
export type {
  Identity,
  Lane,
  Member,
  Peer,
  PeerReach,
  Transport,
  TransportSupports,
} from './transport.ts';
