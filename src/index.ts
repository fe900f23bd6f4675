/**
 * The Raft node, the interfaces that it is built on, and an in-memory cluster for tests. Start with
 * {@link createMemoryCluster} and {@link StateMachine}; in production, each process opens a {@link
 * RaftNode}.
 *
 * ```ts
 * import { text } from 'node:stream/consumers';
 * import { createMemoryCluster, type StateMachine } from 'coxswain';
 *
 * class Tickets implements StateMachine<'next', number> {
 *   #last = 0;
 *   apply = () => ++this.#last;
 *   snapshot = () => Buffer.from(String(this.#last));
 *   restore = async (chunks: AsyncIterable<Uint8Array>) => {
 *     this.#last = Number(await text(chunks));
 *   };
 * }
 *
 * const cluster = await createMemoryCluster({ stateMachine: () => new Tickets() });
 * const leader = await cluster.leader();
 * console.log((await leader.propose('next')).result); // 1
 * await cluster.close();
 * ```
 *
 * @module coxswain
 */

export type {
  ApplyContext,
  Cancel,
  Clock,
  Codec,
  Committed,
  Consistency,
  EntryKind,
  HardState,
  Identity,
  JoiningMember,
  Lane,
  LogEntry,
  Logger,
  LogPosition,
  LogStore,
  LogStoreHealth,
  LogStoreSupports,
  LogWrite,
  MachineCodec,
  Member,
  MemberId,
  Members,
  Membership,
  MembershipChange,
  OwnCommandContext,
  Peer,
  PeerReach,
  Proposed,
  Proposer,
  Quota,
  ReadOptions,
  Session,
  SessionOutcome,
  SnapshotInfo,
  SnapshotMeta,
  SnapshotSink,
  SnapshotSource,
  SnapshotStore,
  StartedMemberInfo,
  StateMachine,
  Storage,
  StoredLog,
  StoredSnapshot,
  TermRun,
  Transport,
  TransportSupports,
  WaitOptions,
} from './contracts/index.ts';
export { msgpackr, msgpackrCodec } from './encoding/msgpackr/index.ts';
export { CoxswainError, type ErrorCode, type ErrorDetails, type Outcome } from './errors.ts';
export { msgpack, msgpackCodec, rawCodec } from './formats/index.ts';
export {
  type ApplyByKeyOptions,
  type ApplyKey,
  applyByKey,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
  systemClock,
} from './host/index.ts';
export type { WaitingVersion } from './machines/abilities/index.ts';
export {
  type AnswerOf,
  type AnyMachine,
  CombinedMachine,
  type CommandOf,
  combineMachines,
  type PartAnswer,
  type PartCommand,
  type PartNames,
  type PartProposer,
  type PartQuery,
  type PartResult,
  type PartSession,
  type Parts,
  type PartVersions,
  partOf,
  type QueryOf,
  type ResultOf,
} from './machines/combined/index.ts';
export {
  type AnyDefinedMachine,
  type CallsOf,
  type CommandCalls,
  type CommandContext,
  type CommandHandler,
  type CommandHandlers,
  type DefinedMachine,
  defineMachine,
  type GivenContext,
  type InferredDefinition,
  LargeMap,
  type MachineCall,
  type MachineDefinition,
  MachineError,
  type MachineInstance,
  type MachineReply,
  type QueryCalls,
  type QueryContext,
  type QueryHandlers,
  type SetTimer,
  type TimerHandlers,
  type Versioned,
} from './machines/defined/index.ts';
export {
  createMemoryCluster,
  MemoryCluster,
  type MemoryClusterOptions,
  MemoryNetwork,
  type MemoryNetworkOptions,
  MemorySnapshotStore,
  MemoryStorage,
} from './memory/index.ts';
export {
  type ApplyMessage,
  type BackupTarget,
  type ChangeOptions,
  type ChannelMessages,
  type CloseOptions,
  type ClusterHealth,
  type CommittedEvent,
  type DivergenceEvent,
  defaultLimits,
  defaultSnapshotSettings,
  type EventMessage,
  type FollowerStatus,
  type Health,
  type HealthReason,
  type HistogramBucket,
  type HistogramSnapshot,
  type LeaderEvent,
  type Leadership,
  type LeaderWork,
  type LeaseOptions,
  type Limits,
  type MessageOrigin,
  type MetricsCounters,
  type MetricsGauges,
  type MetricsHistograms,
  type MetricsSnapshot,
  type NodeEvents,
  type NodeHealth,
  type NodeStatus,
  type OptionChanges,
  type PeerMetrics,
  type PlainCounters,
  type ProcessResources,
  presets,
  RaftNode,
  type RaftNodeOptions,
  type ReadBasis,
  type ReadKind,
  type ReceiveMessage,
  type RoleEvent,
  type SendMessage,
  type SessionLimits,
  type SnapshotEvent,
  type SnapshotSettings,
  type SnapshotStatus,
  type StallEvent,
  type StallLimits,
  type StoreWriteMessage,
  type Successor,
  type TermStatus,
  type TimingPreset,
  type TraceChange,
  type TraceLine,
  type TraceMessage,
  type TraceMessageName,
  type TraceName,
  type TraceProperties,
  type TransferStatus,
  type WaitCondition,
  /** @deprecated Use `WaitCondition`. This name hides TypeScript's own `Awaited`. */
  type WaitCondition as Awaited,
} from './node/index.ts';
