// This site's own changes in one namespace that a peer has not confirmed, although the peer's
// cursor may have passed them: the namespace was not shared at that time. Each version is read
// once.

import { type Dot, type SiteLog, siteNameOf, type Version } from '../../versions/index.ts';
import { ownVector } from '../../versions/internal.ts';
import { firstDeletionIn, owedWritesIn } from '../batches/lost-at-hub.ts';
import { isAbsence, isWrittenHere } from '../protocol/index.ts';

/** The part of a version that decides whether a peer lacks it. */
export interface OwedChange {
  readonly namespace: string;
  readonly revision: number;
  readonly dot: Dot;
  readonly deleted: boolean;
  readonly settled?: boolean | undefined;
}

export class SkippedChanges {
  /** The peer has the namespace's changes up to this revision. Undefined if it never had any. */
  readonly confirmed: number | undefined;
  readonly #log: SiteLog;
  readonly #namespace: string;
  /** The latest change of each key. */
  readonly #changes = new Map<string, OwedChange>();
  /** The keys after this one are still to be read. Undefined if the log has all that is left. */
  #afterKey: string | undefined;
  #revision: number;

  constructor(log: SiteLog, namespace: string, confirmed: number | undefined) {
    this.confirmed = confirmed;
    this.#log = log;
    this.#namespace = namespace;
    this.#revision = confirmed ?? 0;
  }

  get changes(): Iterable<OwedChange> {
    return this.#changes.values();
  }

  get size(): number {
    return this.#changes.size;
  }

  get keys(): Iterable<string> {
    return this.#changes.keys();
  }

  /** Reads about `limit` versions at most. Returns how many are left at most. */
  readOn(limit: number): number {
    const log = this.#log;
    const isLogLonger = log.revision - this.#revision > (log.sizeOf?.(this.#namespace) ?? 0);
    if (this.#afterKey === undefined && (this.#revision < log.floor || isLogLonger)) {
      this.#afterKey = '';
      this.#revision = log.revision;
    }
    let left = limit;
    if (this.#afterKey !== undefined) {
      for (const version of log.behind(this.#namespace, this.#afterKey)) {
        if (left-- <= 0) return Math.max(1, log.revision - (this.confirmed ?? 0));
        this.#afterKey = version.key;
        this.#take(version);
      }
      this.#afterKey = undefined;
    }
    for (let next = log.after(this.#revision); next; next = log.after(next.revision)) {
      if (left <= 0) return log.revision - this.#revision;
      left -= next.versions.length;
      for (const version of next.versions) this.#take(version);
      this.#revision = next.revision;
    }
    return 0;
  }

  #take(version: Version): void {
    const { deleted, key, namespace, revision, stamp } = version;
    if (namespace !== this.#namespace || revision <= (this.confirmed ?? 0)) return;
    const name = siteNameOf(this.#log.site);
    // Nobody needs the deletion of a key that has never left this site.
    const isPrivate =
      deleted &&
      this.confirmed === undefined &&
      Object.keys(stamp.ctx).every((site) => siteNameOf(site) === name);
    const dot = isPrivate ? undefined : this.#ownWriteIn(version);
    if (dot === undefined) this.#changes.delete(key);
    else this.#changes.set(key, { namespace, revision, dot, deleted });
  }

  /** The unconfirmed write that a version is, or that a conflict here has merged into it. */
  #ownWriteIn(version: Version): Dot | undefined {
    const log = this.#log;
    // The peer's own deletion of the key confirms nothing, because a restore can undo it.
    const own = firstDeletionIn(log, version);
    if (isAbsence(own) || !(own.settled || isWrittenHere(log, own))) return undefined;
    const writes = owedWritesIn(own);
    return Object.entries(ownVector(log))
      .map(([site, end]) => ({ site, revision: Math.min(end, writes[site] ?? 0) }))
      .findLast((dot) => dot.revision > (this.confirmed ?? 0));
  }
}
