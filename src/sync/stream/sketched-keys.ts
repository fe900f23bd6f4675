// Keeps a sketch of the keys of one namespace. It follows the log of the site, so that writes do
// not wait for it, and a check after some changes costs no more than these.
import { KeyedHash, RatelessSketch } from '../../reconcile/index.ts';
import type { SiteId, SiteLog, Version } from '../../versions/index.ts';
import { KeyTable } from './key-table.ts';
import type { SketchPlan } from './sketch-plan.ts';

/** How far the keys are in the log. */
interface Position {
  /** The site with its epoch. */
  readonly site: SiteId;
  readonly revision: number;
  readonly mark: number | undefined;
}

interface HashedText {
  readonly text: string;
  readonly high: number;
  readonly low: number;
}

export class SketchedKeys {
  readonly namespace: string;
  readonly #log: SiteLog;
  readonly #plan: SketchPlan;
  readonly #hash: KeyedHash;
  /** The hash of a text that occurs again and again is computed once. */
  readonly #namespaceHash: HashedText;
  #siteHash: HashedText = { text: '', high: 0, low: 0 };
  #sketch: RatelessSketch;
  #table = new KeyTable();
  #position: Position;
  /**
   * In the first walk through all keys: the last one that the sketch has. It is always up to date
   * with these, so the walk goes on while keys change. Undefined once the sketch has all keys.
   */
  #behind: string | undefined = '';

  constructor(log: SiteLog, namespace: string, plan: SketchPlan) {
    this.namespace = namespace;
    this.#log = log;
    this.#plan = plan;
    this.#hash = new KeyedHash(plan.seed);
    this.#namespaceHash = this.#hashed(namespace);
    this.#sketch = new RatelessSketch(plan);
    this.#position = this.#at(log.revision);
  }

  /** It is that of the present state only right after `advance` has returned true. */
  get sketch(): RatelessSketch {
    return this.#sketch;
  }

  /** The revisions that the sketch does not have. */
  get lag(): number {
    return this.#log.revision - this.#position.revision;
  }

  /** The name of a key that the sketch has. */
  nameOf(hash: bigint): string | undefined {
    return this.#table.nameOf(hash);
  }

  /**
   * Looks at up to so many versions, apart from a last transaction that is larger. Returns true if
   * the sketch is that of the present state then.
   */
  advance(most: number): boolean {
    if (this.#isOvertaken()) this.#beginAgain();
    let left = most;
    for (;;) {
      const next = this.#log.after(this.#position.revision);
      if (next === undefined) break;
      if (left <= 0) return false;
      for (const version of next.versions) {
        const isIn = this.#behind === undefined || version.key <= this.#behind;
        if (isIn && version.namespace === this.namespace) this.#take(version);
      }
      left -= next.versions.length;
      this.#position = this.#at(next.revision);
    }
    return this.#behind === undefined || this.#walk(this.#behind, left);
  }

  #walk(behind: string, most: number): boolean {
    let left = most;
    for (const version of this.#log.behind(this.namespace, behind)) {
      if (left-- <= 0) return false;
      this.#take(version);
      this.#behind = version.key;
    }
    this.#behind = undefined;
    return true;
  }

  #take({ checksum, deleted, key, stamp }: Version): void {
    const { revision, site } = stamp.dot;
    if (site !== this.#siteHash.text) this.#siteHash = this.#hashed(site);
    const hash = this.#after(this.#namespaceHash).text(key).value();
    const version = this.#after(this.#siteHash).number(revision).text(checksum).value();
    const before = deleted ? this.#table.delete(hash) : this.#table.set(hash, key, version);
    if (before === undefined) {
      if (!deleted) this.#sketch.add(hash, version);
    } else if (deleted) this.#sketch.remove(hash, before);
    else if (before !== version) this.#sketch.replace(hash, before, version);
  }

  #hashed(text: string): HashedText {
    const { high, low } = this.#hash.text(text).end();
    return { text, high, low };
  }

  #after({ high, low }: HashedText): KeyedHash {
    return this.#hash.word(low).word(high);
  }

  /**
   * True if the changes since then are no longer stored, or if the history before has changed: the
   * site was restored, or has begun a new epoch.
   */
  #isOvertaken(): boolean {
    const { mark, revision, site } = this.#position;
    const { closed, floor, revision: last } = this.#log;
    // The versions behind the end of an epoch have new names, also those that no mark covers.
    const epoch = closed.find((each) => each.site === site);
    if (epoch !== undefined && epoch.end < revision) return true;
    return revision < floor || revision > last || this.#log.markAt(revision) !== mark;
  }

  #beginAgain(): void {
    this.#sketch = new RatelessSketch(this.#plan);
    this.#table = new KeyTable();
    this.#position = this.#at(this.#log.revision);
    this.#behind = '';
  }

  #at(revision: number): Position {
    return { site: this.#log.site, revision, mark: this.#log.markAt(revision) };
  }
}
