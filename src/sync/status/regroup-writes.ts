// Finds this site's transactions that the change log no longer has. The keys still store their last
// versions, and the versions of one transaction have the same time.

import { hasRunOut } from '../../kv/internal.ts';
import { hybridTimeMs, type SiteLog, type Version } from '../../versions/index.ts';
import { covers, ownVector } from '../../versions/internal.ts';
import { isWrittenHere } from '../protocol/index.ts';

export interface RegroupedWrites {
  /** In the order of their revisions, including those of a single key. */
  readonly transactions: readonly (readonly Version[])[];
  /** The oldest stored version of each key that has lost one of those writes. */
  readonly afterGaps: readonly Version[];
}

/** `since` maps each namespace to the revision after which its writes are wanted. */
export function regroupWrites(log: SiteLog, since: ReadonlyMap<string, number>): RegroupedWrites {
  const written: Version[] = [];
  const afterGaps: Version[] = [];
  for (const [namespace, after] of since) {
    if (after >= log.floor) continue;
    for (const { key, revision } of log.behind(namespace, '')) {
      let each = revision > after ? log.latest(namespace, key, log.floor) : undefined;
      while (each !== undefined && each.revision > after) {
        if (isWrittenHere(log, each) && each.kind !== 'merge' && !hasRunOut(each))
          written.push(each);
        const before = log.latest(namespace, key, each.revision - 1);
        if (before === undefined && followsOwnWrite(log, each, after)) afterGaps.push(each);
        each = before;
      }
    }
  }
  const transactions: Version[][] = [];
  let last: Version | undefined;
  for (const version of written.sort((one, other) => one.revision - other.revision)) {
    if (last !== undefined && haveSameTime(last, version)) transactions.at(-1)?.push(version);
    else transactions.push([version]);
    last = version;
  }
  return { transactions, afterGaps };
}

function followsOwnWrite(log: SiteLog, version: Version, after: number): boolean {
  const { parents, settled, stamp } = version;
  const earlier = settled
    ? Object.entries(stamp.ctx).map(([site, revision]) => ({ site, revision }))
    : parents;
  return earlier.some((dot) => dot.revision > after && covers(ownVector(log), dot));
}

function haveSameTime(one: Version, other: Version): boolean {
  if (one.createdAt !== other.createdAt) return false;
  // A write on top of a version from a faster clock gets a later stamp than its transaction.
  const isAhead = ({ createdAt, stamp }: Version) => hybridTimeMs(stamp.hlc) > createdAt;
  return one.stamp.hlc === other.stamp.hlc || isAhead(one) || isAhead(other);
}
