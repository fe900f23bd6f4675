// A split assumes that two histories share all revisions up to their branch point. That is false if
// a copy of the site has written before it began its own run. This file finds the signs of that.
import { type SiteLog, siteNameOf } from '../../../versions/index.ts';
import {
  branchPointOf,
  isHashOf,
  isRoot,
  isSameRun,
  type Lines,
  linesNamed,
  type Run,
  reconcile,
  runAt,
} from '../../../versions/internal.ts';
import type { SiteHeader } from '../formats/messages.ts';
import { linesOf } from '../lineage/own-lines.ts';
import { hasTerms } from './old-peers.ts';
import { startUnseenBy } from './start-records.ts';

export interface BranchPoint {
  readonly revision: number;
  /** This site has begun a run there, whereas the other history has continued the former run. */
  readonly isOwn: boolean;
}

/** The first branch of this site's present epoch that a peer's lines reveal, if there is one. */
export function findBranchPoint(log: SiteLog, theirs: Lines = {}): BranchPoint | undefined {
  const { closed, site } = log;
  if (theirs[site] === undefined) return undefined;
  const before = linesOf(log, []);
  const { lines, splits } = reconcile(before, ownLinesIn(log, theirs), site);
  const points = Object.entries(lines).flatMap(([id, { runs }]) => {
    if (id in before || branchPointOf(id) === undefined) return [];
    const [since, , historyHash] = runs[0] as Run;
    // A branch may also have left another epoch of this site.
    return isHashOf(runAt(before[site], since), historyHash) ? since : [];
  });
  const revision = Math.min(...points.filter((point) => point > (closed.at(-1)?.end ?? 0)));
  if (revision > log.revision) return undefined;
  const isSplit = splits.some(({ from, since }) => from === site && since === revision);
  const shared = runAt(before[site], revision);
  const { head, runs } = theirs[site];
  // The peer may have sent only its last runs, but each run's hash names the run before.
  const isContinued =
    (head > revision && isSameRun(runs.at(-1), shared)) ||
    runs.some(([since, , historyHash]) => since > revision && isHashOf(shared, historyHash));
  return { revision, isOwn: isSplit && isContinued };
}

/** True if the two histories may differ before `point`. The engine has started at `startedAt`. */
export function isDoubtful(
  log: SiteLog,
  header: SiteHeader,
  point: BranchPoint,
  startedAt: number,
): boolean {
  // The other history has this very process, so one of the two comes from an image of its memory.
  if (point.isOwn && point.revision > startedAt) return true;
  const run = runAt(log.lineage?.lines[log.site], point.revision);
  if (isRoot(run) || !hasTerms(log)) {
    // A start may have begun no run. Once that time is pruned, only its record dates the start.
    return point.revision >= log.floor || startUnseenBy(log, siteNameOf(header.site)) !== undefined;
  }
  return hashesKnownTo(log, header).some(({ historyHash, revision }) => {
    const own = revision <= point.revision ? log.markAt(revision) : undefined;
    return own !== undefined && own !== historyHash && isHashOf(run, historyHash);
  });
}

/**
 * True if the present run of this site has ended elsewhere, at a revision that is still to come.
 */
export function isOvertaken({ lineage, revision, site }: SiteLog, theirs: Lines = {}): boolean {
  const own = lineage?.lines[site]?.runs.at(-1);
  const { runs = [] } = theirs[site] ?? {};
  return (
    own !== undefined &&
    runs.some(([since], at) => since > revision && isSameRun(runs[at - 1], own))
  );
}

/** The peer's cursors in this site's log, and the beginnings of this site's runs at that peer. */
function hashesKnownTo(
  log: SiteLog,
  { checkpoint, cursorHistory = [], lines = {} }: SiteHeader,
): readonly { readonly revision: number; readonly historyHash: number }[] {
  const beginnings = Object.values(ownLinesIn(log, lines)).flatMap(({ runs }) => {
    return runs.map(([revision, , historyHash]) => ({ revision, historyHash }));
  });
  return [...cursorHistory, ...(checkpoint ? [checkpoint.cursor] : []), ...beginnings];
}

function ownLinesIn({ site }: SiteLog, lines: Lines): Lines {
  return linesNamed(lines, new Set([siteNameOf(site)]));
}
