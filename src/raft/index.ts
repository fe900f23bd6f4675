/**
 * The Raft algorithm without I/O, clock or randomness. {@link step} takes an event, and returns the
 * effects that its driver must carry out. `RaftNode` is such a driver, so you need this only to
 * write your own.
 *
 * ```ts
 * import { type Effect, nextDeadline, type RaftState, step } from 'coxswain/raft';
 *
 * export function tick(state: RaftState, nowMs: number, carryOut: (effect: Effect) => void): void {
 *   if (nowMs < nextDeadline(state)) return;
 *   for (const effect of step(state, { type: 'timeout' }, nowMs)) carryOut(effect);
 * }
 * ```
 *
 * @module coxswain/raft
 */

export type { Prng } from '../lib/prng.ts';
export { changed, type MembersChange } from './changes.ts';
export { doClocksAgree, isPlausibleClock, needsClocks } from './clocks.ts';
export { cloneState, hashState } from './clone.ts';
export {
  type Configuration,
  type ConfigurationAt,
  createConfiguration,
  isJoint,
  isMember,
  isMoveUnderWay,
  isVoter,
  type Joining,
  liveConfigurations,
  membersOf,
  otherMembers,
  versionOf,
} from './configuration.ts';
export type {
  AcceptEntries,
  AppendEntries,
  Apply,
  Effect,
  HardState,
  KeepSnapshot,
  KnownMembers,
  MembersChanged,
  PruneSnapshots,
  ReadIndex,
  ReceiveSnapshot,
  Restore,
  Role,
  RoleChange,
  Send,
  SnapshotEffect,
  StoreChunk,
  TakeSnapshotNow,
  WriteEffect,
  /** @deprecated Use `WriteEffect`. */
  WriteEffect as Write,
} from './effects.ts';
export type {
  Applied,
  Campaign,
  ChangeMembers,
  Clocks,
  Configure,
  PeerGone,
  Propose,
  RaftEvent,
  RaftSnapshotEvent,
  /** @deprecated Use `RaftSnapshotEvent`. */
  RaftSnapshotEvent as SnapshotEvent,
  Read,
  Receive,
  Repair,
  Restored,
  SnapshotProgress,
  SnapshotReceived,
  SnapshotRefused,
  SnapshotReleased,
  SnapshotTaken,
  Stall,
  Start,
  TakeSnapshot,
  Timeout,
  Transfer,
  TrimLog,
  WantLease,
  WrittenEvent,
  /** @deprecated Use `WrittenEvent`. */
  WrittenEvent as Written,
} from './events.ts';
export type { CatchUp, Progress, ProgressMode } from './follower-progress.ts';
export { checkState, checkStep, type Summary, summarize } from './invariants.ts';
export { holdsLease, leaseUntil } from './lease.ts';
export {
  bytesOf,
  type Log,
  type LogPosition,
  type StoredPositions,
  type TermRun,
  termAt,
} from './log.ts';
export { logTimeAt } from './log-time.ts';
export type { MemberId } from './member-id.ts';
export type {
  Append,
  AppendAck,
  AppendReject,
  CommitNotice,
  EntryHead,
  Greeting,
  GreetingReply,
  Heartbeat,
  HeartbeatAck,
  Message,
  PreVoteReply,
  PreVoteRequest,
  ReadReply,
  ReadRequest,
  SnapshotAck,
  SnapshotChunk,
  SnapshotRequest,
  StaleTerm,
  TimeoutNow,
  VoteReply,
  VoteRequest,
} from './messages.ts';
export { committedIndex, type VoteResult, type Voters, voteResult } from './quorum.ts';
export { nextDeadline, step } from './raft.ts';
export type {
  Fresh,
  LeaderReads,
  MemberReads,
  /** @deprecated Use `MemberReads`. */
  MemberReads as Reading,
  ReadAsk,
  ReadBatch,
} from './read-state.ts';
export { isFresh } from './reads.ts';
export { incarnationOf, isPassive } from './recognition.ts';
export { planChange } from './reconfiguring.ts';
export { isEstablished } from './roles.ts';
export {
  closeSession,
  createSessions,
  type FenceVerdict,
  fenceSequence,
  judgeCommand,
  type Kept,
  keptIn,
  keptResult,
  keyOfSequence,
  type LoggedAt,
  type Opening,
  ORDERED_FLOOR,
  openSession,
  recordResult,
  SESSION_WINDOW,
  type SequenceName,
  type SessionRecord,
  type Sessions,
  sequenceOfKey,
  type Verdict,
} from './sessions.ts';
export {
  baseOf,
  type Incoming,
  isWholeSnapshot,
  NO_SNAPSHOTS,
  type Sending,
  type SnapshotChain,
  type SnapshotHead,
  type SnapshotOptions,
  type Snapshots,
} from './snapshots.ts';
export {
  type Candidacy,
  type ClockReading,
  createState,
  type Following,
  type Handover,
  type Leading,
  type LogTime,
  type RaftInit,
  type RaftOptions,
  type RaftState,
  type Recognition,
  type Stalling,
  type Unwritten,
  type Writes,
} from './state.ts';
export { heirOf, planTransfer } from './transfer.ts';
