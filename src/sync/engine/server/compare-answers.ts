// Answers a peer that compares its keys with those of this site.
import { ByteReader } from '../../../lib/bytes.ts';
import { RatelessSketch } from '../../../reconcile/index.ts';
import { encodeVersions, type Version } from '../../../versions/index.ts';
import {
  type Compare,
  type CompareResult,
  type Digests,
  decodePlan,
  encodePlan,
  type Find,
  type MoreCells,
  readPage,
  type Scan,
  type SyncRequest,
} from '../../stream/index.ts';
import type { OwnSite } from '../site/own-site.ts';
import type { Peer } from '../site/peer.ts';
import type { Sketches } from '../site/sketches.ts';

/** The first cells of a sketch have to be followed by cells of the same one. */
interface Given {
  readonly id: number;
  readonly sketch: RatelessSketch;
}

const ID_BYTES = 4;
/** A proxy may not wait much longer. */
const MAX_MS = 20_000;
/** Contents are not sent, so their bytes do not count. */
const RANGE_LIMITS = { maxKeys: 1024, maxBytes: Number.POSITIVE_INFINITY };
const NO_CONTENT = new Uint8Array(0);

export class CompareAnswers {
  readonly #site: OwnSite;
  readonly #sketches: Sketches;
  readonly #given = new WeakMap<Peer, Given>();
  #lastId = 0;

  constructor(site: OwnSite, sketches: Sketches) {
    this.#site = site;
    this.#sketches = sketches;
  }

  /**
   * Returns a function that makes the answer at once. So the versions in it, and what this site
   * says that it knows, are from the same moment.
   */
  async answer(
    peer: Peer,
    question: SyncRequest,
    signal: AbortSignal,
  ): Promise<() => CompareResult> {
    if (question.type === 'find') {
      const { planId } = question;
      if (planId === undefined) return () => ({ found: this.#find(question) });
      // Another member may have answered before. This one finds hashes only once it has a sketch.
      const shared = this.#site.books.sharedOf(question.standing.namespaces);
      const isCurrent = await this.#sketches.catchUp(shared, MAX_MS, signal);
      return () => {
        const knowsHashes = isCurrent === true && this.#sketches.planId === planId;
        return knowsHashes ? { found: this.#find(question) } : {};
      };
    }
    if (question.type === 'range') return () => this.#range(question, question.digests);
    if (question.type === 'cells') return () => this.#more(peer, question);
    if (question.type !== 'compare') return () => ({});
    const answer = await this.#compare(peer, question, signal);
    return () => answer;
  }

  async #compare(
    peer: Peer,
    { plan, standing, summary }: SyncRequest & Compare,
    signal: AbortSignal,
  ): Promise<CompareResult> {
    const sketches = this.#sketches;
    if (plan !== undefined) sketches.agreeOn(decodePlan(plan));
    const planId = new ByteReader(summary).u32();
    if (planId !== sketches.planId) return { plan: encodePlan(sketches.plan) };
    const shared = this.#site.books.sharedOf(standing.namespaces);
    const taken = await sketches.take(shared, MAX_MS, signal);
    if (taken === undefined) return { isReading: true };
    // Another site may have brought another plan meanwhile.
    if (taken.planId !== planId) return { plan: encodePlan(sketches.plan) };
    const { sketch } = taken;
    const differing = RatelessSketch.estimate(sketch, summary.subarray(ID_BYTES));
    if (differing === 0) return { isEqual: true };
    const given = { id: ++this.#lastId, sketch };
    this.#given.set(peer, given);
    return { cells: sketch.cells(0, cellsFor(differing, sketch)), sketch: given.id };
  }

  #range(scan: Scan, digests: Digests): CompareResult {
    const { checksum, log, planners } = this.#site;
    if (!planners.has(scan.namespace)) return {};
    const { same, upTo, versions } = readPage(log, scan, RANGE_LIMITS, digests);
    return { found: encodeVersions(versions.map(withoutContent), checksum), same, upTo };
  }

  /** Without cells, the peer has to begin again: another member may have answered it before. */
  #more(peer: Peer, { from, sketch: id, to }: MoreCells): CompareResult {
    const given = this.#given.get(peer);
    if (given?.id !== id || from > to || to > given.sketch.size) return {};
    return { cells: given.sketch.cells(from, to), sketch: id };
  }

  #find({ hashes, isWhole, names = [] }: Find): Uint8Array {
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
    // A block leaves out what each key shares with the one before.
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

/** What a report shows. The contents would be most of the answer. */
function withoutContent(version: Version): Version {
  const { labels: _labels, reason: _reason, ...rest } = version;
  return rest.deleted ? rest : { ...rest, content: NO_CONTENT };
}
