// Decides whether runs alone reveal every restore of this site. They do not while the last
// contact with a peer was one without lines, as under release 0.6, or if a start of the site begins
// no term.
import type { SiteLog } from '../../../versions/index.ts';
import { isHashOf, isRoot, type Lines, type Run, runAt } from '../../../versions/internal.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';
import { contactedPeers, contactWith } from './start-records.ts';

/**
 * False for a proposer without elections, such as a test double: Raft's first leader has term 2.
 */
export function hasTerms({ term = 0 }: SiteLog): boolean {
  return term > 1;
}

/** True if the peer had no lines at the last recorded contact, or this site had none. */
export function isOldPeer(metadata: SyncMetadata, peer: string): boolean {
  const { record, revision } = metadata.recordOf(peer);
  const last = contactWith(metadata.log, peer, revision) ?? record;
  return last !== undefined && last.hasLines !== true;
}

/** By default, every peer counts that was ever in contact. */
export function hasOldPeer(
  metadata: SyncMetadata,
  peers: Iterable<string> = contactedPeers(metadata.log),
): boolean {
  return [...peers].some((peer) => isOldPeer(metadata, peer));
}

/** True if each copy that has started at `revision` has begun a run, which all peers can see. */
export function reliesOnRuns(
  metadata: SyncMetadata,
  revision: number,
  peers?: Iterable<string>,
): boolean {
  const { log } = metadata;
  const run = runAt(log.lineage?.lines[log.site], revision);
  return !isRoot(run) && hasTerms(log) && !hasOldPeer(metadata, peers);
}

/**
 * The revision at which the epoch of a recovered site begins. The site's last writes may never have
 * been committed, and only peers with lines can tell them from those that were.
 */
export function startOfRecoveredEpoch(metadata: SyncMetadata): number {
  const { revision } = metadata.log;
  return reliesOnRuns(metadata, revision) ? revision : metadata.confirmed();
}

/** The heads that this site has reached through old peers, whose history hashes name the runs. */
export function headsFromOldPeers(metadata: SyncMetadata): Lines {
  const { lineage, site: own } = metadata.log;
  const { historyHashes = {}, versionVector } = metadata.hashedVector();
  const heads = Object.entries(historyHashes).flatMap(([site, hash]) => {
    const [line, head = 0] = [lineage?.lines[site], versionVector[site]];
    if (site === own || line === undefined || head <= line.head) return [];
    const run = line.runs.at(-1) as Run;
    return isHashOf(run, hash) ? [[site, { head, runs: [run] }] as const] : [];
  });
  return Object.fromEntries(heads);
}
