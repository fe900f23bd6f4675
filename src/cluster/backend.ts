// What a `Cluster` stands on. Keys, locks, services, jobs and custom machines need only a proposer
// and a feed of changes, so they do not know whether a node runs in this process.
import type { Clock, Logger, WaitOptions } from '../contracts/index.ts';
import type { KvProposer, WatchedMachine } from '../kv/index.ts';
import type { GrantFeed } from '../services/index.ts';
import type { ClusterProposer } from './machines/commands.ts';

/** The changes of keys and the grants of locks, as they reach this process. */
export type ChangeFeed = WatchedMachine & GrantFeed;

export interface Backend {
  /** Takes the commands of keys, and those of custom machines. */
  readonly proposer: KvProposer & ClusterProposer;
  /** Applies a command of keys exactly once. Default: `proposer` does that. */
  readonly committer?: Pick<KvProposer, 'propose'>;
  /** `limits.maxCommandBytes`, if this process knows it. */
  readonly maxCommandBytes?: number;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
  readonly logger: Logger;
  /** True if a read with the consistency `local` shows what an earlier process has stored. */
  readonly hasStoredState: boolean;
  /** The name of this site, and those of the sites that it replicates with. */
  readonly site: string;
  readonly peers: readonly string[];
  /** Resolves with the fault that has stopped the backend. Otherwise it stays pending. */
  readonly fault: Promise<Error>;
  /** Resolves once calls can be answered for the first time. */
  ready(options: WaitOptions): Promise<void>;
  /** Stops reporting readiness, and ends the streams that would delay the host's server. */
  beginClosing(): void;
  /** Releases everything. It never rejects. */
  close(): Promise<void>;
}
