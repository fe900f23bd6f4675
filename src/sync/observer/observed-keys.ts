// An observer's in-memory copy of its source's keys. A full copy works by mark and sweep: keys that
// it does not include are removed at its end. This file does no I/O.

import type { Version } from '../../versions/index.ts';
import { isSameDot } from '../../versions/internal.ts';

interface Observed {
  readonly version: Version;
  /** The number of the last full copy that included the key. */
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

  /** Starts a full copy. Existing keys stay readable until it ends. */
  beginCopy(): void {
    this.#copy++;
  }

  /** Returns the versions that changed something. A key may be received again unchanged. */
  apply(versions: readonly Version[]): readonly Version[] {
    return versions.filter((version) => this.#applyOne(version));
  }

  /**
   * Ends a full copy. Removes the keys that the source no longer has, and returns their last
   * versions.
   */
  endCopy(): readonly Version[] {
    const gone = [...this.#keys.values()].filter(({ copy }) => copy < this.#copy);
    for (const { version } of gone) this.#keys.delete(version.key);
    return gone.map(({ version }) => version);
  }

  #applyOne(version: Version): boolean {
    const { checksum, deleted, key, revision, stamp } = version;
    const known = this.#keys.get(key);
    // A page may be newer than the changes that are read after it. Revisions from an earlier copy
    // are not comparable: they may belong to a history that the source has lost.
    if (known?.copy === this.#copy && revision < known.version.revision) return false;
    if (deleted) return this.#keys.delete(key);
    this.#keys.set(key, { version, copy: this.#copy });
    if (known === undefined || known.version.checksum !== checksum) return true;
    return !isSameDot(known.version.stamp.dot, stamp.dot);
  }
}
