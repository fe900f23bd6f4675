// Reads the next page of a scan, in which a site copies all keys of a peer. Runs of keys whose
// digests match on both sides are skipped, except for their tombstones.
import type { SiteLog, Version } from '../../../versions/index.ts';
import { BatchBudget } from '../formats/batch-budget.ts';
import type { Scan } from '../formats/checkpoint.ts';
import type { BatchLimits, Digests, RangeDigest, ScanPage } from '../formats/messages.ts';
import { digestOf, RUN_KEYS } from './digests.ts';

const NOTHING: Digests = { runs: [], isAll: true };

export interface ReadPage extends Pick<ScanPage, 'same' | 'upTo'> {
  readonly versions: readonly Version[];
  /** The number of keys in the page's range, without the deleted ones. */
  readonly keys: number;
}

interface ScanPageLimits extends BatchLimits {
  /** Leaves out the tombstones of equal runs. A comparison has no use for them. */
  readonly skipsTombstones?: boolean;
}

export function readPage(
  log: SiteLog,
  { afterKey, namespace }: Scan,
  limits: ScanPageLimits,
  { isAll, runs }: Digests = NOTHING,
): ReadPage {
  const page = new OpenPage(afterKey, limits);
  const left = [...runs];
  let run: Version[] = [];
  for (const version of log.behind(namespace, afterKey)) {
    for (let next = left[0]; next !== undefined && version.key > next.upTo; next = left[0]) {
      if (!page.endRun(run, next)) return page;
      run = [];
      left.shift();
    }
    if (left.length === 0) {
      if (!isAll || !page.add(version)) return page;
      continue;
    }
    run.push(version);
    // The other site has fewer keys here, so the run differs. It may be as long as the whole page.
    if (run.length <= 2 * RUN_KEYS) continue;
    if (!page.addAll(run)) return page;
    run = [];
  }
  for (const next of left) {
    if (!page.endRun(run, next)) return page;
    run = [];
  }
  const { keys, same, upTo, versions } = page;
  return { keys, versions, same, upTo: isAll ? undefined : upTo };
}

/**
 * A page under construction. It enforces the limits even within a run: with large values, one run
 * would not fit into a command at the other site, however few keys that site requests.
 */
class OpenPage implements ReadPage {
  readonly versions: Version[] = [];
  readonly same: (readonly [afterKey: string, upTo: string])[] = [];
  /** The page is complete up to this key. */
  upTo: string;
  keys = 0;
  readonly #budget: BatchBudget;
  readonly #skipsTombstones: boolean;

  constructor(afterKey: string, limits: ScanPageLimits) {
    this.upTo = afterKey;
    this.#budget = new BatchBudget(limits);
    this.#skipsTombstones = limits.skipsTombstones ?? false;
  }

  /** Returns false if the page is full. */
  add(version: Version): boolean {
    if (!this.#budget.tryAdd([version])) return false;
    this.versions.push(version);
    this.upTo = version.key;
    if (!version.deleted) this.keys++;
    return true;
  }

  addAll(versions: readonly Version[]): boolean {
    return versions.every((version) => this.add(version));
  }

  endRun(run: readonly Version[], { digest, upTo }: RangeDigest): boolean {
    const live = run.filter(({ deleted }) => !deleted);
    const isSame = live.length > 0 && digestOf(live) === digest;
    // Digests ignore tombstones. The receiver still needs them: its version vector will cover these
    // deletions, so a third site that has the keys expects the deletions from the receiver.
    const missing = isSame ? run.filter(({ deleted }) => deleted && !this.#skipsTombstones) : run;
    const afterKey = this.upTo;
    const isWhole = this.addAll(missing);
    if (isWhole) this.upTo = upTo;
    if (isSame && this.upTo !== afterKey) this.same.push([afterKey, this.upTo]);
    if (isSame) this.keys += live.filter(({ key }) => key <= this.upTo).length;
    return isWhole;
  }
}
