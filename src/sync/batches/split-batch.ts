// Handles a batch that this site cannot write as one transaction. A batch with several transactions
// is requested again in smaller batches. A single transaction is bisected here, until each part
// fits or is a single version, which then becomes a dead letter.

import { CoxswainError } from '../../errors.ts';
import { compareStamps, type SiteLog, type Version } from '../../versions/index.ts';
import { isCausedByVersions } from '../dead-letters/refused-versions.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import { isSameCheckpoint, MAX_BATCH_VERSIONS, type VersionBatch } from '../protocol/index.ts';

/** After this many refusals, a sender that halves its batch of 1,000 is down to one transaction. */
const MAX_REFUSALS = 11;

/** A member applies a command in one turn of its event loop, and each conflict adds a record. */
const MAX_CONFLICTS = 100;
/** Conflicts are estimated from every so many versions, because most batches have none. */
const SAMPLE_STEP = 16;

/**
 * Throws ERR_COMMAND_TOO_LARGE if these versions of a batch have too many conflicts for one
 * command. A single transaction stays whole, however many it has.
 */
export function checkConflictCount(
  log: SiteLog,
  { page, transactions = 1 }: VersionBatch,
  versions: readonly Version[],
): void {
  if (versions.length <= MAX_CONFLICTS || (page === undefined && transactions <= 1)) return;
  let count = 0;
  for (let at = 0; at < versions.length; at += SAMPLE_STEP) {
    const { key, namespace, stamp } = versions[at] as Version;
    const local = log.latest(namespace, key);
    if (local && compareStamps(stamp, local.stamp) === 'concurrent') count += SAMPLE_STEP;
  }
  if (count > MAX_CONFLICTS) throw tooLarge(`the batch has about ${count} conflicts`);
}

/** Counts a refusal. Returns false if the peer can be expected to send a smaller batch. */
export function maySplit(
  peer: PeerSession,
  { after, page, transactions, versions }: VersionBatch,
): boolean {
  // During the initial copy, transactions may be partly visible anyway.
  if (page !== undefined || versions.length <= 1) return true;
  if (transactions !== undefined) return transactions <= 1;
  const time = versions[0]?.stamp?.hlc;
  if (versions.length > MAX_BATCH_VERSIONS) return true;
  if (versions.every(({ stamp }) => stamp?.hlc === time)) return true;
  const count = isSameCheckpoint(peer.refusals.after, after) ? peer.refusals.count + 1 : 1;
  peer.refusals = { after, count };
  return count >= MAX_REFUSALS;
}

/** The error that makes the client retry with a smaller batch. */
export function tooLarge(message: string, cause?: unknown): CoxswainError {
  return new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied', cause });
}

export interface SplitWriter {
  /** Writes the versions as one transaction. Returns false if the batch is stale. */
  readonly write: (versions: readonly Version[]) => Promise<boolean>;
  /** Stores a version as a dead letter. Returns false if the batch is stale. */
  readonly setAside: (version: Version, error: CoxswainError) => Promise<boolean>;
}

/** Writes the versions in order, bisecting on failure. Returns false if the batch is stale. */
export async function writeBisecting(
  versions: readonly Version[],
  writer: SplitWriter,
): Promise<boolean> {
  const [first] = versions;
  if (first === undefined) return true;
  try {
    return await writer.write(versions);
  } catch (error) {
    if (!isCausedByVersions(error)) throw error;
    if (versions.length === 1) return writer.setAside(first, error);
  }
  const half = versions.length >>> 1;
  return (
    (await writeBisecting(versions.slice(0, half), writer)) &&
    writeBisecting(versions.slice(half), writer)
  );
}
