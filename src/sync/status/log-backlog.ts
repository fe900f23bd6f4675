// The changes in this site's log after a peer's cursor, without those that came from that peer. The
// cursor moves with each batch, so each version is read once and remembered.
import { cameFrom, isWrittenHere, type SyncMetadata } from '../protocol/index.ts';
import type { OwedChange } from './skipped-changes.ts';

export type IsKnown = (change: OwedChange) => boolean;

export class LogBacklog {
  readonly #metadata: SyncMetadata;
  readonly #namespaces: readonly string[];
  readonly #peer: string;
  /** In the order of their revisions. */
  #changes: OwedChange[] = [];
  #isKnown: IsKnown = () => false;
  /** The number of those changes that the peer's version vector does not cover. */
  #count = 0;
  #cursor = 0;
  /** The log has been read from `#start` up to `#revision`. */
  #start = 0;
  #revision = 0;

  /** `peer` is the site with its epoch. */
  constructor(metadata: SyncMetadata, namespaces: readonly string[], peer: string) {
    this.#metadata = metadata;
    this.#namespaces = namespaces;
    this.#peer = peer;
  }

  /** The number of changes that have been read, and that the peer lacks. */
  get found(): number {
    return this.#count;
  }

  /** Call it whenever the peer has said what it has. */
  moveTo(cursor: number, isKnown: IsKnown): void {
    if (cursor < this.#cursor || cursor > this.#revision) this.#restartAt(cursor);
    this.#changes = this.#changes.filter(({ revision }) => revision > cursor);
    this.#count = this.#changes.reduce((sum, change) => sum + Number(!isKnown(change)), 0);
    this.#cursor = cursor;
    this.#isKnown = isKnown;
  }

  /**
   * Reads at most `limit` revisions. One that is unread, or no longer stored, counts as a change.
   */
  count(limit: number): number {
    const { log } = this.#metadata;
    // Without this, the list would outgrow the log while the peer is away.
    if (log.floor > this.#revision || this.#changes.length > 2 * (log.revision - log.floor)) {
      this.#restartAt(log.floor);
    }
    const isEcho = cameFrom(this.#metadata, this.#peer);
    for (const end = Math.min(log.revision, this.#revision + limit); this.#revision < end;) {
      const next = log.after(this.#revision);
      if (next === undefined) break;
      const { versions } = next;
      const own = isEcho(versions) ? versions.filter((each) => isWrittenHere(log, each)) : versions;
      for (const { deleted, namespace, revision, settled, stamp } of own) {
        if (revision <= this.#revision || !this.#namespaces.includes(namespace)) continue;
        const change = { namespace, revision, dot: stamp.dot, deleted, settled };
        this.#changes.push(change);
        if (!this.#isKnown(change)) this.#count++;
      }
      this.#revision = next.revision;
    }
    const unstored = Math.max(0, this.#start - this.#cursor);
    return unstored + this.#count + Math.max(0, log.revision - this.#revision);
  }

  #restartAt(revision: number): void {
    this.#changes = [];
    this.#count = 0;
    this.#start = revision;
    this.#revision = revision;
  }
}
