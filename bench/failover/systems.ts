// What the bench failover needs from a running cluster, whichever system it is.
import type { DiskFault } from './sick-disk.ts';
import type { StopWriter } from './steady-writer.ts';

export interface FailoverWriters {
  /** Writes in a follower's process, or through a client that is connected to a follower. */
  readonly follower: StopWriter;
  /** A client that finds the leader by itself. */
  readonly worker?: StopWriter;
}

export interface FailoverSystem {
  readonly size: number;
  /** Starts a member, also after it was killed. Resolves once it has done most of its start. */
  start(at: number): Promise<void>;
  signal(at: number, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void;
  /** The fault lasts until the member is started again. */
  sicken?(at: number, fault: DiskFault): void;
  /** The place of the leader. It may reject, or be undefined, until all members are up to date. */
  leader(): Promise<number | undefined>;
  writers(follower: number): Promise<FailoverWriters>;
  end(): Promise<void>;
}
