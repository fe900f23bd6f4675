// The events and argument types of a SyncEngine, and the parts that it lends to a consistency
// check.

import type { BatchApplier } from '../batches/batch-applier.ts';
import type { Traffic } from '../client/sync-client.ts';
import type { EpochEvent } from '../lineage/site-lineage.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import type { CompareRequest, SyncResponse } from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';
import type { Sketches } from '../site/sketches.ts';
import type { SyncPeerStatus } from '../status/peer-status.ts';
import type { SyncTask } from '../tasks/task-run.ts';

/** The events of a `SyncEngine`. */
export interface SyncEvents {
  /** The state of a peer has changed. */
  peer: (peer: SyncPeerStatus) => void;
  /** Requests to all addresses of a peer keep failing, or a peer without addresses is silent. */
  lost: (peer: SyncPeerStatus) => void;
  /** A lost peer is in contact again. */
  back: (peer: SyncPeerStatus) => void;
  /** This site has begun a new epoch: at the first start, or because it was restored. */
  epoch: (event: EpochEvent) => void;
  /** The state of a task has changed. */
  task: (task: SyncTask) => void;
}

/** The event of a `SyncEngine` from which an application can show how far replication is. */
export interface SyncStatusEvents {
  /**
   * A peer's state, reason, unsent or held changes, dead letters, copy or last sync has changed.
   */
  status: (peer: SyncPeerStatus) => void;
}

/** The revisions that `waitFor` waits for. */
export interface SyncPoint {
  /** The peer has everything that was written here up to this revision. */
  readonly sent?: number;
  /** This site has everything that was written there up to this revision. */
  readonly taken?: number;
}

/** The options of `SyncEngine.dryRun`. */
export interface SyncPreviewOptions {
  /** The maximum number of keys to preview. A transaction is never split. Default 1000. */
  readonly batchSize?: number;
}

/** The parts of the engine that a comparison with one peer uses. */
export interface ComparisonParts {
  readonly site: LocalSite;
  readonly sketches: Sketches;
  readonly peer: PeerSession;
  readonly send: (
    request: CompareRequest,
    traffic: Traffic,
    signal: AbortSignal,
  ) => Promise<SyncResponse>;
}

/** The parts of the engine that a `ConsistencyChecker` uses. */
export interface CheckedLink extends ComparisonParts {
  readonly applier: BatchApplier;
  /** Aborted when the engine is closed. */
  readonly signal: AbortSignal;
}
