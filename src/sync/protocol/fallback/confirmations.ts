// Decides when a peer's version vector is stored only because it confirms this site's writes.
// After a restore, each write without a stored confirmation counts as new, and can undo a later
// deletion of its key. A peer that never writes would otherwise leave many such writes.
import type { Vector, Version } from '../../../versions/index.ts';
import type { SyncMetadata } from '../metadata/sync-metadata.ts';

/** Each stored confirmation is a write. One peer's confirmation is enough for the whole site. */
const INTERVAL_MS = 60_000;

export class Confirmations {
  readonly #metadata: SyncMetadata;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** The last result of `SyncMetadata.confirmed`, which reads every peer's record. */
  #confirmed: number;
  /** The log has been read up to this revision. */
  #read: number;
  /** In what has been read, this site has written no replicated key after this revision. */
  #written = 0;

  constructor(metadata: SyncMetadata) {
    this.#metadata = metadata;
    this.#confirmed = metadata.confirmed();
    this.#read = this.#confirmed;
  }

  /** True if a peer's version vector should be stored now. The next interval then begins. */
  takeDue(versionVector: Vector, nowMs: number): boolean {
    const { log } = this.#metadata;
    if (this.#mayHaveWrittenAfter(this.#read)) this.#written = log.revision;
    this.#read = log.revision;
    const known = Math.min(versionVector[log.site] ?? 0, this.#written);
    if (nowMs - this.#lastMs < INTERVAL_MS || known <= this.#confirmed) return false;
    this.#confirmed = this.#metadata.confirmed();
    if (known <= this.#confirmed) return false;
    this.#lastMs = nowMs;
    return true;
  }

  #mayHaveWrittenAfter(revision: number): boolean {
    const { log, namespaces } = this.#metadata;
    if (revision < log.floor) return true;
    const isOwnWrite = ({ namespace, stamp }: Version): boolean =>
      stamp.dot.site === log.site && namespaces.includes(namespace);
    for (let next = log.after(revision); next !== undefined; next = log.after(next.revision)) {
      if (next.versions.some(isOwnWrite)) return true;
    }
    return false;
  }
}
