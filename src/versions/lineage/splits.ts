// A split renames the dots of a run that has become an epoch. The new names depend on nothing but
// the run, so all sites choose the same ones.
import { type Dot, type SiteId, siteNameOf, type Vector } from '../vector.ts';
import { areOnLines, type Lines } from './lines.ts';
import { branchPointOf } from './runs.ts';

/** The dots of `from` after the revision `since` become dots of `to`. */
export interface Split {
  readonly from: SiteId;
  readonly to: SiteId;
  readonly since: number;
}

/** A split that this site has applied. */
export interface StoredSplit extends Split {
  /** The revision of this site at the split. Contents from until then have the former dots. */
  readonly at: number;
  /** Sites of release 0.6 are told of the split: see `sync/protocol/fallback/forks.ts`. */
  readonly isAnnounced?: true;
}

/** What a site stores about its own runs, and about those of all sites that it has heard of. */
export interface StoredLineage {
  readonly lines: Lines;
  readonly splits: readonly StoredSplit[];
}

/** What a sync engine asks of its machine. */
export interface LineageChange {
  /** Begins a run, whose id depends on this random text. */
  readonly seed?: string;
  /** Raises these heads first. */
  readonly heads?: Lines;
  /** The lines of another site, which this site joins with its own. */
  readonly lines?: Lines;
  /** Sites of release 0.6 must be told of the splits that result. */
  readonly isAnnounced?: true;
}

/** Says which writes the dots in a transaction mean. */
export interface LineageCondition {
  /** The number of splits that the site had applied when the transaction was planned. */
  readonly splits: number;
  /** The heads that the transaction raises. */
  readonly heads?: Lines;
}

export const NO_LINEAGE: StoredLineage = { lines: {}, splits: [] };

/** False if the dots in a transaction would now mean other writes than when it was planned. */
export function mayApply(
  { heads = {}, splits }: LineageCondition,
  lineage: StoredLineage,
): boolean {
  return splits === lineage.splits.length && areOnLines(heads, lineage.lines);
}

export function splitDot(dot: Dot, { from, since, to }: Split): Dot {
  return dot.site === from && dot.revision > since ? { site: to, revision: dot.revision } : dot;
}

/**
 * A vector that reaches into the branch also covers the former site id up to the branch point.
 * Returns the same object if the vector ends before the branch.
 */
export function splitVector(vector: Vector, { from, since, to }: Split): Vector {
  if ((vector[from] ?? 0) <= since) return vector;
  const { [from]: revision = 0, ...others } = vector;
  // A site of release 0.6 may have passed on both names of the run.
  const last = Math.max(revision, vector[to] ?? 0);
  return { ...others, ...(since > 0 && { [from]: since }), [to]: last };
}

/** The splits that the dots inside a content do not reflect, if `revision` has stored it. */
export function splitsAfter(
  splits: readonly StoredSplit[] | undefined,
  revision: number,
): readonly Split[] {
  return splits?.filter(({ at }) => at >= revision) ?? [];
}

/**
 * The branch points that splits of the site `name` have put into a key's context. Unlike the other
 * revisions in a context, a branch point may have written another key.
 */
export function branchPointsIn(ctx: Vector, name: string): Vector {
  const own = Object.entries(ctx).filter(([site]) => siteNameOf(site) === name);
  const points = own.map(([site]) => branchPointOf(site));
  return Object.fromEntries(own.filter(([, revision]) => points.includes(revision)));
}
