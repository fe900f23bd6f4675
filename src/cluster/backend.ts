// What a `Cluster` stands on. Keys, locks, services, jobs and custom machines need only a proposer
// and a feed of changes, so they do not know whether a node runs in this process.
import type { Clock, Logger, WaitOptions } from '../contracts/index.ts';
import type { ScanChannel } from '../http/internal.ts';
import type { KvProposer, WatchedMachine } from '../kv/index.ts';
import type { ClusterProposer } from '../machines/hosting/core/commands.ts';
import type { GrantFeed } from '../services/index.ts';
import type { OpenLives } from './keys/open-lives.ts';

/** The changes of keys and the grants of locks, as they reach this process. */
export type ChangeFeed = WatchedMachine & GrantFeed;

export interface Backend {
  /** Applies each command of keys and of custom machines exactly once. */
  readonly proposer: KvProposer & ClusterProposer;
  /** The timeout of a call that has none of its own, if the host has set one. */
  readonly requestTimeoutMs: number | undefined;
  /** No longer command is accepted. A client knows that once a member has answered. */
  readonly maxCommandBytes?: number | undefined;
  /** `birth` is the instance ID of the cluster, as far as this process knows it. */
  readonly feed: ChangeFeed & { readonly birth: string | undefined };
  /** True once the revision of `feed` includes what was written before this process opened. */
  readonly isCaughtUp: boolean;
  /** How far a member has replayed its stored log, if that member has opened with this process. */
  readonly replayedRevision?: number | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** True if a read with the consistency `local` shows what an earlier process has stored. */
  readonly hasStoredState: boolean;
  /** What tells this cluster from others while it does not answer, such as a worker's URLs. */
  readonly addresses: readonly string[];
  /** Only a worker has it. Each of the proposers reads from one member, and makes one attempt. */
  eachMember?(): readonly KvProposer[];
  /** `live` registers here, if the process serves metrics. */
  readonly lives?: OpenLives;
  /** The name of this site, and those of the sites that it replicates with. */
  readonly site: string;
  readonly peers: readonly string[];
  /** False on a worker until a member has answered. Until then, those names may be wrong. */
  readonly knowsSite?: boolean;
  /** Resolves with the fault that has stopped the backend. Otherwise it stays pending. */
  readonly fault: Promise<Error>;
  /** Resolves once calls can be answered for the first time. */
  ready(options: WaitOptions): Promise<void>;
  /** Returns the channel for one scan. */
  scanChannel(): ScanChannel;
  /** Stops reporting readiness, and ends the streams that would delay the host's server. */
  beginClosing(): void;
  /** Releases everything. It never rejects. */
  close(): Promise<void>;
}
