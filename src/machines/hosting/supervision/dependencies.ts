// What all classes of the supervision depend on. In this layer, a part is a machine in the log.
import type { Clock, Logger } from '../../../contracts/index.ts';
import type { RaftNode } from '../../../node/index.ts';
import type { ClusterMachine } from '../core/cluster-machine.ts';
import type { ClusterCommand, ClusterQuery } from '../core/commands.ts';
import type { HandWrittenPart } from '../hand-written/hand-written-part.ts';
import type { Notices } from './notices.ts';

export type SupervisedNode = Pick<
  RaftNode<ClusterCommand, unknown, ClusterQuery, unknown>,
  'metrics' | 'owner' | 'propose' | 'read' | 'relay' | 'status' | 'takeSnapshot' | 'waitFor'
> & { on(event: 'role', listener: () => void): unknown };

/** The files that the supervision keeps in a member's folder. Each method resolves with a path. */
export interface MachineArchive {
  /** Keeps the first and the last state that a machine has lost. */
  keepLostState(machine: string, chunks: Iterable<Uint8Array>): Promise<string>;
}

export interface SupervisionDeps {
  /** The id of this member. */
  readonly self: string;
  readonly node: SupervisedNode;
  readonly machine: ClusterMachine;
  readonly handWritten: readonly HandWrittenPart[];
  /** Undefined for a member without a folder. */
  readonly archive: MachineArchive | undefined;
  /** True for an entry that an earlier process on this store may have applied. */
  readonly isHistory: (index: number) => boolean;
  /** The timeout of a call that has none of its own. */
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly notices: Notices;
  readonly signal: AbortSignal;
  /** Makes the supervisor take a step now. */
  readonly wake: () => void;
}

/** Costly work waits this many times its duration, so it takes about 5 % of the time. */
export const PAUSE_FACTOR = 20;
export const NEVER: number = Number.POSITIVE_INFINITY;
