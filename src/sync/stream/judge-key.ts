// Tells a real difference of a key from one that is on its way. Two sites that write are never
// quite equal, and a check that reports their lag is of no use.
import { covers, type Vector, type Version } from '../../versions/index.ts';
import type { Checkpoint } from './checkpoint.ts';

/** What a site has had of the other one's writes, at the moment when its key was read. */
export interface Reach {
  /** The writes that it knows. It only forgets a deletion if this covers it. */
  readonly known: Vector;
  /** False if the sites replicate different namespaces: then `known` proves no arrival. */
  readonly isSameSet: boolean;
  /** Its place in the log of the other site. */
  readonly held: Checkpoint | undefined;
  /** Up to this revision of that log it has taken everything. */
  readonly revision: number;
}

/** One site's view of a key. */
export interface KeyView {
  /** Undefined if the site has no trace of the key. */
  readonly version: Version | undefined;
  readonly reach: Reach;
}

/**
 * - `same`: there is no difference, or one that is on its way.
 * - `missing`: only the other site has the key. `extra`: only this one has it.
 */
export type KeyJudgement = 'same' | 'missing' | 'mismatch' | 'extra';

/** Has the other side told whether a key that a site lacks was deleted there? */
export type Deletion = 'yes' | 'no' | 'unknown';

/** Has this version come to the site that `reach` is about? */
function hasReached({ held, isSameSet, known, revision }: Reach, version: Version): boolean {
  const { namespace, settled, stamp } = version;
  const isPassed = version.revision <= revision && held?.namespaces.includes(namespace) === true;
  if (isPassed) return true;
  // A decision about a conflict has no dot of its own, so knowing the dot is not enough.
  return isSameSet && settled !== true && covers(known, stamp.dot);
}

export function judgeKey(here: KeyView, there: KeyView): KeyJudgement {
  const [own, theirs] = [here.version, there.version];
  if (own !== undefined && theirs !== undefined && isSameVersion(own, theirs)) return 'same';
  if (theirs !== undefined && !hasReached(here.reach, theirs)) return 'same';
  if (own !== undefined && !hasReached(there.reach, own)) return 'same';
  const [isHere, isThere] = [own?.deleted === false, theirs?.deleted === false];
  if (isHere && isThere) return 'mismatch';
  if (isHere) return 'extra';
  return isThere ? 'missing' : 'same';
}

/**
 * Why does the site of `view` lack this version of the other one? A deletion is forgotten once
 * everybody has taken it. So without a trace, a key may have been deleted long ago, or be lost.
 */
export function wasDeleted({ reach, version }: KeyView, other: Version): Deletion {
  if (version?.deleted === true) return 'yes';
  return covers(reach.known, other.stamp.dot) ? 'unknown' : 'no';
}

function isSameVersion(a: Version, b: Version): boolean {
  const [one, other] = [a.stamp.dot, b.stamp.dot];
  const isSameWrite = one.site === other.site && one.revision === other.revision;
  return isSameWrite && a.checksum === b.checksum && a.deleted === b.deleted;
}
