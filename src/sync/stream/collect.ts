// Builds the next batch for a peer, from this site's log and from what the peer has said about
// itself.
import { covers, type SiteLog, type Vector, type Version } from '../../versions/index.ts';
import type { Checkpoint, Cursor, Scan } from './checkpoint.ts';
import type { BatchLimits, ScanPage, SiteHeader, VersionBatch } from './messages.ts';
import { readPage } from './read-page.ts';
import { fitOneMessage, Room } from './room.ts';
import type { SyncMetadata } from './sync-metadata.ts';

/** The most revisions to look through for one batch, however few of them the peer lacks. */
const MAX_REVISIONS = 10_000;

/**
 * Returns an empty batch if there is nothing new. The peer's place must have been recognised
 * before.
 */
export function collect(
  books: SyncMetadata,
  { digests, held, known, namespaces }: SiteHeader,
  limits: BatchLimits,
): VersionBatch {
  const { log } = books;
  const shared = books.sharedOf(namespaces);
  const isSameSet = books.isSameSet(namespaces);
  const { floor, revision } = log;
  const after = revisionAfter(log, held);
  const isElsewhere = held?.scan !== undefined && !shared.includes(held.scan.namespace);
  const isNew = shared.some((namespace) => held?.namespaces.includes(namespace) !== true);
  if (after === undefined || after < floor || isNew || isElsewhere) {
    const [namespace] = shared;
    const scan = namespace === undefined ? undefined : { namespace, behind: '' };
    const next = { cursor: cursorAt(log, revision), scan, namespaces: shared };
    return { after: held, next, versions: [], isMore: scan !== undefined, floor };
  }
  const tail = new Tail(log, after, limits, {
    namespaces: shared,
    known: isSameSet ? known : {},
  });
  const cursor = cursorAt(log, tail.revision);
  const isBehind = tail.revision < revision;
  // A page and a change that are both large may not fit into one command.
  const isFull = limits.maxKeys === 1 && tail.versions.size > 0;
  if (held?.scan === undefined || isFull) {
    const scan = held?.scan;
    const versions = [...tail.versions.values()];
    const vector = isSameSet && scan === undefined ? books.knowledge(tail.wholeRevision) : {};
    const isMore = isBehind || scan !== undefined;
    const next = { cursor, scan, namespaces: shared };
    const count = versions.length > 1 ? { transactions: tail.transactions } : {};
    return { after: held, next, versions, ...count, ...vector, isMore, floor };
  }
  const { upTo, same, versions } = readPage(log, held.scan, limits, digests);
  const page: ScanPage = {
    ...held.scan,
    upTo,
    same,
    known: isSameSet ? books.known() : {},
    revision,
  };
  const scan = placeBehind(held.scan, upTo, shared);
  // The page has the latest versions.
  if (tail.versions.size > 0) {
    for (const { key, namespace } of versions) tail.versions.delete(`${namespace}/${key}`);
  }
  const vector = isSameSet && scan === undefined ? books.knowledge(tail.wholeRevision) : {};
  return {
    after: held,
    next: { cursor, scan, namespaces: shared },
    versions: [...tail.versions.values(), ...versions],
    page,
    isMore: isBehind || scan !== undefined,
    floor,
    ...vector,
  };
}

/** A batch without versions still moves the peer on, if more follows it. */
export function isNothing({ isMore, next, page, versions }: VersionBatch): boolean {
  return !isMore && versions.length === 0 && page === undefined && next.scan === undefined;
}

/** Is there anything to send to a peer with this standing? */
export function hasChanges(books: SyncMetadata, standing: SiteHeader): boolean {
  return !isNothing(collect(books, standing, { maxKeys: 1, maxBytes: 1 }));
}

function cursorAt(log: SiteLog, revision: number): Cursor {
  return { site: log.site, revision, mark: log.markAt(revision) ?? 0 };
}

/** The revision from which to go on. Undefined if everything has to be sent. */
export function revisionAfter(
  { closed, site }: SiteLog,
  held: Checkpoint | undefined,
): number | undefined {
  if (held === undefined) return undefined;
  const { cursor } = held;
  if (cursor.site === site) return cursor.revision;
  const at = closed.findIndex((epoch) => epoch.site === cursor.site);
  const epoch = closed[at];
  if (epoch === undefined || closed.slice(at).some((each) => each.isRestamped)) return undefined;
  return Math.min(cursor.revision, epoch.end);
}

interface Wanted {
  readonly namespaces: readonly string[];
  readonly known: Vector;
}

/** The changes after a cursor: whole transactions, or a part of one that no message can hold. */
class Tail {
  readonly versions = new Map<string, Version>();
  /** The last revision that was read. */
  revision: number;
  /** The end of the last transaction that was read completely. */
  wholeRevision: number;
  /** The number of transactions of which the peer lacks something. */
  transactions = 0;
  readonly #room: Room;
  readonly #wanted: Wanted;

  constructor(log: SiteLog, after: number, limits: BatchLimits, wanted: Wanted) {
    this.revision = after;
    this.wholeRevision = after;
    this.#room = new Room(limits);
    this.#wanted = wanted;
    while (this.revision < log.revision && this.revision - after < MAX_REVISIONS) {
      const next = log.after(this.revision);
      if (next === undefined) return;
      const start = next.revision - next.versions.length;
      const news = start < this.revision ? undefined : this.#newsIn(next.versions);
      if (news === undefined || !fitOneMessage(news)) {
        if (this.#room.isEmpty) this.#readPart(next.versions, start);
        return;
      }
      if (!this.#room.takes(news)) return;
      for (const version of next.versions) this.#add(version);
      if (news.length > 0) this.transactions++;
      this.revision = next.revision;
      this.wholeRevision = next.revision;
    }
  }

  /** `start` is the revision before the transaction. */
  #readPart(versions: readonly Version[], start: number): void {
    this.wholeRevision = start;
    for (let at = this.revision - start; at < versions.length; at++) {
      const version = versions[at] as Version;
      if (!this.#room.takes(this.#newsIn([version]))) return;
      this.#add(version);
      this.revision++;
    }
    this.wholeRevision = this.revision;
  }

  #newsIn(versions: readonly Version[]): readonly Version[] {
    const { known, namespaces } = this.#wanted;
    return versions.filter((each) => namespaces.includes(each.namespace) && isNews(each, known));
  }

  /** Of each key only the latest version is sent. The peer may know it although it lacks others. */
  #add(version: Version): void {
    const { known, namespaces } = this.#wanted;
    if (!namespaces.includes(version.namespace)) return;
    const name = `${version.namespace}/${version.key}`;
    this.versions.delete(name);
    if (isNews(version, known)) this.versions.set(name, version);
  }
}

/** A decision without a write of its own is news to everybody who knows both sides. */
function isNews({ settled, stamp }: Version, known: Vector): boolean {
  return settled === true || !covers(known, stamp.dot);
}

function placeBehind(
  { namespace }: Scan,
  upTo: string | undefined,
  namespaces: readonly string[],
): Scan | undefined {
  if (upTo !== undefined) return { namespace, behind: upTo };
  const next = namespaces[namespaces.indexOf(namespace) + 1];
  return next === undefined ? undefined : { namespace: next, behind: '' };
}
