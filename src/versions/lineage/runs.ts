// A run is a range of a site's revisions that one copy of the site has written without a restart
// and without an election. Other sites store runs and history hashes, so neither form may change.
import { createSiteId, type SiteId, siteNameOf } from '../vector.ts';

/**
 * A run has the revisions after `since`, up to the next run. `historyHash` is the site's history
 * hash at `since`, or 0 if that was unknown.
 */
export type Run = readonly [since: number, id: string, historyHash: number];

/** Stands for the revisions of an epoch before its first run, such as those of release 0.6. */
export const ROOT: Run = [0, '', 0];

export const RUN_ID: RegExp = /^[0-9a-f]{16}$/;
const BRANCH = /@[0-9a-f]{16}\.(\d+)$/;

/** A history hash from this number on has 26 bits of its run's id, and 26 bits of its history. */
const TAGGED = 2 ** 52;
const HALF = 2 ** 26;

export function isRoot(run: Run): boolean {
  return run[1] === '';
}

/** A missing run is not the same as any other. */
export function isSameRun(one: Run | undefined, [, otherId]: Run): boolean {
  const [, id] = one ?? [];
  return id === otherId;
}

/** The revision after which a run begins. */
export function startOfRun([since]: Run): number {
  return since;
}

/**
 * The time comes first, so that of two runs which begin at one revision, the younger one is split.
 */
export function createRunId(wallMs: number, hash: bigint): string {
  const parts = [BigInt(Math.floor(wallMs / 1000)), hash];
  return parts.map((part) => BigInt.asUintN(32, part).toString(16).padStart(8, '0')).join('');
}

/** The site id that a run of `site` gets when the run is split off. */
export function siteOfRun(site: SiteId, [since, id]: Run): SiteId {
  return createSiteId(siteNameOf(site), `${id}.${since}`);
}

/** The revision after which a split-off epoch begins. Undefined for any other site id. */
export function branchPointOf(site: SiteId): number | undefined {
  const since = BRANCH.exec(site)?.[1];
  return since === undefined ? undefined : Number(since);
}

/**
 * The history hash of a revision in `run`. Cursors thereby name their runs, even those that a
 * reader or a site of release 0.6 has stored.
 */
export function taggedHash(hash: number, run: Run): number {
  if (isRoot(run)) return hash;
  return TAGGED + (Number.parseInt(run[1].slice(-7), 16) % HALF) * HALF + (hash % HALF);
}

/** True if the history hash is that of a revision in this run. */
export function isHashOf(run: Run, hash: number): boolean {
  return isRoot(run) ? hash < TAGGED : taggedHash(hash, run) === hash;
}
