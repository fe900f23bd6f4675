// The health of a node, and of its cluster as far as the node can tell.
import type { Quota } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import type {
  BlockedAddition,
  MachineGuard,
  WaitingVersion,
} from '../../machines/abilities/index.ts';
import type { RaftState, Voters } from '../../raft/index.ts';
import { bytesOf, isEstablished, voteResult } from '../../raft/index.ts';
import type { Disk } from '../log/disk.ts';

/**
 * The health of one member, in a word.
 *
 * @category Status and events
 */
export type NodeHealth = 'ok' | 'degraded' | 'stopped';

/**
 * The reasons why a node is not `ok`.
 *
 * - `not-admitted`: this first member of a new cluster has not met enough of the others yet.
 * - `no-leader`: no leader is known.
 * - `leader-silent`: nothing was heard from the leader for longer than `electionTimeoutMs[0]`.
 * - `quorum-silent`: this member leads but cannot commit: see `canCommit`.
 * - `store-slow`: a write to the log store has taken longer than `electionTimeoutMs[0]`, or the
 *   disk was much slower than the followers' disks when this member last led.
 * - `disk-low`: the disk has less free space than `minFreeBytes`. A leader then transfers
 *   leadership, or refuses commands.
 * - `quota-reached`: the state has reached a quota. A leader refuses commands that add to it then.
 * - `machine-slow`: the state machine has worked on one batch for longer than an election timeout.
 * - `machine-behind`: committed entries that are not applied yet take over half of
 *   `limits.maxApplyLagBytes`.
 * - `machine-differs`: the state machine differs from the others and is not repaired yet.
 * - `machine-missing`: the cluster has a defined machine that this member's build lacks.
 * - `machine-suspended`: a machine of `openCluster` applies no commands on this member.
 * - `machine-unsaved`: the state of such a machine holds a value that cannot be saved.
 * - `messages-stuck`: its outbox has dead letters, or some that nobody has consumed for a minute.
 * - `closed`: the node was closed. If an error has stopped the node, the reason is its code.
 *
 * @category Status and events
 */
export type HealthReason =
  | 'not-admitted'
  | 'no-leader'
  | 'leader-silent'
  | 'quorum-silent'
  | 'store-slow'
  | 'disk-low'
  | 'quota-reached'
  | 'machine-slow'
  | 'machine-behind'
  | 'machine-differs'
  | 'machine-missing'
  | 'machine-suspended'
  | 'machine-unsaved'
  | 'messages-stuck'
  | 'closed'
  | CoxswainError['code'];

/**
 * The health of the cluster, as one member sees it.
 *
 * @category Status and events
 */
export interface ClusterHealth {
  /** True on the leader, and on members that heard from it within `electionTimeoutMs[0]`. */
  readonly hasLeader: boolean;
  /** Voters of the current configuration, including outgoing and healing ones: a count. */
  readonly voters: number;
  /**
   * Voters that the leader has heard from within half of `electionTimeoutMs[0]`, or two heartbeats
   * if that is longer. The leader counts. Undefined on other members, which cannot know.
   */
  readonly votersHeard: number | undefined;
  /** How many of `votersHeard` have every committed entry. */
  readonly votersInSync: number | undefined;
  /**
   * On the leader: true when it hears from a quorum and has committed an entry of its own term. On
   * other members: the same as `hasLeader`, as they know no more.
   */
  readonly canCommit: boolean;
  /**
   * How many more voters may fail until the leader cannot commit. A voter that answers counts
   * as failed if it has stored none of its new entries for 5 s, or has a low disk or a wrong clock.
   */
  readonly faultTolerance: number | undefined;
}

/**
 * The health of a member and of its cluster.
 *
 * @category Status and events
 */
export interface Health {
  readonly node: NodeHealth;
  /** Empty when it is `ok`. */
  readonly reasons: readonly HealthReason[];
  readonly cluster: ClusterHealth;
  /** Is present while a new version of a state machine waits for other members, or is held. */
  readonly waitingVersions?: readonly WaitingVersion[];
  /** Is present while a machine cannot get a field or an index that this build declares. */
  readonly blockedAdditions?: readonly BlockedAddition[];
}

export interface HealthInputs {
  readonly nowMs: number;
  readonly applied: number;
  readonly writingMs: number;
  readonly applyingMs: number;
  readonly disk: Pick<Disk, 'isLow'>;
  readonly isDiskSlow: boolean;
  readonly canWork: (id: string) => boolean;
  readonly absentVoters?: readonly string[];
  /** The quota of which the largest share is used. */
  readonly quota?: Quota | undefined;
  readonly guard?:
    | Pick<MachineGuard, 'blockedAdditions' | 'reasons' | 'waitingVersions'>
    | undefined;
  /** Those of the node's own state machine. */
  readonly waitingVersions?: readonly WaitingVersion[];
  readonly running: boolean;
  readonly fault: CoxswainError | undefined;
}

export function healthOf(state: RaftState, inputs: HealthInputs): Health {
  const { fault, running } = inputs;
  if (!running) {
    const cluster = { ...clusterHealth(state, inputs), hasLeader: false, canCommit: false };
    return { node: 'stopped', reasons: [fault?.code ?? 'closed'], cluster };
  }
  const cluster = clusterHealth(state, inputs);
  const reasons = reasonsOf(state, inputs, cluster);
  const waitingVersions = [
    ...(inputs.waitingVersions ?? []),
    ...(inputs.guard?.waitingVersions() ?? []),
  ];
  const node = reasons.length === 0 ? 'ok' : 'degraded';
  const blockedAdditions = inputs.guard?.blockedAdditions?.() ?? [];
  return {
    node,
    reasons,
    cluster,
    ...(waitingVersions.length > 0 && { waitingVersions }),
    ...(blockedAdditions.length > 0 && { blockedAdditions }),
  };
}

function reasonsOf(
  state: RaftState,
  { applied, applyingMs, disk, guard, isDiskSlow, quota, writingMs }: HealthInputs,
  { canCommit, hasLeader }: ClusterHealth,
): HealthReason[] {
  const { commit, leader, log, options, recognition, role, snapshots } = state;
  const lagBytes = bytesOf(log, Math.max(applied, log.base.index) + 1, commit + 1);
  const reasons: HealthReason[] = [];
  if (!recognition.admitted) reasons.push('not-admitted');
  if (leader === undefined) reasons.push('no-leader');
  else if (!hasLeader) reasons.push('leader-silent');
  if (role === 'leader' && !canCommit) reasons.push('quorum-silent');
  if (writingMs > options.electionMinMs || isDiskSlow) reasons.push('store-slow');
  if (disk.isLow) reasons.push('disk-low');
  if (quota !== undefined && quota.usedBytes >= quota.limitBytes) reasons.push('quota-reached');
  if (applyingMs > options.electionMinMs) reasons.push('machine-slow');
  if (lagBytes > options.maxApplyLagBytes / 2) reasons.push('machine-behind');
  if (snapshots.repairFrom > 0) reasons.push('machine-differs');
  return [...new Set([...reasons, ...(guard?.reasons() ?? [])])];
}

function clusterHealth(state: RaftState, inputs: HealthInputs): ClusterHealth {
  const { absentVoters = [], canWork, nowMs } = inputs;
  const { commit, config, following, id: self, leader, leading, log, options } = state;
  const ids = new Set([...config.voters, ...config.outgoing]);
  const voters = ids.size + absentVoters.length;
  if (leading === undefined) {
    const hasLeader = leader !== undefined && nowMs - following.contactMs <= options.electionMinMs;
    const unknown = { votersHeard: undefined, votersInSync: undefined, faultTolerance: undefined };
    return { hasLeader, voters, ...unknown, canCommit: hasLeader };
  }
  const recentMs = Math.max(options.electionMinMs / 2, 2 * options.heartbeatMs);
  const heard = new Set<string>();
  let votersInSync = 0;
  for (const id of ids) {
    const { contactMs, match } = leading.progress.get(id) ?? { contactMs: -Infinity, match: 0 };
    if (id !== self && nowMs - contactMs > recentMs) continue;
    heard.add(id);
    if ((id === self ? log.durable : match) >= commit) votersInSync++;
  }
  const isQuorum = voteResult(config, (id) => heard.has(id)) === 'won';
  return {
    hasLeader: true,
    voters,
    votersHeard: heard.size,
    votersInSync,
    canCommit: isQuorum && isEstablished(state),
    faultTolerance: toleranceOf(config, new Set([...heard].filter(canWork))),
  };
}

/** In a joint configuration both halves must keep a majority. */
function toleranceOf({ outgoing, voters }: Voters, heard: ReadonlySet<string>): number {
  const halves = [voters, outgoing].filter((half) => half.length > 0);
  const spare = halves.map((half) => {
    const count = half.filter((id) => heard.has(id)).length;
    return Math.max(0, count - Math.floor(half.length / 2) - 1);
  });
  return spare.length === 0 ? 0 : Math.min(...spare);
}
