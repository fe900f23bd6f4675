// What the parent of a soak test and its processes tell each other.
import type { ClusterOptions } from 'coxswain/cluster';
import type { RestorePoint } from './journal.ts';

/** The one argument of a process, as JSON. */
export interface ProcessSettings {
  /** No other process of the run has this name. */
  readonly name: string;
  readonly journals: string;
  readonly seed: number;
  /** The version of its machines. */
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
  /** Writes to the keys and to both machines, and fails unless all writes are confirmed. */
  | { readonly type: 'write' }
  /** The reply is a `ProcessHealth`. */
  | { readonly type: 'health' }
  /** The reply is the index of the log entry with the newest event of the recorder. */
  | { readonly type: 'newest-index' }
  /** The reply is the active version of the ledger. */
  | { readonly type: 'ledger-version' }
  | { readonly type: 'record-restored'; readonly point: RestorePoint }
  | { readonly type: 'transfer'; readonly to: string };

/** It needs no read, so a stuck member reports it too. */
export interface ProcessHealth {
  readonly reasons: readonly string[];
  readonly voters: number;
  /** How often the member has found its store damaged. */
  readonly damages: number;
}

/** A process reports it only after a linearizable read. */
export interface ProcessStatus {
  /** Undefined unless this process runs a member. */
  readonly role: string | undefined;
  readonly pending: number;
}
