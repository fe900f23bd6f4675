// Reads what a site has stored about its peers, now or as of an earlier revision, and works out
// which writes the site knows.
import type { SiteId, SiteLog, Vector, Version } from '../../versions/index.ts';
import { isSameName, isSameSet } from './checkpoint.ts';
import { type Knowledge, KnowledgeSum } from './knowledge.ts';
import { LetterIndex } from './letter-index.ts';
import {
  decodeRecord,
  FIRST_PEER_KEY,
  keyOfPeer,
  METADATA_NAMESPACE,
  type PeerRecord,
  peerOfKey,
} from './peer-record.ts';

/** The most sites in a vector. Others are left out, so more is sent, and deletions stay longer. */
const MAX_SITES = 64;

export class SyncMetadata {
  readonly log: SiteLog;
  /** The namespaces that this site replicates, sorted. */
  readonly namespaces: readonly string[];
  /** Versions that could not be taken. */
  readonly letters: LetterIndex;
  /** Decoded records, by the version that holds them. */
  readonly #records = new WeakMap<Version, PeerRecord>();
  /** What `knowledge` returned last, and for which state. */
  #last: { readonly at: string; readonly knowledge: Knowledge } | undefined;

  constructor(log: SiteLog, namespaces: readonly string[]) {
    this.log = log;
    this.letters = new LetterIndex(log);
    this.namespaces = [...namespaces].sort();
  }

  /** What is stored about a peer, and the revision of the record, which is 0 if there is none. */
  recordOf(peer: string): { readonly record: PeerRecord | undefined; readonly revision: number } {
    const version = this.log.latest(METADATA_NAMESPACE, keyOfPeer(peer));
    if (version === undefined || version.deleted) return { record: undefined, revision: 0 };
    return { record: this.#decoded(version), revision: version.revision };
  }

  /** All writes that this site knows. */
  known(): Vector {
    return this.knowledge().known;
  }

  /** What this site knows. With `revision`, what it knew then. */
  knowledge(revision?: number): Knowledge {
    if (revision !== undefined && revision < this.log.revision) return this.#knowledgeAt(revision);
    const { closed, revision: last, site } = this.log;
    // Every question needs it, and most of them find the log as it was.
    const at = `${last} ${site} ${closed.length}`;
    if (this.#last?.at !== at) this.#last = { at, knowledge: this.#knowledgeAt() };
    return this.#last.knowledge;
  }

  #knowledgeAt(revision?: number): Knowledge {
    const { closed, revision: last, site } = this.log;
    const at = revision ?? last;
    const sum = new KnowledgeSum();
    for (const version of this.#keys(FIRST_PEER_KEY, revision)) {
      if (peerOfKey(version.key) === undefined) break;
      const record = version.deleted ? undefined : this.#decoded(version);
      if (record === undefined || !isSameSet(record.namespaces, this.namespaces)) continue;
      sum.add(record);
    }
    for (const { end, site: former } of closed) {
      sum.add({ known: { [former]: Math.min(end, at) } });
    }
    if (at > 0) sum.set(site, at, this.log.markAt(at));
    exclude(sum, this.letters.lowest(at), site);
    return limited(sum, site);
  }

  /**
   * The last revision of this site that a peer had heard of when this site last heard of the peer.
   * Peers only hear of what a majority has confirmed.
   */
  confirmed(): number {
    let revision = 0;
    for (const version of this.#keys(FIRST_PEER_KEY, undefined)) {
      if (peerOfKey(version.key) === undefined) break;
      if (version.deleted) continue;
      revision = Math.max(revision, this.#decoded(version).known[this.log.site] ?? 0);
    }
    return revision;
  }

  /** The keys of which a version waits. */
  waitingIn(namespace: string): readonly string[] {
    const letters = this.letters.all().filter((letter) => letter.namespace === namespace);
    return letters.flatMap(({ key }) => key ?? []);
  }

  /** Those of the namespaces that this site replicates, too. */
  sharedOf(namespaces: readonly string[]): readonly string[] {
    return this.namespaces.filter((namespace) => namespaces.includes(namespace));
  }

  /** True if the peer replicates the same namespaces: only then its vector means anything here. */
  isSameSet(namespaces: readonly string[]): boolean {
    return isSameSet(namespaces, this.namespaces);
  }

  *#keys(from: string, revision: number | undefined): Generator<Version, void, undefined> {
    for (const version of this.log.behind(METADATA_NAMESPACE, from.slice(0, -1))) {
      const then =
        revision === undefined
          ? version
          : this.log.latest(METADATA_NAMESPACE, version.key, revision);
      if (then !== undefined) yield then;
    }
  }

  #decoded(version: Version): PeerRecord {
    let record = this.#records.get(version);
    if (record === undefined) {
      record = decodeRecord(version.content ?? new Uint8Array(0));
      this.#records.set(version, record);
    }
    return record;
  }
}

/** A version that waits is not known, and neither is anything that it stands for. */
function exclude(sum: KnowledgeSum, ctx: Vector, own: SiteId): void {
  for (const [site, revision] of Object.entries(ctx)) {
    if (site === own || (sum.known[site] ?? 0) < revision) continue;
    sum.set(site, revision - 1);
  }
}

function limited({ known, tips }: KnowledgeSum, own: SiteId): Knowledge {
  const sites = Object.entries(known).filter(([, revision]) => revision > 0);
  const first = sites.filter(([site]) => isSameName(site, own));
  const others = sites.filter(([site]) => !isSameName(site, own));
  const kept = sites.length <= MAX_SITES ? sites : [...first, ...others].slice(0, MAX_SITES);
  const vector = Object.fromEntries(kept);
  return {
    known: vector,
    tips: Object.fromEntries(Object.entries(tips).filter(([site]) => vector[site] !== undefined)),
  };
}
