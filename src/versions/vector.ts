// Version vectors: which writes of which site are known. A site numbers its own writes without a
// gap, so one number for each site is enough.
import { invalidArgument } from '../lib/error-helpers.ts';

/**
 * `name@epoch`. A site that was restored from a backup gets a new epoch, so its dots are new, too.
 */
export type SiteId = string;

/**
 * Identifies one write by its site and by the revision of that site. No two writes have the same
 * dot.
 */
export interface Dot {
  readonly site: SiteId;
  /** From 1. */
  readonly revision: number;
}

/** For each site, the revision up to which its writes are known. No writes of other sites are. */
export type Vector = Readonly<Record<SiteId, number>>;

const SITE = /^[^@\s]{1,60}@[^@\s]{1,60}$/;

/**
 * True for a string of the form `name@epoch`.
 *
 * @internal
 */
export function isSiteId(text: string): boolean {
  return SITE.test(text);
}

/** Each part has 1 to 60 characters, without `@` and white space. Throws ERR_INVALID_OPTION. */
export function createSiteId(name: string, epoch: string): SiteId {
  const site = `${name}@${epoch}`;
  if (isSiteId(site)) return site;
  const message = `the id of a site is '${site}'; accepted: name@epoch, 1 to 60 characters each`;
  throw invalidArgument(message);
}

/** The part of a site's id that stays the same when its epoch changes. */
export function siteNameOf(site: SiteId): string {
  const end = site.indexOf('@');
  return end < 0 ? site : site.slice(0, end);
}

/**
 * `name@epoch:revision`, which identifies the version with this dot.
 *
 * @internal
 */
export function dotText({ revision, site }: Dot): string {
  return `${site}:${revision}`;
}

/**
 * True if both dots identify the same write.
 *
 * @internal
 */
export function isSameDot(a: Dot, b: Dot): boolean {
  return a.revision === b.revision && a.site === b.site;
}

/**
 * Is this write among those that `vector` knows?
 *
 * @internal
 */
export function covers(vector: Vector, dot: Dot): boolean {
  return reached(vector, dot.site) >= dot.revision;
}

/**
 * Does `vector` know all that `part` knows?
 *
 * @internal
 */
export function includes(vector: Vector, part: Vector): boolean {
  for (const site in part) {
    if (reached(vector, site) < reached(part, site)) return false;
  }
  return true;
}

/** Merges two version vectors: the result covers all writes that either one covers. */
export function joinVectors(a: Vector, b: Vector): Vector {
  const joined: Record<SiteId, number> = {};
  addVector(joined, a);
  addVector(joined, b);
  return joined;
}

/**
 * Adds what `vector` knows to `known`. Spreading both into a copy would take far longer.
 *
 * @internal
 */
export function addVector(known: Record<SiteId, number>, vector: Vector): void {
  for (const site in vector) {
    const revision = reached(vector, site);
    if (revision > reached(known, site)) known[site] = revision;
  }
}

/** Works with any name of a site, because no property that an object inherits is a number. */
function reached(vector: Vector, site: SiteId): number {
  const revision = vector[site];
  return typeof revision === 'number' ? revision : 0;
}
