// What `ClusterMachine` asks of each of its parts: the keys, a defined machine, or a machine that
// is written by hand. Every context and every `SnapshotMeta` has the version of the keys. A custom
// machine puts its own in.

import type { MachineVersion } from '../../../cluster/rules/index.ts';
import type {
  ApplyContext,
  Committed,
  OwnCommandContext,
  Quota,
  SnapshotMeta,
  SnapshotSource,
  StartedMemberInfo,
} from '../../../contracts/index.ts';
import type { CoxswainError } from '../../../errors.ts';
import type { Eventually } from '../../../host/index.ts';
import type { MachineStats } from '../../../monitor/internal.ts';
import type { MemorySize } from '../state/state-meter.ts';
import type { ClusterCommand, ClusterQuery, CustomCall } from './commands.ts';

export interface CaptureRequest {
  /** The entry of the last snapshot, if the changes since then are enough. */
  readonly since: number | undefined;
}

export interface CapturedPart {
  readonly source: SnapshotSource;
  /** True if the snapshot has to label these bytes as changes. */
  readonly isChanges?: boolean;
  /** What the snapshot keeps beside the state. Is called once `source` has been read. */
  readonly notes?: () => MachineNotes;
}

export interface MachineNotes {
  /** The memory of a transactional state. Releases before 0.6.0 neither write nor read it. */
  readonly size?: MemorySize | undefined;
  /** Members of 0.8.0 need these two. */
  readonly member: string;
  readonly provenance: { unprovenAt: number; differedIn: number; codes: []; answers: [] };
  /** See `EarlierBuild`. 0.8.0 and earlier releases write no such list. */
  readonly deletedFields?: readonly string[];
  /** Is missing unless the timers are held. */
  readonly timerTerm?: number | undefined;
}

export interface RestoredPart {
  readonly chunks: AsyncIterable<Uint8Array>;
  readonly meta: SnapshotMeta;
  /** True in a later part of an incremental snapshot. */
  readonly isIncremental: boolean;
  readonly isChanges: boolean;
}

export interface ClusterPart<C = ClusterCommand, Q = ClusterQuery> {
  /** The length of its snapshot, roughly. */
  readonly bytes: number;
  /** The state machine that it wraps, if two members could be given the same one. */
  readonly inner: object | undefined;
  /** False while its digest may differ from that of an equal member. */
  readonly isComparable: boolean;
  apply(command: C, context: ApplyContext): unknown;
  query(query: Q): unknown;
  nextDeadlineMs(): number | undefined;
  tick(context: ApplyContext): Eventually<void>;
  ownCommand(context: OwnCommandContext): ClusterCommand | undefined;
  quotas(): readonly Quota[];
  /** Is asked only when one of its quotas is reached. */
  isAllowedOverQuota(command: C): boolean;
  /** Its share of the node's digest, if it has one. */
  digest(): Eventually<string | undefined>;
  /** Why its state must neither replace the log, nor reach another member. */
  snapshotObstacle(): CoxswainError | undefined;
  /** Undefined if the snapshot has to be a whole one. */
  capture(request: CaptureRequest): Eventually<CapturedPart | undefined>;
  restore(part: RestoredPart): unknown;
  /** These three are called whether or not it is active. */
  started(member: StartedMemberInfo | undefined): void;
  closing(): Eventually<void>;
  ended(fault: Error | undefined): void;
}

/** A custom machine. Until it is active, only its life cycle is called. */
export interface MachinePart extends ClusterPart<CustomCall, CustomCall> {
  readonly name: string;
  /** The newest version in this code. */
  readonly supported: MachineVersion;
  readonly inForce: MachineVersion | undefined;
  /** The caller has checked that this code supports the version. A lower one has no effect. */
  raise(to: MachineVersion, context: ApplyContext): void;
  /** A snapshot with this version is about to be restored. Undefined if it lacks the machine. */
  beginRestore(version: MachineVersion | undefined, isIncremental: boolean): void;
  /** Describes it for the inspector and metrics, and walks no state. */
  stats(): MachineStats;
  /** Exists if it can apply several calls at once. */
  readonly batching?: BatchingPart | undefined;
}

export interface BatchingPart {
  takes(command: CustomCall): boolean;
  apply(entries: readonly Committed<CustomCall>[]): Eventually<readonly unknown[]>;
}

/** A part that throws keeps no other from cleaning up. */
export function closeParts(parts: readonly ClusterPart[]): Promise<void> | undefined {
  const cleanups = parts.flatMap((part) => {
    try {
      return part.closing() ?? [];
    } catch (error) {
      return Promise.reject(error);
    }
  });
  return cleanups.length === 0 ? undefined : Promise.all(cleanups).then(() => undefined);
}

/** Tells every part, and then throws the first error. */
export function endParts(parts: readonly ClusterPart[], fault: Error | undefined): void {
  const errors: unknown[] = [];
  for (const part of parts) {
    try {
      part.ended(fault);
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
