// A line is one path through the runs of a site id. This file extends lines, tests whether one lies
// on another, and chooses the parts of them that a message needs.
import { type SiteId, siteNameOf } from '../vector.ts';
import { ROOT, type Run } from './runs.ts';

/** The runs to which the revisions of one site id belong. */
export interface SiteLine {
  /** The last revision that is known to exist. No dot or vector at this site goes beyond it. */
  readonly head: number;
  /** Oldest first, and never empty. A message may have only the last runs. */
  readonly runs: readonly Run[];
}

/** The line of each site id. */
export type Lines = Readonly<Record<SiteId, SiteLine>>;

/** The run that has written `revision`. */
export function runAt(line: SiteLine | undefined, revision: number): Run {
  return line?.runs.findLast(([since]) => since < revision) ?? ROOT;
}

/** A site's own line, once that site has begun `run`. */
export function withRun(line: SiteLine | undefined, run: Run): SiteLine {
  const [head] = run;
  const { runs } = withoutEmptyRun({ head, runs: line?.runs ?? [ROOT] });
  return { head, runs: [...runs, run] };
}

/** No other site hears of a run before its first write, so an idle restart leaves no run behind. */
export function withoutEmptyRun(line: SiteLine): SiteLine {
  const { head, runs } = line;
  return runs.length > 1 && runs.at(-1)?.[0] === head ? { head, runs: runs.slice(0, -1) } : line;
}

/** True if each of these lines ends on the line of the same site id, so that all dots agree. */
export function areOnLines(theirs: Lines, lines: Lines): boolean {
  return Object.entries(theirs).every(([site, line]) => isOnLine(line, lines[site]));
}

/** The ends of those of `theirs` that lie on `lines`, and go beyond their heads. */
export function headsBeyond(lines: Lines, theirs: Lines): Lines {
  const beyond = Object.entries(theirs).filter(([site, other]) => {
    return isOnLine(other, lines[site]) && other.head > (lines[site] as SiteLine).head;
  });
  return lastRunsOf(Object.fromEntries(beyond), 1);
}

/** Raises the heads of `lines` to those of `theirs` that lie on them. */
export function withHeads(lines: Lines, theirs: Lines): Lines {
  return { ...lines, ...raisedLines(lines, theirs) };
}

/** Like `withHeads`, but only the lines that change. */
export function raisedLines(lines: Lines, theirs: Lines): Lines {
  return mapLines(headsBeyond(lines, theirs), ({ head }, site) => {
    return { head, runs: (lines[site] as SiteLine).runs };
  });
}

/** The lines of all epochs of the sites with these names. */
export function linesNamed(lines: Lines, names: ReadonlySet<string>): Lines {
  const named: Record<SiteId, SiteLine> = {};
  for (const site in lines) if (names.has(siteNameOf(site))) named[site] = lines[site] as SiteLine;
  return named;
}

export function lastRunsOf(lines: Lines, count: number): Lines {
  return mapLines(lines, ({ head, runs }) => ({ head, runs: runs.slice(-count) }));
}

/** What a site with the lines `theirs` needs to continue them by `lines`, or to find a branch. */
export function linesFor(lines: Lines, theirs: Lines): Lines {
  return mapLines(lines, ({ head, runs }, site) => {
    const theirLast = theirs[site]?.runs.at(-1);
    if (theirLast === undefined) return { head, runs };
    const at = indexOfRun(runs, theirLast);
    if (at >= 0) return { head, runs: runs.slice(at) };
    // The site that is further on either finds the other's last run, or sends all of its own.
    return { head, runs: isLater(theirLast, runs.at(-1) as Run) ? runs.slice(-1) : runs };
  });
}

/**
 * Cuts lines into pieces of at most `maxRuns` runs, which must be at least 2. Each piece is what a
 * site knew at some earlier time, so the pieces can be reconciled one after another.
 */
export function inPieces(lines: Lines, maxRuns: number): readonly Lines[] {
  const pieces: Record<SiteId, SiteLine>[] = [];
  let room = 0;
  for (const [site, { head, runs }] of Object.entries(lines)) {
    // A part begins with the last run of the part before.
    for (let at = 0; at === 0 || at < runs.length - 1; at += maxRuns - 1) {
      const part = { head: runs[at + maxRuns]?.[0] ?? head, runs: runs.slice(at, at + maxRuns) };
      if (part.runs.length > room) {
        pieces.push({});
        room = maxRuns;
      }
      (pieces.at(-1) as Record<SiteId, SiteLine>)[site] = part;
      room -= part.runs.length;
    }
  }
  return pieces;
}

export function indexOfRun(runs: readonly Run[], [, id]: Run): number {
  return runs.findLastIndex((run) => run[1] === id);
}

function isOnLine({ head, runs }: SiteLine, line: SiteLine | undefined): boolean {
  if (line === undefined) return false;
  const at = indexOfRun(line.runs, runs.at(-1) as Run);
  return at >= 0 && head <= (line.runs[at + 1]?.[0] ?? head);
}

function isLater([since, id]: Run, [otherSince, otherId]: Run): boolean {
  return since === otherSince ? id > otherId : since > otherSince;
}

function mapLines(lines: Lines, map: (line: SiteLine, site: SiteId) => SiteLine): Lines {
  const mapped: Record<SiteId, SiteLine> = {};
  for (const site in lines) mapped[site] = map(lines[site] as SiteLine, site);
  return mapped;
}
