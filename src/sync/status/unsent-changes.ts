// Counts the changes at this site that a peer has not confirmed. They are lost if this site is.
//
// A difference of revisions would not do: it includes the namespaces that are not replicated, and
// the changes that came from the peer itself. And after a restore of this site, the revisions in a
// peer's header may mean other writes, so that header confirms nothing.
import type { Vector } from '../../versions/index.ts';
import { covers } from '../../versions/internal.ts';
import type { SiteLineage } from '../lineage/site-lineage.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import { storedStatus } from '../peers/stored-status.ts';
import {
  cameFrom,
  hasChanges,
  isWholeCopy,
  isWrittenHere,
  namingOf,
  revisionAfter,
  type SiteHeader,
  type SyncMetadata,
} from '../protocol/index.ts';

/** One call reads at most this many revisions. The next one continues. */
const MAX_REVISIONS = 10_000;

/** A count from what the peer is known to have. It is valid until the peer says more. */
interface RunningCount {
  readonly header: SiteHeader | undefined;
  readonly site: string;
  readonly known: Vector;
  /** The log has been read up to here. */
  revision: number;
  count: number;
}

export class UnsentChanges {
  readonly #metadata: SyncMetadata;
  readonly #lineage: SiteLineage;
  readonly #peer: PeerSession;
  #running: RunningCount | undefined;
  #last: { readonly header: SiteHeader; readonly at: string; readonly areAny: boolean } | undefined;

  constructor(metadata: SyncMetadata, lineage: SiteLineage, peer: PeerSession) {
    this.#metadata = metadata;
    this.#lineage = lineage;
    this.#peer = peer;
  }

  /** Every status and every wait asks, and an answer may take reading thousands of revisions. */
  areAnyFor(header: SiteHeader): boolean {
    if (!this.#lineage.agreesWith(header)) return true;
    const { floor, revision } = this.#metadata.log;
    const at = `${namingOf(this.#metadata.log)} ${floor} ${revision}`;
    if (this.#last?.header !== header || this.#last.at !== at) {
      this.#last = { header, at, areAny: hasChanges(this.#metadata, header) };
    }
    return this.#last.areAny;
  }

  /** A revision that has not been read, or is no longer stored, counts as a change. */
  count(): number {
    const { log } = this.#metadata;
    const { header: latest } = this.#peer;
    const header = latest && this.#lineage.agreesOnOwnWrites(latest) ? latest : undefined;
    const last = this.#running;
    const isValid = last !== undefined && last.header === header && last.site === log.site;
    const running = isValid ? last : this.#begin(header);
    this.#running = running;
    running.count += Math.max(0, log.floor - running.revision);
    running.revision = Math.max(log.floor, running.revision);
    this.#readOn(running, Math.min(log.revision, running.revision + MAX_REVISIONS));
    return running.count + Math.max(0, log.revision - running.revision);
  }

  /** True if a count that began at `after` would include a change up to `end`. */
  wereAnyIn(after: number, end: number): boolean {
    const running = { known: {}, revision: Math.max(after, this.#metadata.log.floor), count: 0 };
    this.#readOn(running, end);
    return running.count > 0;
  }

  #readOn(running: Pick<RunningCount, 'count' | 'known' | 'revision'>, end: number): void {
    const metadata = this.#metadata;
    const { log } = metadata;
    const { header, site, unshared } = this.#peer;
    const namespaces = metadata.namespaces.filter((namespace) => !unshared.includes(namespace));
    const isEcho = cameFrom(
      metadata,
      header?.site ?? metadata.recordOf(site).record?.origin?.site ?? site,
    );
    while (running.revision < end) {
      const next = log.after(running.revision);
      if (next === undefined) break;
      const { versions } = next;
      const own = isEcho(versions) ? versions.filter((each) => isWrittenHere(log, each)) : versions;
      for (const { namespace, revision, stamp } of own) {
        const isOwed = revision > running.revision && namespaces.includes(namespace);
        if (isOwed && !covers(running.known, stamp.dot)) running.count++;
      }
      running.revision = next.revision;
    }
  }

  /** Without a usable header, only the stored records say what the peer had. */
  #begin(header: SiteHeader | undefined): RunningCount {
    const { log } = this.#metadata;
    const { site: peer } = this.#peer;
    const known = (header ?? this.#metadata.recordOf(peer).record)?.versionVector ?? {};
    // During a scan, the cursor says nothing about the keys that are still to be copied.
    const checkpoint = isWholeCopy(header?.checkpoint) ? header?.checkpoint : undefined;
    const revision = Math.max(
      revisionAfter(log, checkpoint) ?? 0,
      header ? 0 : Math.max(known[log.site] ?? 0, storedStatus(log, peer).revision),
    );
    return { header, site: log.site, known, revision, count: this.#ungranted(revision) };
  }

  /** A hub's cursor also passes the keys that its device has written outside all grants. */
  #ungranted(passed: number): number {
    const { log, namespaces } = this.#metadata;
    const { header, site, unshared } = this.#peer;
    const { record } = this.#metadata.recordOf(site);
    const granted = (header ?? record)?.readOnly && (header ?? record?.checkpoint)?.namespaces;
    if (granted === undefined) return 0;
    let [count, left] = [0, MAX_REVISIONS];
    for (const namespace of namespaces) {
      if (granted.includes(namespace) || unshared.includes(namespace)) continue;
      for (const version of log.behind(namespace, '')) {
        if (left-- <= 0) return count + 1;
        if (!version.deleted && version.revision <= passed && isWrittenHere(log, version)) count++;
      }
    }
    return count;
  }
}
