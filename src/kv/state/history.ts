// The stored versions of one key. Their numbers have no gaps, so a lookup by number takes constant
// time.
import { Deque } from '../../lib/deque.ts';
import type { Version } from '../../versions/index.ts';
import { type KeptVersion, PackedVersion, unpacked } from './packed-version.ts';

export class KeyHistory {
  #latest: KeptVersion | undefined;
  /** Created with the second version: most keys have only one, and a deque for each is costly. */
  #versions: Deque<KeptVersion> | undefined;

  get length(): number {
    return this.#versions?.length ?? (this.#latest === undefined ? 0 : 1);
  }

  get latest(): Version | undefined {
    return this.#latest && unpacked(this.#latest);
  }

  /** The revision of the latest version. 0 if there is none. */
  get revision(): number {
    return this.#latest?.revision ?? 0;
  }

  /** The latest version, if it has deleted the key. */
  get deletion(): Version | undefined {
    const latest = this.#latest;
    return latest instanceof PackedVersion || latest?.deleted !== true ? undefined : latest;
  }

  get oldest(): Version | undefined {
    return this.#at(0);
  }

  push(version: KeptVersion): void {
    if (this.#latest !== undefined) this.#several().push(version);
    else this.#versions?.push(version);
    this.#latest = version;
  }

  get(number: number): Version | undefined {
    return this.#at(this.length - 1 - (this.latest?.version ?? 0) + number);
  }

  /** The versions with lower numbers than `before`, the newest first. */
  *newestFirst(before: number = Number.POSITIVE_INFINITY): Generator<Version, void, undefined> {
    const last = Math.min(this.latest?.version ?? 0, before - 1);
    for (let number = last; ; number--) {
      const version = this.get(number);
      if (version === undefined) return;
      yield version;
    }
  }

  /** The version that was current at `revision`. */
  at(revision: number): Version | undefined {
    return this.#at(this.#countUpTo(revision) - 1);
  }

  /** The first version that was written after `revision`. */
  after(revision: number): Version | undefined {
    // Readers of the change log mostly want the latest one. A search would visit older ones.
    if (this.revision === revision + 1) return this.latest;
    return this.#at(this.#countUpTo(revision));
  }

  /** Removes and returns the oldest version, if it had been replaced by the time of `revision`. */
  shiftUpTo(revision: number): Version | undefined {
    const next = this.#keptAt(1);
    if (next === undefined || next.revision > revision) return undefined;
    const { oldest } = this;
    this.#versions?.drop(1);
    return oldest;
  }

  /** Removes and returns the versions that were written after `revision`. */
  cutAfter(revision: number): readonly Version[] {
    const versions = this.#several();
    const later = versions.cut(this.#countUpTo(revision));
    this.#latest = versions.at(versions.length - 1);
    return later.map(unpacked);
  }

  /**
   * The versions that were superseded at or before `revision`, each with the revision of its
   * successor.
   */
  *replacedUpTo(revision: number): Generator<readonly [Version, number], void, undefined> {
    for (let place = 0; place + 1 < this.length; place++) {
      const [version, next] = [this.#at(place), this.#keptAt(place + 1)];
      if (version === undefined || next === undefined || next.revision > revision) return;
      yield [version, next.revision];
    }
  }

  /** Appends all versions to `list`, the latest one last. */
  appendTo(list: KeptVersion[]): void {
    for (let place = 0; place < this.length; place++) list.push(this.#keptAt(place) as KeptVersion);
  }

  #at(place: number): Version | undefined {
    const kept = this.#keptAt(place);
    return kept && unpacked(kept);
  }

  #keptAt(place: number): KeptVersion | undefined {
    if (this.#versions !== undefined) return this.#versions.at(place);
    return place === 0 ? this.#latest : undefined;
  }

  #several(): Deque<KeptVersion> {
    if (this.#versions !== undefined) return this.#versions;
    const versions = new Deque<KeptVersion>(2);
    if (this.#latest !== undefined) versions.push(this.#latest);
    this.#versions = versions;
    return versions;
  }

  #countUpTo(revision: number): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#keptAt(middle)?.revision ?? 0) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
