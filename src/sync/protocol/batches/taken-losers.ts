// When a grant returns, a device sends all of its conflict records in that namespace, because it
// cannot tell which of them its hub has skipped. The hub may have erased the others since.
import { ownerOfRecords } from '../../../lib/grants.ts';
import { siteNameOf, type Version } from '../../../versions/index.ts';
import { covers, namespaceOfScope } from '../../../versions/internal.ts';
import type { VersionBatch } from '../formats/messages.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';
import { knownIn } from './site-knowledge.ts';

/** The versions in a device's batch, except for the records that this hub has had before. */
export function withoutTakenLosers(
  metadata: SyncMetadata,
  device: string,
  { after, versions }: VersionBatch,
): readonly Version[] {
  const { since = 0, whole = [] } = after?.losers ?? {};
  if (since === 0) return versions;
  const owed = owedLosers(metadata, device);
  const taken = whole.filter((each) => !owed.includes(each));
  const known = new Map(taken.map((each) => [each, knownIn(metadata, each)]));
  return versions.filter(({ namespace, stamp }) => {
    return !covers(known.get(ownerOfRecords(namespace) ?? '') ?? {}, stamp.dot);
  });
}

/** The namespaces in which a hub's knowledge may cover records that release 0.8 has not sent. */
export function owedLosers(metadata: SyncMetadata, device: string): readonly string[] {
  const { record } = metadata.recordOf(device);
  const { knowledge } = metadata.log;
  if (record === undefined || knowledge === undefined) return [];
  if (record.hasLosers) return record.owesLosers ?? [];
  const written = [...knowledge.scopes()].filter((scope) =>
    [...knowledge.entriesIn(scope)].some(([site]) => siteNameOf(site) === device),
  );
  return [...new Set(written.map(namespaceOfScope))];
}
