// Maintains a set reconciliation sketch of the keys in one namespace. It tails the site's log, so
// writes do not wait for it, and a check only pays for the changes since the previous one.
import { KeyedHash, RatelessSketch } from '../../../reconcile/index.ts';
import type { SiteId, SiteLog, Version } from '../../../versions/index.ts';
import { KeyTable } from './key-table.ts';
import type { SketchPlan } from './sketch-plan.ts';

/** The position in the log that the sketch reflects. */
interface Position {
  readonly splits: number | undefined;
  /** The site with its epoch. */
  readonly site: SiteId;
  readonly revision: number;
  readonly historyHash: number | undefined;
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
  /** Cached, because the same string is hashed for every key. */
  readonly #namespaceHash: HashedText;
  #siteHash: HashedText = { text: '', high: 0, low: 0 };
  #sketch: RatelessSketch;
  #table = new KeyTable();
  #position: Position;
  /**
   * During the initial scan: the last key in the sketch. Changes to the keys up to it are applied,
   * so the scan can continue under writes. Undefined once the sketch has all keys.
   */
  #afterKey: string | undefined = '';

  constructor(log: SiteLog, namespace: string, plan: SketchPlan) {
    this.namespace = namespace;
    this.#log = log;
    this.#plan = plan;
    this.#hash = new KeyedHash(plan.seed);
    this.#namespaceHash = this.#hashed(namespace);
    this.#sketch = new RatelessSketch(plan);
    this.#position = this.#at(log.revision);
  }

  /** Reflects the current state only right after `advance` has returned true. */
  get sketch(): RatelessSketch {
    return this.#sketch;
  }

  /** The number of revisions that the sketch does not yet reflect. */
  get lag(): number {
    return this.#log.revision - this.#position.revision;
  }

  /** Returns the key in the sketch that has this hash. */
  nameOf(hash: bigint): string | undefined {
    return this.#table.nameOf(hash);
  }

  /**
   * Processes up to `max` versions, or more to finish a transaction. Returns true if the sketch is
   * then up to date.
   */
  advance(max: number): boolean {
    if (this.#isInvalidated()) this.#reset();
    let left = max;
    for (;;) {
      const next = this.#log.after(this.#position.revision);
      if (next === undefined) break;
      if (left <= 0) return false;
      for (const version of next.versions) {
        const isIn = this.#afterKey === undefined || version.key <= this.#afterKey;
        if (isIn && version.namespace === this.namespace) this.#applyVersion(version);
      }
      left -= next.versions.length;
      this.#position = this.#at(next.revision);
    }
    return this.#afterKey === undefined || this.#scan(this.#afterKey, left);
  }

  #scan(afterKey: string, max: number): boolean {
    let left = max;
    for (const version of this.#log.behind(this.namespace, afterKey)) {
      if (left-- <= 0) return false;
      this.#applyVersion(version);
      this.#afterKey = version.key;
    }
    this.#afterKey = undefined;
    return true;
  }

  #applyVersion({ checksum, deleted, key, stamp }: Version): void {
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
   * True if the changes after `#position` have been compacted, or if the history before it has
   * changed because the site was restored or began a new epoch.
   */
  #isInvalidated(): boolean {
    const { historyHash, revision, site } = this.#position;
    const { closed, floor, lineage, revision: last } = this.#log;
    if (lineage?.splits.length !== this.#position.splits) return true;
    // Versions after the end of an epoch get new dots, even those that no history hash covers.
    const epoch = closed.find((each) => each.site === site);
    if (epoch !== undefined && epoch.end < revision) return true;
    return revision < floor || revision > last || this.#log.markAt(revision) !== historyHash;
  }

  #reset(): void {
    this.#sketch = new RatelessSketch(this.#plan);
    this.#table = new KeyTable();
    this.#position = this.#at(this.#log.revision);
    this.#afterKey = '';
  }

  #at(revision: number): Position {
    const { lineage, site } = this.#log;
    return {
      site,
      revision,
      historyHash: this.#log.markAt(revision),
      splits: lineage?.splits.length,
    };
  }
}
