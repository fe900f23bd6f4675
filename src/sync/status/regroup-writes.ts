// Finds this site's transactions that the change log no longer has. The keys still store their last
// versions, and the versions of one transaction have the same time.
import { hasRunOut } from '../../kv/internal.ts';
import { hybridTimeMs, type SiteLog, type Version } from '../../versions/index.ts';
import { covers, ownVector } from '../../versions/internal.ts';
import { isWrittenHere } from '../protocol/index.ts';

export interface OldTransaction {
  readonly versions: readonly Version[];
  /** False if the versions may be from several transactions, or a replaced write is not stored. */
  readonly isCertain: boolean;
}

interface StoredWrites {
  /** The writes of users, in the order of their revisions. */
  readonly written: readonly Version[];
  /** The versions that have replaced an unconfirmed write which is no longer stored. */
  readonly afterGaps: ReadonlySet<Version>;
}

/**
 * `since` maps each namespace to the revision after which its writes are unconfirmed. A write in
 * `denied` that is no longer stored may have been a part of any transaction before its successor.
 */
export function regroupWrites(
  log: SiteLog,
  since: ReadonlyMap<string, number>,
  denied: readonly string[],
): readonly OldTransaction[] {
  const { afterGaps, written } = storedWrites(log, since);
  const groups: Version[][] = [];
  let last: Version | undefined;
  for (const version of written) {
    if (last !== undefined && mayBeJoint(last, version)) groups.at(-1)?.push(version);
    else groups.push([version]);
    last = version;
  }
  const transactions = groups.map((versions) => ({
    versions,
    isCertain: versions.every(
      (each) => each.stamp.hlc === versions[0]?.stamp.hlc && !afterGaps.has(each),
    ),
  }));
  const successors = [...afterGaps].filter(({ namespace }) => denied.includes(namespace));
  if (successors.length === 0) return transactions;
  const end = successors.reduce((most, { revision }) => Math.max(most, revision), 0);
  const versions = [...successors, ...written.filter(({ revision }) => revision < end)];
  return [{ versions, isCertain: false }, ...transactions];
}

function storedWrites(log: SiteLog, since: ReadonlyMap<string, number>): StoredWrites {
  const { floor } = log;
  const written: Version[] = [];
  const afterGaps = new Set<Version>();
  for (const [namespace, after] of since) {
    if (after >= floor) continue;
    for (const latest of log.behind(namespace, '')) {
      const { key } = latest;
      let each = latest.revision > floor ? log.latest(namespace, key, floor) : latest;
      while (each !== undefined && each.revision > after) {
        if (isWrittenHere(log, each) && each.kind !== 'merge' && !hasRunOut(each))
          written.push(each);
        const before = each.version > 1 ? log.latest(namespace, key, each.revision - 1) : undefined;
        if (before === undefined && followsOwnWrite(log, each, after)) afterGaps.add(each);
        each = before;
      }
    }
  }
  return { afterGaps, written: written.sort((one, other) => one.revision - other.revision) };
}

function followsOwnWrite(log: SiteLog, version: Version, after: number): boolean {
  const { parents, settled, stamp } = version;
  // The winner of a conflict keeps its parents, and only its context names the loser.
  const earlier = settled
    ? Object.entries(stamp.ctx).map(([site, revision]) => ({ site, revision }))
    : parents;
  return earlier.some((dot) => dot.revision > after && covers(ownVector(log), dot));
}

function mayBeJoint(one: Version, other: Version): boolean {
  if (one.createdAt !== other.createdAt) return false;
  // A write on top of a version from a faster clock gets a later stamp than its transaction.
  const isAhead = ({ createdAt, stamp }: Version) => hybridTimeMs(stamp.hlc) > createdAt;
  return one.stamp.hlc === other.stamp.hlc || isAhead(one) || isAhead(other);
}
