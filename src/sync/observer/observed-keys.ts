// The keys that an observer has, and how they follow those of its source: PURE.
import type { Version } from '../../versions/index.ts';

interface Observed {
  readonly version: Version;
  /** The number of the copy that has last shown it. */
  readonly copy: number;
}

export class ObservedKeys {
  readonly #keys = new Map<string, Observed>();
  #copy = 0;

  get size(): number {
    return this.#keys.size;
  }

  get(key: string): Version | undefined {
    return this.#keys.get(key)?.version;
  }

  /** Sorted by key. */
  list(prefix: string): readonly Version[] {
    const found = [...this.#keys].filter(([key]) => key.startsWith(prefix));
    return found.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, { version }]) => version);
  }

  /** All keys are shown again, page by page. Until then, those that are here stay. */
  beginCopy(): void {
    this.#copy++;
  }

  /** Returns what has changed here. A key may be shown again as it was. */
  take(versions: readonly Version[]): readonly Version[] {
    return versions.filter((version) => this.#takes(version));
  }

  /**
   * Everything was shown. Returns the last versions of the keys that the source does not have any
   * more, and removes them.
   */
  endCopy(): readonly Version[] {
    const gone = [...this.#keys.values()].filter(({ copy }) => copy < this.#copy);
    for (const { version } of gone) this.#keys.delete(version.key);
    return gone.map(({ version }) => version);
  }

  #takes(version: Version): boolean {
    const { checksum, deleted, key, revision, stamp } = version;
    const known = this.#keys.get(key);
    // A page may be newer than the changes that are read after it. The revisions of an earlier copy
    // tell nothing: they may be from a history that the source has lost.
    if (known?.copy === this.#copy && revision < known.version.revision) return false;
    if (deleted) return this.#keys.delete(key);
    this.#keys.set(key, { version, copy: this.#copy });
    if (known === undefined || known.version.checksum !== checksum) return true;
    const before = known.version.stamp.dot;
    return before.site !== stamp.dot.site || before.revision !== stamp.dot.revision;
  }
}
