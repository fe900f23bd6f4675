// The versions that the receivers must decide for a batch, given what both sites know.
import type { Version } from '../../../versions/index.ts';
import { knows, knowsWithRanges } from '../../../versions/internal.ts';
import type { VersionBatch } from '../formats/messages.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';
import { inferDeletions, isAbsence } from '../scans/infer-deletions.ts';
import { forgottenIn, forgottenInRanges } from './forgotten.ts';

/**
 * Returns the batch's `valid` versions, and the deletions that its page implies. In the `followed`
 * namespaces, what this site has forgotten does not count.
 */
export function changesIn(
  metadata: SyncMetadata,
  batch: VersionBatch,
  valid: readonly Version[],
  followed: readonly string[] = [],
): readonly Version[] {
  const { next, page } = batch;
  const versions = next.namespaces
    .filter((each) => !followed.includes(each))
    .reduce((left, namespace) => withoutDeletedInRanges(metadata, namespace, left), valid);
  if (page === undefined) return versions;
  const versionVector = metadata.trusted(page.versionVector);
  const ranges = page.ranges?.map(([range, known]) => [range, metadata.trusted(known)] as const);
  const trusted = { ...batch, page: { ...page, ranges, versionVector } };
  return [...versions, ...inferDeletions(trusted, metadata.log)];
}

/**
 * Leaves out the versions that only a range shows to have been deleted here. A receiver gets one
 * vector for its namespace, and would take them for new.
 */
function withoutDeletedInRanges(
  metadata: SyncMetadata,
  namespace: string,
  versions: readonly Version[],
): readonly Version[] {
  const ranges = forgottenInRanges(metadata, namespace);
  if (ranges.length === 0) return versions;
  const known = forgottenIn(metadata, namespace);
  return versions.filter((version) => {
    if (version.namespace !== namespace || knows(known, version)) return true;
    if (!knowsWithRanges(known, ranges, version)) return true;
    const local = metadata.log.latest(namespace, version.key);
    return local !== undefined && (!local.deleted || isAbsence(local) || version.settled === true);
  });
}
