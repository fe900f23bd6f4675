// What the parent of a soak test and its processes tell each other.
import type { ClusterOptions } from 'coxswain/cluster';

/** The one argument of a process, as JSON. */
export interface ProcessSettings {
  /** No other process of the run has this name. */
  readonly name: string;
  readonly journals: string;
  readonly seed: number;
  /** The version of its machine. */
  readonly version: number;
  /** True: it is never ended, so it measures its resources. */
  readonly isLongLived: boolean;
  readonly options: Omit<ClusterOptions, 'machines'>;
}

export type Request =
  | { readonly type: 'observe' | 'start-load' | 'stop-load' | 'status' | 'record-state' }
  /** Acquires the lock and keeps it. The reply is the fencing token. */
  | { readonly type: 'hold-lock' }
  /** Writes under the lock that it has kept, and releases it. */
  | { readonly type: 'use-lock' }
  | { readonly type: 'record-restored'; readonly backupMs: number }
  | { readonly type: 'transfer'; readonly to: string };

/** A process reports it only after a linearizable read. */
export interface ProcessStatus {
  /** Undefined unless this process runs a member. */
  readonly role: string | undefined;
  readonly pending: number;
}
