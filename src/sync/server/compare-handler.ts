// The server side of a consistency check: serves sketch cells, key ranges and key lookups.
import { ByteReader } from '../../lib/bytes.ts';
import { RatelessSketch } from '../../reconcile/index.ts';
import { encodeVersions, type Version } from '../../versions/index.ts';
import type { PeerSession } from '../peers/peer-session.ts';
import {
  type CellsRequest,
  type CompareRequest,
  type CompareResult,
  type Digests,
  decodePlan,
  encodePlan,
  type FindRequest,
  PLAN_ID_BYTES,
  readPage,
  type Scan,
  type SummaryRequest,
  type SyncRequest,
} from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';
import type { Sketches } from '../site/sketches.ts';

/** The sketch that a peer is reading. All further cells must come from the same one. */
interface ServedSketch {
  readonly id: number;
  readonly sketch: RatelessSketch;
}

/** A proxy may not wait much longer for a response. */
const MAX_MS = 20_000;
/** Contents are not sent, so their bytes do not count. */
const RANGE_LIMITS = { maxKeys: 1024, maxBytes: Number.POSITIVE_INFINITY };
const NO_CONTENT = new Uint8Array(0);

export class CompareHandler {
  readonly #site: LocalSite;
  readonly #sketches: Sketches;
  readonly #served = new WeakMap<PeerSession, ServedSketch>();
  #lastId = 0;

  constructor(site: LocalSite, sketches: Sketches) {
    this.#site = site;
    this.#sketches = sketches;
  }

  /**
   * Returns a function that builds the result synchronously, so that its versions and the
   * response's header reflect the same moment.
   */
  async handle(
    peer: PeerSession,
    request: SyncRequest & CompareRequest,
    signal: AbortSignal,
  ): Promise<() => CompareResult> {
    if (request.type === 'find') {
      const { planId } = request;
      if (planId === undefined) return () => ({ found: this.#find(request) });
      // Another member may have served the earlier requests. This one needs a sketch to find
      // hashes.
      const shared = this.#site.metadata.sharedOf(request.header.namespaces);
      const isCurrent = await this.#sketches.catchUp(shared, MAX_MS, signal);
      return () => {
        const knowsHashes = isCurrent === true && this.#sketches.planId === planId;
        return knowsHashes ? { found: this.#find(request) } : {};
      };
    }
    if (request.type === 'range') return () => this.#range(request, request.digests);
    if (request.type === 'cells') return () => this.#more(peer, request);
    const result = await this.#compare(peer, request, signal);
    return () => result;
  }

  async #compare(
    peer: PeerSession,
    { plan, header, summary }: SyncRequest & SummaryRequest,
    signal: AbortSignal,
  ): Promise<CompareResult> {
    const sketches = this.#sketches;
    if (plan !== undefined) sketches.agreeOn(decodePlan(plan));
    const planId = new ByteReader(summary).u32();
    if (planId !== sketches.planId) return { plan: encodePlan(sketches.plan) };
    const shared = this.#site.metadata.sharedOf(header.namespaces);
    const snapshot = await sketches.snapshot(shared, MAX_MS, signal);
    if (snapshot === undefined) return { isReading: true };
    // Another site may have changed the plan in the meantime.
    if (snapshot.planId !== planId) return { plan: encodePlan(sketches.plan) };
    const { sketch } = snapshot;
    const differing = RatelessSketch.estimate(sketch, summary.subarray(PLAN_ID_BYTES));
    if (differing === 0) return { isEqual: true };
    const served = { id: ++this.#lastId, sketch };
    this.#served.set(peer, served);
    return { cells: sketch.cells(0, cellsFor(differing, sketch)), sketch: served.id };
  }

  #range(scan: Scan, digests: Digests): CompareResult {
    const { checksum, log, planners } = this.#site;
    if (!planners.has(scan.namespace)) return {};
    const limits = { ...RANGE_LIMITS, skipsTombstones: true };
    const { same, upTo, versions } = readPage(log, scan, limits, digests);
    return { found: encodeVersions(versions.map(withoutContent), checksum), same, upTo };
  }

  /** A result without cells makes the peer start over: another member may have served it before. */
  #more(peer: PeerSession, { from, sketch: id, to }: CellsRequest): CompareResult {
    const served = this.#served.get(peer);
    if (served?.id !== id || from > to || to > served.sketch.size) return {};
    return { cells: served.sketch.cells(from, to), sketch: id };
  }

  #find({ hashes, isWhole, names = [] }: FindRequest): Uint8Array {
    const { checksum, log } = this.#site;
    const reader = new ByteReader(hashes);
    const found: Version[] = [];
    const add = (namespace: string, key: string): void => {
      const version = this.#site.planners.has(namespace) ? log.latest(namespace, key) : undefined;
      if (version !== undefined) found.push(isWhole === true ? version : withoutContent(version));
    };
    while (reader.remaining > 0) {
      const name = this.#sketches.nameOf(reader.u64());
      if (name !== undefined) add(name.namespace, name.key);
    }
    for (const [namespace, keys] of names) for (const key of keys) add(namespace, key);
    // A block is prefix-compressed, so sorted keys are smaller.
    found.sort((a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)));
    return encodeVersions(found, checksum);
  }
}

/**
 * About 1.4 cells are needed for each key, and more if there are few. An estimate may be a quarter
 * too low, and another round trip costs more than some cells. Up to some hundred keys, this many
 * are enough in about 95 % of all checks. A single key is in the first cell, and the second one
 * confirms it.
 */
function cellsFor(differing: number, { size }: RatelessSketch): number {
  const cells = differing === 1 ? 2 : 1.7 * differing + 4 * Math.sqrt(differing);
  return Math.min(size, Math.ceil(cells));
}

/** Keeps only what a report shows. The contents would be most of the response. */
function withoutContent(version: Version): Version {
  const { labels: _labels, reason: _reason, ...rest } = version;
  return rest.deleted ? rest : { ...rest, content: NO_CONTENT };
}
