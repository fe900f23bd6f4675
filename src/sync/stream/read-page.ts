// Reads the next keys for a site that walks through all of them. Runs of keys that are the same on
// both sides are left out.
import type { SiteLog, Version } from '../../versions/index.ts';
import type { Scan } from './checkpoint.ts';
import { digestOf, RUN_KEYS } from './digests.ts';
import type { BatchLimits, Digests, RangeDigest, ScanPage } from './messages.ts';
import { Room } from './room.ts';

const NOTHING: Digests = { runs: [], isAll: true };

export interface ReadPage extends Pick<ScanPage, 'same' | 'upTo'> {
  readonly versions: readonly Version[];
}

export function readPage(
  log: SiteLog,
  { behind, namespace }: Scan,
  limits: BatchLimits,
  { isAll, runs }: Digests = NOTHING,
): ReadPage {
  const page = new OpenPage(behind, limits);
  const left = [...runs];
  let run: Version[] = [];
  for (const version of log.behind(namespace, behind)) {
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
    // The other side has fewer keys here, so the run differs. It may be as long as the whole page.
    if (run.length <= 2 * RUN_KEYS) continue;
    if (!page.addAll(run)) return page;
    run = [];
  }
  for (const next of left) {
    if (!page.endRun(run, next)) return page;
    run = [];
  }
  const { same, upTo, versions } = page;
  return { versions, same, upTo: isAll ? undefined : upTo };
}

/**
 * Keeps the limits within a run, too: with large values, one run would not fit into a command of
 * the other side, however few keys that asks for.
 */
class OpenPage implements ReadPage {
  readonly versions: Version[] = [];
  readonly same: (readonly [behind: string, upTo: string])[] = [];
  /** The page has everything up to this key. */
  upTo: string;
  readonly #room: Room;

  constructor(behind: string, limits: BatchLimits) {
    this.upTo = behind;
    this.#room = new Room(limits);
  }

  /** Returns false if the page is full. */
  add(version: Version): boolean {
    if (!this.#room.takes([version])) return false;
    this.versions.push(version);
    this.upTo = version.key;
    return true;
  }

  addAll(versions: readonly Version[]): boolean {
    return versions.every((version) => this.add(version));
  }

  endRun(run: readonly Version[], { digest, upTo }: RangeDigest): boolean {
    const live = run.filter(({ deleted }) => !deleted);
    if (live.length > 0 && digestOf(live) === digest) this.same.push([this.upTo, upTo]);
    else if (!this.addAll(run)) return false;
    this.upTo = upTo;
    return true;
  }
}
