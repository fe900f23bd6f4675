// Distinguishes a real inconsistency in a key from replication lag. Two sites that accept writes
// are never exactly equal, and a check that reports changes in flight would be useless.
import type { Vector, Version } from '../../../versions/index.ts';
import { covers, isSameDot, type Knowledge } from '../../../versions/internal.ts';
import type { Checkpoint } from '../formats/checkpoint.ts';

/** The replication progress of a site, at the moment when its key was read. */
export interface ReplicationProgress {
  /** The site's version vector. It covers each purged tombstone that `purged` does not. */
  readonly versionVector: Vector;
  readonly purged?: Knowledge | undefined;
  /** False if the sites replicate different namespaces. The version vector then proves nothing. */
  readonly isSameSet: boolean;
  /** The site's checkpoint in the other site's log. */
  readonly checkpoint: Checkpoint | undefined;
  /** The site has applied that log up to this revision. */
  readonly revision: number;
}

/** One site's view of a key. */
export interface KeyView {
  /** Undefined if the site has no trace of the key. */
  readonly version: Version | undefined;
  readonly progress: ReplicationProgress;
}

/**
 * - `same`: there is no difference, or only a change in flight.
 * - `missing`: only the other site has the key.
 * - `extra`: only this site has it.
 */
export type KeyClassification = 'same' | 'missing' | 'mismatch' | 'extra';

/** Whether a site that lacks a key has deleted it. */
export type Deletion = 'yes' | 'no' | 'unknown';

/** True if this version has been replicated to the site with the given progress. */
function hasReached(
  { checkpoint, isSameSet, versionVector, revision }: ReplicationProgress,
  version: Version,
): boolean {
  const { namespace, settled, stamp } = version;
  const isPassed =
    version.revision <= revision && checkpoint?.namespaces.includes(namespace) === true;
  if (isPassed) return true;
  // A resolved conflict has no dot of its own, so covering the dot is not enough.
  return isSameSet && settled !== true && covers(versionVector, stamp.dot);
}

export function classifyKey(here: KeyView, there: KeyView): KeyClassification {
  const own = here.version;
  const theirs = there.version;
  if (own !== undefined && theirs !== undefined && isSameVersion(own, theirs)) return 'same';
  if (theirs !== undefined && !hasReached(here.progress, theirs)) return 'same';
  if (own !== undefined && !hasReached(there.progress, own)) return 'same';
  const isHere = own?.deleted === false;
  const isThere = theirs?.deleted === false;
  if (isHere && isThere) return 'mismatch';
  if (isHere) return 'extra';
  return isThere ? 'missing' : 'same';
}

/**
 * Determines why the site of `view` lacks the other site's version. A tombstone is purged once all
 * peers have applied it, so a key without a trace may have been deleted long ago, or be lost.
 */
export function wasDeleted({ progress, version }: KeyView, other: Version): Deletion {
  if (version?.deleted === true) return 'yes';
  const [, purged = {}] = progress.purged?.find(([each]) => each === other.namespace) ?? [];
  return [progress.versionVector, purged].some((each) => covers(each, other.stamp.dot))
    ? 'unknown'
    : 'no';
}

function isSameVersion(a: Version, b: Version): boolean {
  const isSameWrite = isSameDot(a.stamp.dot, b.stamp.dot);
  return isSameWrite && a.checksum === b.checksum && a.deleted === b.deleted;
}
