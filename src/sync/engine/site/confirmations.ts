// Decides when a peer's version vector is stored only because it confirms this site's writes.
// After a restore, each write without a stored confirmation counts as new, and can undo a later
// deletion of its key. A peer that never writes would otherwise leave many such writes.
import type { Vector, Version } from '../../../versions/index.ts';
import type { SyncMetadata } from '../../stream/index.ts';

/** Each stored confirmation is a write. One peer's confirmation is enough for the whole site. */
const INTERVAL_MS = 60_000;

export class Confirmations {
  readonly #metadata: SyncMetadata;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** No write up to this revision lacks a stored confirmation. */
  #checked = 0;

  constructor(metadata: SyncMetadata) {
    this.#metadata = metadata;
  }

  /** True if a peer's version vector should be stored now. The next interval then begins. */
  takeDue(versionVector: Vector, nowMs: number): boolean {
    const known = versionVector[this.#metadata.log.site] ?? 0;
    if (nowMs - this.#lastMs < INTERVAL_MS || !this.#hasUnconfirmedWrite(known)) return false;
    this.#lastMs = nowMs;
    return true;
  }

  #hasUnconfirmedWrite(upTo: number): boolean {
    if (upTo <= this.#checked) return false;
    const { log, namespaces } = this.#metadata;
    const isOwnWrite = ({ namespace, stamp }: Version): boolean =>
      stamp.dot.site === log.site && namespaces.includes(namespace);
    this.#checked = Math.max(this.#checked, this.#metadata.confirmed());
    while (this.#checked < upTo) {
      if (this.#checked < log.floor) return true;
      const next = log.after(this.#checked);
      if (next === undefined) break;
      if (next.versions.some(isOwnWrite)) return true;
      this.#checked = next.revision;
    }
    return false;
  }
}
