// Reads the replication metadata in the namespace `.sync`: peer records and dead letters. From
// these it derives the site's version vector, either now or as of an earlier revision.
import type { SiteId, SiteLog, Vector, Version } from '../../../versions/index.ts';
import { DeadLetterIndex } from '../dead-letters/dead-letter-index.ts';
import { applyForks, beforeForks, forksAt, forksIn } from '../fallback/forks.ts';
import { isSameName, isSameSet } from '../formats/checkpoint.ts';
import { type HashedVector, VectorJoin } from '../formats/hashed-vector.ts';
import type { SiteHeader } from '../formats/messages.ts';
import type { SyncPeerRecord } from '../formats/peer-record.ts';
import { ChangeIndex } from './change-index.ts';
import { PeerRecords } from './peer-records.ts';

/** The maximum number of sites in a vector. Dropping others causes resends in a mesh. */
export const MAX_SITES = 64;

/** A site's vector and forks, and the state of the log that they were computed for. */
interface PresentVector extends Pick<SiteLog, 'revision' | 'site'> {
  readonly renamings: number;
  readonly hashedVector: HashedVector;
  readonly forks: readonly SiteId[];
}

/** Knows how conflict records are stored. */
export interface LoserReader {
  /** The namespace with the records about a namespace. */
  recordsOf(namespace: string): string;
  /** Undefined if the record has no loser, or does not pass the filter. */
  toSend(stored: Version, filter: LoserFilter): Version | undefined;
}

/** Each field is the name of a site. */
export interface LoserFilter {
  /** The record must not have come through this site. */
  readonly notVia?: string | undefined;
  /** This site must have written one of the two sides. */
  readonly writer?: string | undefined;
}

export class SyncMetadata {
  readonly log: SiteLog;
  /** The namespaces that this site replicates, sorted. */
  readonly namespaces: readonly string[];
  /** The versions that could not be applied. */
  readonly deadLetters: DeadLetterIndex;
  readonly changes: ChangeIndex;
  /** See `SiteHeader.isLeaf`. */
  readonly isLeaf: () => boolean;
  readonly losers: LoserReader | undefined;
  readonly #records: PeerRecords;
  #last: PresentVector | undefined;

  constructor(
    log: SiteLog,
    namespaces: readonly string[],
    isLeaf: () => boolean = () => false,
    losers?: LoserReader,
  ) {
    this.losers = losers;
    this.log = log;
    this.isLeaf = isLeaf;
    this.changes = new ChangeIndex(log);
    this.#records = new PeerRecords(log);
    this.deadLetters = new DeadLetterIndex(log);
    this.namespaces = [...namespaces].sort();
  }

  /** Returns a peer's record and the record's revision, which is 0 if there is none. */
  recordOf(peer: string): {
    readonly record: SyncPeerRecord | undefined;
    readonly revision: number;
  } {
    const { record, revision = 0 } = this.#records.of(peer) ?? {};
    return { record, revision };
  }

  /** The version vector of this site: the writes that it knows in all of its namespaces. */
  versionVector(): Vector {
    return this.hashedVector().versionVector;
  }

  /** The forks that this site has heard of. */
  forks(): readonly SiteId[] {
    return this.#now().forks;
  }

  /** What a peer's version vector proves. That peer may not have heard of a fork yet. */
  trusted(vector: Vector): Vector {
    return beforeForks(vector, this.forks());
  }

  /** The version vector with its history hashes, either now or as of `revision`. */
  hashedVector(revision: number = this.log.revision): HashedVector {
    return revision < this.log.revision ? this.#hashedVectorAt(revision) : this.#now().hashedVector;
  }

  /** Cached: every request asks dozens of times, and the log has usually not changed. */
  #now(): PresentVector {
    const { log } = this;
    const { closed, lineage, revision, site } = log;
    const last = this.#last;
    const renamings = closed.length + (lineage?.splits.length ?? 0);
    if (last?.revision === revision && last.site === site && last.renamings === renamings)
      return last;
    const hashedVector = this.#hashedVectorAt();
    const forks = forksAt(log, hashedVector.versionVector);
    this.#last = { revision, site, renamings, hashedVector, forks };
    return this.#last;
  }

  #hashedVectorAt(revision?: number): HashedVector {
    const { closed, revision: last, site } = this.log;
    const at = revision ?? last;
    const sum = new VectorJoin();
    for (const record of this.#records.withVectors(at)) {
      if (isSameSet(record.namespaces, this.namespaces)) sum.add(record);
    }
    for (const { end, site: former } of closed) {
      sum.add({ versionVector: { [former]: Math.min(end, at) } });
    }
    applyForks(sum, this.log);
    if (at > 0) sum.set(site, at, this.log.markAt(at));
    exclude(sum, this.deadLetters.lowest(at), site);
    return limited(sum, site);
  }

  /**
   * The highest revision of this site in any stored peer record. Peers only receive committed
   * writes, so a majority has confirmed it.
   */
  confirmed(): number {
    const known = this.#records
      .withVectors()
      .map(({ versionVector }) => versionVector[this.log.site] ?? 0);
    return Math.max(0, ...known);
  }

  /**
   * The version vector for a peer with this header. Nothing reaches a leaf or leaves it by another
   * route, so there the entries of third sites would filter nothing that origins do not filter.
   */
  vectorFor(header: SiteHeader | undefined, peer: string, revision?: number): HashedVector {
    const whole = this.hashedVector(revision);
    if (!this.isOnlyRoute(header)) return whole;
    const forks = forksIn(whole.versionVector);
    const isKept = ([site]: [SiteId, number]) =>
      isSameName(site, peer) || isSameName(site, this.log.site) || forks.includes(site);
    const cut = (vector: Vector = {}) => Object.fromEntries(Object.entries(vector).filter(isKept));
    return { versionVector: cut(whole.versionVector), historyHashes: cut(whole.historyHashes) };
  }

  /** True if one of the two sites is a leaf. */
  isOnlyRoute(header: SiteHeader | undefined): boolean {
    return header !== undefined && (header.isLeaf ?? this.isLeaf());
  }

  /** A hub has already cut the namespaces in a device's header down to those that it serves. */
  sharedWith({ access, namespaces }: SiteHeader): readonly string[] {
    return access ? namespaces : this.sharedOf(namespaces);
  }

  /** The keys that have a dead letter. */
  deadLetterKeysIn(namespace: string): readonly string[] {
    const deadLetters = this.deadLetters
      .all()
      .filter((deadLetter) => deadLetter.namespace === namespace);
    return deadLetters.flatMap(({ key }) => key ?? []);
  }

  /** The given namespaces that this site also replicates. */
  sharedOf(namespaces: readonly string[]): readonly string[] {
    return this.namespaces.filter((namespace) => namespaces.includes(namespace));
  }

  /** True if the peer replicates the same namespaces. Only then can its vector be adopted. */
  isSameSet(namespaces: readonly string[]): boolean {
    return isSameSet(namespaces, this.namespaces);
  }
}

/** Lowers the vector so that it covers neither a dead letter nor its causal context. */
export function exclude(sum: VectorJoin, ctx: Vector, own: SiteId): void {
  for (const [site, revision] of Object.entries(ctx)) {
    if (site === own || (sum.versionVector[site] ?? 0) < revision) continue;
    sum.set(site, revision - 1);
  }
}

function limited({ versionVector, historyHashes }: VectorJoin, own: SiteId): HashedVector {
  const sites = Object.entries(versionVector).filter(([, revision]) => revision > 0);
  const first = sites.filter(([site]) => isSameName(site, own));
  const others = sites.filter(([site]) => !isSameName(site, own));
  const kept = sites.length <= MAX_SITES ? sites : [...first, ...others].slice(0, MAX_SITES);
  const vector = Object.fromEntries(kept);
  return {
    versionVector: vector,
    historyHashes: Object.fromEntries(
      Object.entries(historyHashes).filter(([site]) => vector[site] !== undefined),
    ),
  };
}
