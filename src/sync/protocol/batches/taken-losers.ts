// When a grant returns, a device sends all of its conflict records in that namespace, because it
// cannot tell which of them its hub has skipped. The hub may have erased the others since.
import { ownerOfRecords } from '../../../lib/grants.ts';
import type { Version } from '../../../versions/index.ts';
import { covers } from '../../../versions/internal.ts';
import type { VersionBatch } from '../formats/messages.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';
import { knownIn } from './site-knowledge.ts';

/** The versions in a device's batch, except for the records that this hub has had before. */
export function withoutTakenLosers(
  metadata: SyncMetadata,
  { after, versions }: VersionBatch,
): readonly Version[] {
  const { since = 0, whole = [] } = after?.losers ?? {};
  // After an upgrade, the knowledge also covers the records that release 0.8 has never sent.
  if (since === 0) return versions;
  const known = new Map(whole.map((each) => [each, knownIn(metadata, each)]));
  return versions.filter(({ namespace, stamp }) => {
    return !covers(known.get(ownerOfRecords(namespace) ?? '') ?? {}, stamp.dot);
  });
}
