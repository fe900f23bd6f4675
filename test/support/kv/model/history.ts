// The stored versions of one key. Their numbers have no gaps, so a lookup by number takes constant
// time.
import { Deque } from '../../../../src/lib/deque.ts';
import type { Version } from '../../../../src/versions/index.ts';

export class KeyHistory {
  #latest: Version | undefined;
  /** Created with the second version: most keys have only one, and a deque for each is costly. */
  #versions: Deque<Version> | undefined;

  get length(): number {
    return this.#versions?.length ?? (this.#latest === undefined ? 0 : 1);
  }

  get latest(): Version | undefined {
    return this.#latest;
  }

  /** The revision of the latest version. 0 if there is none. */
  get revision(): number {
    return this.#latest?.revision ?? 0;
  }

  /** The latest version, if it has deleted the key. */
  get deletion(): Version | undefined {
    const latest = this.#latest;
    return latest?.deleted !== true ? undefined : latest;
  }

  get oldest(): Version | undefined {
    return this.#at(0);
  }

  push(version: Version): void {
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
    const next = this.#at(1);
    if (next === undefined || next.revision > revision) return undefined;
    const { oldest } = this;
    this.#versions?.drop(1);
    return oldest;
  }

  replaceAfter(revision: number, replace: (version: Version) => Version): void {
    const versions = this.#several();
    const later = versions.cut(this.#countUpTo(revision));
    this.#latest = versions.at(versions.length - 1);
    for (const version of later) this.push(replace(version));
  }

  /**
   * The versions that were superseded at or before `revision`, each with the revision of its
   * successor.
   */
  *replacedUpTo(revision: number): Generator<readonly [Version, number], void, undefined> {
    for (let place = 0; place + 1 < this.length; place++) {
      const [version, next] = [this.#at(place), this.#at(place + 1)];
      if (version === undefined || next === undefined || next.revision > revision) return;
      yield [version, next.revision];
    }
  }

  /** Appends all versions to `list`, the latest one last. */
  appendTo(list: Version[]): void {
    for (let place = 0; place < this.length; place++) list.push(this.#at(place) as Version);
  }

  #at(place: number): Version | undefined {
    if (this.#versions !== undefined) return this.#versions.at(place);
    return place === 0 ? this.#latest : undefined;
  }

  #several(): Deque<Version> {
    if (this.#versions !== undefined) return this.#versions;
    const versions = new Deque<Version>(2);
    if (this.#latest !== undefined) versions.push(this.#latest);
    this.#versions = versions;
    return versions;
  }

  #countUpTo(revision: number): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#at(middle)?.revision ?? 0) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
