// Joins the lines of another site with those of this one. A KvMachine runs this, so its results may
// change only with a new machine version.
import { type SiteId, siteNameOf } from '../vector.ts';
import { indexOfRun, type Lines, linesNamed, type SiteLine } from './lines.ts';
import { branchPointOf, isRoot, type Run, siteOfRun } from './runs.ts';
import type { Split } from './splits.ts';

interface Reconciled {
  /** The same object as before if nothing has changed. */
  readonly lines: Lines;
  /** The renamings that this site must apply to its dots, in this order. */
  readonly splits: readonly Split[];
}

/**
 * Takes the runs in `theirs`. Where two lines part, this site either splits off a run of its own
 * line, or gives the other site's run a line of its own, which makes that site split the run off.
 * `own` is the id of this site, whose head in `lines` must be its present revision.
 */
export function reconcile(lines: Lines, theirs: Lines, own: SiteId): Reconciled {
  const join = new LineJoin(lines, own);
  join.repeatSplits(theirs);
  for (const [site, line] of Object.entries(theirs)) join.take(site, line);
  return { lines: join.hasChanged ? join.lines : lines, splits: join.splits };
}

class LineJoin {
  readonly lines: Record<SiteId, SiteLine>;
  readonly splits: Split[] = [];
  hasChanged = false;
  #own: SiteId;

  constructor(lines: Lines, own: SiteId) {
    this.lines = { ...lines };
    this.#own = own;
  }

  /** Splits off each run that is an epoch at the other site. */
  repeatSplits(theirs: Lines): void {
    const isNewBranch = (site: SiteId) => !this.lines[site] && branchPointOf(site) !== undefined;
    const names = new Set(Object.keys(theirs).filter(isNewBranch).map(siteNameOf));
    for (const [site, { runs }] of Object.entries(linesNamed(this.lines, names))) {
      for (let at = runs.length - 1; at > 0; at--) {
        if (siteOfRun(site, runs[at] as Run) in theirs) this.#split(site, at);
      }
    }
  }

  take(site: SiteId, other: SiteLine): void {
    // The other site has yet to repeat a split of this one.
    if (other.runs.some((run) => this.#isSplitFrom(site, run))) return;
    const first = other.runs[0] as Run;
    const line = this.lines[site];
    if (line === undefined) {
      const isWhole = isRoot(first) || siteOfRun(site, first) === site;
      if (isWhole) this.#put(site, other);
      return;
    }
    const start = indexOfRun(line.runs, first);
    if (start < 0) return;
    const unshared = other.runs.findIndex((run, at) => run[1] !== line.runs[start + at]?.[1]);
    const shared = unshared < 0 ? other.runs.length : unshared;
    this.#continue(site, start + shared, { head: other.head, runs: other.runs.slice(shared) });
  }

  /** Both sites have the first `shared` runs of the line. `rest` follows at the other site. */
  #continue(site: SiteId, shared: number, rest: SiteLine): void {
    const { head, runs } = this.lines[site] as SiteLine;
    const [ours, theirs] = [runs[shared], rest.runs[0]];
    if (theirs === undefined) {
      if (ours !== undefined && rest.head > ours[0]) this.#split(site, shared);
      return;
    }
    // This site's present run is still open, so no other copy's run can follow it.
    const reach = site === this.#own ? head + 1 : head;
    if (ours === undefined ? reach > theirs[0] : branchesFirst(theirs, ours)) {
      this.#put(siteOfRun(site, theirs), { head: theirs[0], runs: [theirs] });
      return;
    }
    if (ours !== undefined) this.#split(site, shared);
    if (site === this.#own) return;
    this.#put(site, { head: rest.head, runs: [...runs.slice(0, shared), ...rest.runs] });
  }

  #isSplitFrom(site: SiteId, run: Run): boolean {
    if (isRoot(run)) return false;
    const branch = siteOfRun(site, run);
    return branch !== site && branch in this.lines;
  }

  #split(from: SiteId, at: number): void {
    const { head, runs } = this.lines[from] as SiteLine;
    const run = runs[at] as Run;
    const [since, to] = [run[0], siteOfRun(from, run)];
    this.#put(from, { head: since, runs: runs.slice(0, at) });
    this.#put(to, { head, runs: runs.slice(at) });
    this.splits.push({ from, to, since });
    if (this.#own === from) this.#own = to;
  }

  #put(site: SiteId, { head, runs }: SiteLine): void {
    this.lines[site] = { head, runs };
    this.hasChanged = true;
  }
}

/** Of two runs after the same run, the first to leave it branches off, or else the younger one. */
function branchesFirst([since, id]: Run, [otherSince, otherId]: Run): boolean {
  return since === otherSince ? id > otherId : since < otherSince;
}
