// An epoch has forked if a restored site has replicated before it noticed the restore. Two
// histories then share that epoch's later revisions, and a version vector that covers a write of
// one history wrongly covers a write of the other.
//
// The rule: the name of the next epoch says which epoch has forked, and after which revision. That
// name travels in the version vectors, even through sites of earlier releases. A site that reads
// the name stops trusting any vector beyond that revision, and scans each peer's keys once more.
// The revision must not be later than the image, or that scan takes lost writes for deleted ones.
import { type SiteId, type SiteLog, siteNameOf, type Vector } from '../../../versions/index.ts';
import type { Split } from '../../../versions/internal.ts';
import type { VectorJoin } from '../formats/hashed-vector.ts';

/** `name@EPOCH~FORKED~REVISION`, where FORKED is the beginning of the epoch that has forked. */
const AFTER_FORK = /@[0-9a-f]{16}~(.{1,16})~(\d{1,16})$/;

/** Between sites that adopt no vectors, forks travel as the knowledge of this unused namespace. */
const FORKS = '';

/** Extends a new epoch of 16 hex digits, to say that `forked` has two histories after `since`. */
export function epochAfterFork(epoch: string, forked: SiteId, since: number): string {
  return `${epoch}~${beginningOf(forked)}~${since}`;
}

/** A site id that announces a split to sites that read both histories under release 0.6. */
function announcementOf({ from, since, to }: Split): SiteId {
  return epochAfterFork(to.slice(0, to.lastIndexOf('.')), from, since);
}

/** Adds this site's announcements to its vector, and removes the revisions that are ambiguous. */
export function applyForks(sum: VectorJoin, log: SiteLog): void {
  const { lineage, site } = log;
  for (const split of lineage?.splits ?? []) {
    if (split.isAnnounced) sum.set(announcementOf(split), 1);
  }
  const trusted = beforeForks(sum.versionVector, forksAt(log, { ...sum.versionVector, [site]: 1 }));
  for (const [other, known] of Object.entries(trusted)) {
    if (known !== sum.versionVector[other]) sum.set(other, known);
  }
}

/** The forks that the site with this log and this version vector has heard of. */
export function forksAt({ knowledge }: SiteLog, vector: Vector): readonly SiteId[] {
  const told = Array.from(knowledge?.entriesIn(FORKS) ?? [], ([fork]) => fork);
  return [...forksIn(vector), ...told.filter((fork) => !(fork in vector))];
}

/** The announcement of these forks, as a part of a batch's knowledge. */
export function knowledgeOfForks(forks: readonly SiteId[]): readonly [string, Vector] {
  return [FORKS, Object.fromEntries(forks.map((fork) => [fork, 1]))];
}

/** The site ids in the vector that announce a fork. */
export function forksIn(vector: Vector): readonly SiteId[] {
  return Object.keys(vector).filter((site) => AFTER_FORK.test(site));
}

/** The vector without the revisions that these forks have made ambiguous. */
export function beforeForks(vector: Vector, forks: readonly SiteId[]): Vector {
  if (forks.length === 0) return vector;
  const lowered = { ...vector };
  for (const fork of forks) {
    const [, forked, since] = AFTER_FORK.exec(fork) ?? [];
    for (const [site, revision] of Object.entries(lowered)) {
      const isForked = siteNameOf(site) === siteNameOf(fork) && beginningOf(site) === forked;
      if (isForked) lowered[site] = Math.min(revision, Number(since));
    }
  }
  return lowered;
}

function beginningOf(site: SiteId): string {
  return site.slice(site.indexOf('@') + 1).slice(0, 16);
}
