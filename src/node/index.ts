export type { WaitingVersion } from '../machines/abilities/index.ts';
export type { ProgressMode, Role } from '../raft/index.ts';
export { AnswerCopier } from './machine/answer-copier.ts';
export { AppliedPoint, appliedAt } from './machine/applied-point.ts';
export type { BackupTarget } from './machine/backing-up.ts';
export { EntryContext, type LogSays } from './machine/entry-context.ts';
export { type HostMachine, hostMachine } from './machine/host-machine.ts';
export { SessionApplier } from './machine/session-applier.ts';
export type { PlainCounters, ReadBasis, ReadKind } from './metrics/counters.ts';
export type { ClusterHealth, Health, HealthReason, NodeHealth } from './metrics/health.ts';
export type { HistogramBucket, HistogramSnapshot } from './metrics/histogram.ts';
export type {
  MetricsCounters,
  MetricsGauges,
  MetricsHistograms,
  MetricsSnapshot,
  PeerMetrics,
  ProcessResources,
} from './metrics/metrics-snapshot.ts';
export type {
  ApplyMessage,
  ChannelMessages,
  EventMessage,
  MessageOrigin,
  ReceiveMessage,
  SendMessage,
  StoreWriteMessage,
} from './observe/channels.ts';
export type {
  CommittedEvent,
  DivergenceEvent,
  LeaderEvent,
  NodeEvents,
  RoleEvent,
  SnapshotEvent,
  StallEvent,
} from './observe/events.ts';
export type {
  FollowerStatus,
  NodeStatus,
  SnapshotStatus,
  TermStatus,
  TransferStatus,
} from './observe/status.ts';
export type { TraceChange, TraceLine, TraceName, TraceProperties } from './observe/trace.ts';
export {
  type TraceMessage,
  type TraceMessageName,
  traceMessage,
} from './observe/trace-messages.ts';
export type { Successor } from './operations/transfer-call.ts';
export { checkMachine } from './options/check-machine.ts';
export type { OptionChanges } from './options/configuring.ts';
export type { LeaseOptions } from './options/lease-options.ts';
export { checkReadLease } from './options/lease-options.ts';
export {
  checkNodeOptions,
  defaultLimits,
  type Limits,
  type RaftNodeOptions,
  type SessionLimits,
  type StallLimits,
} from './options/options.ts';
export { presets, type TimingPreset } from './options/presets.ts';
export {
  defaultSnapshotSettings,
  MAX_PARTS,
  type SnapshotSettings,
} from './options/snapshot-settings.ts';
export {
  type ChangeOptions,
  type CloseOptions,
  RaftNode,
} from './raft-node.ts';
export type { Leadership, LeaderWork } from './requests/leaderships.ts';
export type { WaitCondition } from './requests/wait-condition.ts';
