// Finds this site's transactions that the change log no longer has. The keys still store their last
// versions, and the versions of one transaction have the same time.
import { hasRunOut } from '../../kv/internal.ts';
import { hybridTimeMs, type SiteLog, type Version } from '../../versions/index.ts';
import { isWrittenHere } from '../protocol/index.ts';

/** A namespace, and the revision after which its writes are wanted. The lowest one counts. */
type WritesStart = readonly [namespace: string, after: number, ...unused: number[]];

/**
 * Returns the groups of several versions, in the order of their revisions. A group comes from one
 * transaction unless `isStampedAhead` is true for one of its versions.
 */
export function regroupWrites(
  log: SiteLog,
  starts: readonly WritesStart[],
  notBefore = 0,
): readonly (readonly Version[])[] {
  const lowest = new Map(
    starts.toSorted((one, other) => other[1] - one[1]).map(([each, after]) => [each, after]),
  );
  const written = [...lowest].flatMap(([namespace, after]) => [
    ...oldWrites(log, namespace, Math.max(after, notBefore)),
  ]);
  const groups: Version[][] = [];
  let last: Version | undefined;
  for (const version of written.sort((one, other) => one.revision - other.revision)) {
    if (last !== undefined && mayBeJoint(last, version)) groups.at(-1)?.push(version);
    else groups.push([version]);
    last = version;
  }
  return groups.filter((versions) => versions.length > 1);
}

/** A write on top of a version from a faster clock gets a later stamp than its transaction. */
export function isStampedAhead({ createdAt, stamp }: Version): boolean {
  return hybridTimeMs(stamp.hlc) > createdAt;
}

function* oldWrites(log: SiteLog, namespace: string, after: number): Iterable<Version> {
  const { floor } = log;
  if (after >= floor) return;
  for (const latest of log.behind(namespace, '')) {
    const { key } = latest;
    let each = latest.revision > floor ? log.latest(namespace, key, floor) : latest;
    while (each !== undefined && each.revision > after) {
      if (isWrittenHere(log, each) && each.kind !== 'merge' && !hasRunOut(each)) yield each;
      each = log.latest(namespace, key, each.revision - 1);
    }
  }
}

function mayBeJoint(one: Version, other: Version): boolean {
  if (one.createdAt !== other.createdAt) return false;
  return one.stamp.hlc === other.stamp.hlc || isStampedAhead(one) || isStampedAhead(other);
}
