// What `metrics()` returns: plain data, made at the call. Names end in their unit, `Ms`, `Bytes` or
// `Index`; all others are counts. docs/reference/metrics.md lists all of them.
import type { MemberId } from '../../contracts/index.ts';
import { residentBytes } from '../../host/index.ts';
import type { ProgressMode, RaftState, Role } from '../../raft/index.ts';
import { bytesOf, versionOf } from '../../raft/index.ts';
import { type StatusParts, standingOf } from '../observe/status.ts';
import type { AbsentMembers } from '../peers/absent-members.ts';
import { faultOfVoter } from '../peers/voter-faults.ts';
import type { PlainCounters, ReadBasis, ReadKind } from './counters.ts';
import { type Health, type HealthInputs, healthOf } from './health.ts';
import type { HistogramSnapshot } from './histogram.ts';
import { latencyHistogram } from './histogram.ts';
import type { Meter } from './meter.ts';

/**
 * All metrics of a member at one moment.
 *
 * @category Metrics
 */
export interface MetricsSnapshot {
  /** Name of the cluster. */
  readonly cluster: string;
  readonly member: MemberId;
  readonly role: Role;
  /** Undefined while no leader is known. */
  readonly leader: MemberId | undefined;
  /** They start at 0 when the node is opened, and only rise. */
  readonly counters: MetricsCounters;
  /** Values at the moment of the call. */
  readonly gauges: MetricsGauges;
  /** The followers of this leader, measured since it was elected; empty on other members. */
  readonly peers: readonly PeerMetrics[];
  /** Measured since the node was opened. */
  readonly histograms: MetricsHistograms;
  readonly health: Health;
  readonly resources: ProcessResources;
}

/**
 * The metrics of a member that only increase.
 *
 * @category Metrics
 */
export interface MetricsCounters extends PlainCounters {
  /** Proposals that failed, by error code. */
  readonly proposalsFailed: Readonly<Record<string, number>>;
  /** Reads, by the consistency that the caller asked for. */
  readonly readsBegun: Readonly<Record<ReadKind, number>>;
  /** Answered reads, by what made it safe to answer them. */
  readonly readsAnswered: Readonly<Record<ReadBasis, number>>;
  /** Reads that failed, by error code. Errors from the state machine count as `other`. */
  readonly readsFailed: Readonly<Record<string, number>>;
  /** Frames that could not be decoded, and frames whose sender has been restarted since. */
  readonly badFrames: number;
  readonly staleFrames: number;
}

/**
 * The metrics of a member that show a current value.
 *
 * @category Metrics
 */
export interface MetricsGauges {
  readonly uptimeMs: number;
  readonly term: number;
  /** The first and the last entry in the log. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly durableIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The last entry in the latest snapshot, and the length of that snapshot; 0 without one. */
  readonly snapshotIndex: number;
  readonly snapshotBytes: number;
  /** Entries that are not committed, and entries that are committed but not applied. */
  readonly uncommittedBytes: number;
  readonly unappliedBytes: number;
  /** Proposals that wait to enter the log, here or on the leader. */
  readonly waitingProposals: number;
  readonly waitingReads: number;
  readonly openSessions: number;
  readonly voters: number;
  readonly learners: number;
  /** The entry with the current membership. */
  readonly membersIndex: number;
  /** The version that the state machine follows. */
  readonly machineVersion: number;
  /** How long the current write to the log, and the current batch of entries, have taken so far. */
  readonly writingMs: number;
  readonly applyingMs: number;
  /** How long a stall of either has lasted, once it has made the member stuck; otherwise 0. */
  readonly stuckMs?: number;
  /** Free disk space, and how long the last sync took; undefined if the log store cannot tell. */
  readonly freeBytes: number | undefined;
  readonly lastSyncMs: number | undefined;
  /** The use and the limit of the state machine's fullest quota; undefined if it has none. */
  readonly quotaUsedBytes: number | undefined;
  readonly quotaLimitBytes: number | undefined;
}

/**
 * The leader's metrics for one follower.
 *
 * @category Metrics
 */
export interface PeerMetrics {
  readonly id: MemberId;
  readonly mode: ProgressMode;
  /** Index up to which the follower has made the leader's log durable. */
  readonly matchIndex: number;
  /** Entries in the leader's log after `matchIndex`. */
  readonly lagEntries: number;
  readonly lagBytes: number;
  /** Append messages in flight, and the bytes of their entries. */
  readonly inFlightAppends: number;
  readonly inFlightBytes: number;
  /** Length of the snapshot that is being sent to it, and the part that it has stored; else 0. */
  readonly snapshotBytes: number;
  readonly snapshotStoredBytes: number;
  /** Time since the leader last heard from it. */
  readonly silentMs: number;
  /** How far its wall clock is ahead of the leader's; 0 while that is unknown. */
  readonly clockOffsetMs: number;
  /** Total time for which its read leases have delayed commits; undefined if it has held none. */
  readonly leaseWaitMs?: number | undefined;
  /** Time from an append message to its acknowledgement. Repeated messages are not measured. */
  readonly replicationMs: HistogramSnapshot;
}

/**
 * The metrics of a member that are distributions.
 *
 * @category Metrics
 */
export interface MetricsHistograms {
  /** Time from the start of this member's campaign until it was elected, over several attempts. */
  readonly electionMs: HistogramSnapshot;
  /** Time during which this member knew no leader. */
  readonly leaderlessMs: HistogramSnapshot;
  /** Time from when this leader appended a batch of entries until the batch was committed. */
  readonly commitMs: HistogramSnapshot;
  /** Time from an append message to its acknowledgement, for all followers. */
  readonly replicationMs: HistogramSnapshot;
  readonly storeWriteMs: HistogramSnapshot;
  /** Time that the state machine took to apply a batch of entries. */
  readonly applyMs: HistogramSnapshot;
  /** Entries in such a batch: a count. */
  readonly applyEntries: HistogramSnapshot;
  /** Time from a proposal to its answer. Measures the first proposal in each turn. */
  readonly proposeMs: HistogramSnapshot;
  /** Time from a read to its answer. Measures the first read in each turn. */
  readonly readMs: HistogramSnapshot;
  /** How late turns of the event loop began. */
  readonly turnLatenessMs: HistogramSnapshot;
}

/**
 * Resources of the whole process, whatever else runs in it.
 *
 * @category Metrics
 */
export interface ProcessResources {
  /** NaN while the process has no free file descriptor. */
  readonly residentBytes: number;
  readonly heapUsedBytes: number;
  readonly heapTotalBytes: number;
  readonly externalBytes: number;
  /** CPU time since the process began. */
  readonly cpuUserMs: number;
  readonly cpuSystemMs: number;
}

/** What the snapshot needs from other parts of the node. */
export interface SnapshotInputs
  extends Omit<HealthInputs, 'writingMs' | 'applyingMs' | 'disk' | 'canWork'>,
    StatusParts {
  readonly stuckMs: number;
}

/** @internal */
export function snapshotOf(
  { absent, meter, state }: { absent: AbsentMembers; meter: Meter; state: RaftState },
  inputs: SnapshotInputs,
): MetricsSnapshot {
  const { cluster, member } = meter.origin;
  const { nowMs, stuckMs } = inputs;
  const busy = { writingMs: meter.writingMs(nowMs), applyingMs: meter.applyingMs(nowMs) };
  const disk = meter.disk();
  const { freeBytes, lastSyncMs } = disk;
  const measured = { ...busy, stuckMs, freeBytes, lastSyncMs, uptimeMs: nowMs - meter.openedMs };
  const canWork = (id: MemberId) => faultOfVoter({ meter, state }, id, nowMs) === undefined;
  return {
    cluster,
    member,
    ...standingOf(state, inputs.running),
    counters: countersOf(meter, inputs),
    gauges: { ...gaugesOf(state, inputs), ...measured },
    peers: [...peersOf(state, meter, nowMs), ...absentPeers(state, absent, nowMs)],
    histograms: histogramsOf(meter),
    health: healthOf(state, { ...inputs, ...busy, disk, canWork, absentVoters: absent.voters }),
    resources: resources(),
  };
}

function countersOf(
  { counting, requests }: Meter,
  { badFrames, staleFrames }: SnapshotInputs,
): MetricsCounters {
  return {
    ...counting,
    proposalsFailed: requests.proposalFailures.snapshot(),
    readsBegun: { ...requests.readsBegun },
    readsAnswered: { ...requests.readsAnswered },
    readsFailed: requests.readFailures.snapshot(),
    badFrames,
    staleFrames,
  };
}

function gaugesOf(
  state: RaftState,
  { applied, machineVersion, quota, sessions, waiting, waitingReads }: SnapshotInputs,
): Omit<MetricsGauges, 'uptimeMs' | 'writingMs' | 'applyingMs' | 'freeBytes' | 'lastSyncMs'> {
  const { commit, config, log, snapshots, term } = state;
  const { latest } = snapshots;
  const unapplied = Math.max(applied, log.base.index) + 1;
  return {
    term,
    firstIndex: log.base.index + 1,
    lastIndex: log.last,
    durableIndex: log.durable,
    commitIndex: commit,
    appliedIndex: applied,
    snapshotIndex: latest?.index ?? 0,
    snapshotBytes: latest?.bytes ?? 0,
    uncommittedBytes: bytesOf(log, commit + 1, log.last + 1),
    unappliedBytes: bytesOf(log, unapplied, commit + 1),
    waitingProposals: waiting,
    waitingReads,
    openSessions: sessions,
    voters: config.voters.length,
    learners: config.learners.length,
    membersIndex: versionOf(state),
    machineVersion,
    quotaUsedBytes: quota?.usedBytes,
    quotaLimitBytes: quota?.limitBytes,
  };
}

/** A member that is away to heal counts as a follower that is down. */
function absentPeers(
  { leading, log }: RaftState,
  absent: AbsentMembers,
  nowMs: number,
): PeerMetrics[] {
  const untracked = [...absent.since(nowMs)].filter(([id]) => leading?.progress.has(id) === false);
  return untracked.map(([id, sinceMs]) => ({
    id,
    mode: 'probe',
    matchIndex: 0,
    lagEntries: log.last,
    lagBytes: bytesOf(log, log.base.index + 1, log.last + 1),
    inFlightAppends: 0,
    inFlightBytes: 0,
    snapshotBytes: 0,
    snapshotStoredBytes: 0,
    silentMs: nowMs - sinceMs,
    clockOffsetMs: 0,
    replicationMs: latencyHistogram().snapshot(),
  }));
}

function peersOf(state: RaftState, meter: Meter, nowMs: number): PeerMetrics[] {
  const { leading, log } = state;
  const peers: PeerMetrics[] = [];
  for (const [id, progress] of leading?.progress ?? []) {
    const { contactMs, inflight, leaseWaitMs, match, mode, sending, sent, wallOffsetMs } = progress;
    const from = Math.max(match, log.base.index) + 1;
    const histogram = meter.core.peer(id)?.replicationMs ?? latencyHistogram();
    peers.push({
      id,
      mode,
      matchIndex: match,
      lagEntries: log.last - match,
      lagBytes: bytesOf(log, from, log.last + 1),
      inFlightAppends: inflight.length,
      inFlightBytes: inflight.length === 0 ? 0 : bytesOf(log, from, sent + 1),
      snapshotBytes: sending?.head.bytes ?? 0,
      snapshotStoredBytes: sending?.stored ?? 0,
      silentMs: Math.max(0, nowMs - contactMs),
      clockOffsetMs: wallOffsetMs,
      leaseWaitMs,
      replicationMs: histogram.snapshot(),
    });
  }
  return peers;
}

function histogramsOf({
  applyEntries,
  applyMs,
  core,
  requests,
  storeWriteMs,
  turnLatenessMs,
}: Meter): MetricsHistograms {
  return {
    electionMs: core.electionMs.snapshot(),
    leaderlessMs: core.leaderlessMs.snapshot(),
    commitMs: core.commitMs.snapshot(),
    replicationMs: core.replicationMs.snapshot(),
    storeWriteMs: storeWriteMs.snapshot(),
    applyMs: applyMs.snapshot(),
    applyEntries: applyEntries.snapshot(),
    proposeMs: requests.proposeMs.snapshot(),
    readMs: requests.readMs.snapshot(),
    turnLatenessMs: turnLatenessMs.snapshot(),
  };
}

function resources(): ProcessResources {
  const heap = process.getBuiltinModule('node:v8').getHeapStatistics();
  const { system, user } = process.cpuUsage();
  return {
    residentBytes: residentBytes(),
    heapUsedBytes: heap.used_heap_size,
    heapTotalBytes: heap.total_heap_size,
    externalBytes: heap.external_memory,
    cpuUserMs: user / 1000,
    cpuSystemMs: system / 1000,
  };
}
