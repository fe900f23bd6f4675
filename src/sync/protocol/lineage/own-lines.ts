// Reads this site's lines from its log, and places a peer's lines and cursor on them. See
// `versions/lineage`.
import { type SiteId, type SiteLog, siteNameOf } from '../../../versions/index.ts';
import {
  areOnLines,
  headsBeyond,
  isHashOf,
  isRoot,
  type LineageCondition,
  type Lines,
  reconcile,
  runAt,
} from '../../../versions/internal.ts';
import type { LogCursor } from '../formats/checkpoint.ts';
import type { SiteHeader } from '../formats/messages.ts';

/** The lines of this site and of the sites with these names or ids, in all of their epochs. */
export function linesOf(log: SiteLog, sites: Iterable<string>): Lines {
  const { lineage, revision, site } = log;
  const own = lineage?.lines[site];
  if (own === undefined) return {};
  return { ...storedLines(log, [site, ...sites]), [site]: { head: revision, runs: own.runs } };
}

function storedLines(log: SiteLog, sites: readonly string[]): Lines {
  const lines: Record<SiteId, Lines[SiteId]> = {};
  for (const name of new Set(sites.map(siteNameOf))) {
    for (const site of log.epochsOf?.(name) ?? [])
      lines[site] = log.lineage?.lines[site] as Lines[SiteId];
  }
  return lines;
}

/** The site ids whose dots may mean other writes at a peer with the lines `theirs`. */
export function unplacedIn(log: SiteLog, theirs: Lines = {}): readonly SiteId[] {
  const { lines = {} } = log.lineage ?? {};
  if (areOnLines(theirs, lines)) return [];
  return Object.entries(theirs).flatMap(([site, line]) => {
    return areOnLines({ [site]: line }, lines) ? [] : site;
  });
}

/**
 * The field that makes the machine refuse a transaction if its dots, which belong to the lines
 * `theirs`, have changed their meaning by then. Undefined if they already mean other writes here.
 */
export function lineageFieldFor(
  log: SiteLog,
  theirs: Lines = {},
): { readonly lineage?: LineageCondition } | undefined {
  const { lineage } = log;
  if (lineage === undefined) return {};
  if (!areOnLines(theirs, lineage.lines)) return undefined;
  return { lineage: { splits: lineage.splits.length, heads: headsBeyond(lineage.lines, theirs) } };
}

/**
 * False if a peer's header shows that the peer no longer has the history which this site knows of
 * it, or in which `cursor` lies. What this site has read then says nothing about its revisions.
 */
export function knowsHistoryOf(
  log: SiteLog,
  { lines, site }: SiteHeader,
  cursor?: LogCursor,
): boolean {
  const line = lines[site];
  if (line === undefined) return true;
  const theirs = { [site]: line };
  let known = log.lineage?.lines ?? {};
  if (!areOnLines(theirs, known)) {
    // The peer may only have begun a run that this site has yet to take.
    const joined = reconcile(linesOf(log, [site]), theirs, log.site);
    if (joined.splits.length > 0 || !areOnLines(theirs, joined.lines)) return false;
    known = joined.lines;
  }
  if (cursor === undefined) return true;
  const run = runAt(known[site], cursor.revision);
  // An epoch's first cursors name a run of the epoch before.
  return isRoot(run) || isHashOf(run, cursor.historyHash);
}

/** Changes whenever stored dots may have been renamed. */
export function namingOf({ lineage, site }: Pick<SiteLog, 'lineage' | 'site'>): string {
  const splits = lineage?.splits.length ?? 0;
  return splits === 0 ? site : `${site} ${splits}`;
}

/**
 * The line with the run that a cursor is in, and the last revision that the line has of that run.
 */
export function placeOf(
  log: SiteLog,
  { historyHash, revision, site }: LogCursor,
): { readonly site: SiteId; readonly end: number } | undefined {
  // Two of many runs can have the same bits in a hash, so a whole matching hash comes first.
  if (site === log.site && log.markAt(revision) === historyHash) return { site, end: revision };
  for (const [id, { runs }] of Object.entries(storedLines(log, [site]))) {
    const at = runs.findLastIndex((run) => {
      return isHashOf(run, historyHash) && (isRoot(run) ? id === site : run[0] < revision);
    });
    if (at >= 0) return { site: id, end: runs[at + 1]?.[0] ?? Number.POSITIVE_INFINITY };
  }
  return undefined;
}
