// The history hashes: a hash chain over all writes, with one number for each stored revision. It
// reveals a site that was restored from a backup, because its history diverges from the one that
// other sites remember. Snapshots and messages call a history hash a `mark`.
import type { SiteId, Version } from '../../versions/index.ts';
import { HEX_DIGITS } from './mixer.ts';
import type { RowCursor } from './rows/row.ts';

const HIGH = 0x9e3779b1;
const LOW = 0x5f356495;
/** A power of two. */
const INITIAL_CAPACITY = 64;

/** The first known history hash and its revision. All later ones follow from the writes. */
export interface FirstHistoryHash {
  readonly revision: number;
  readonly mark: number;
}

export class HistoryHashes {
  /** A ring buffer, indexed by revision modulo its length. */
  #ring = new Float64Array(INITIAL_CAPACITY);
  #from: number;
  #to: number;
  /** Caches the hash of the last write's site. The next write is usually from the same one. */
  #site: SiteId = '';
  #hash = 0;

  constructor({ mark, revision }: FirstHistoryHash) {
    this.#from = revision;
    this.#to = revision;
    this.#set(revision, mark);
  }

  get first(): FirstHistoryHash {
    return { revision: this.#from, mark: this.#get(this.#from) };
  }

  get last(): number {
    return this.#get(this.#to);
  }

  at(revision: number): number | undefined {
    const isKnown = Number.isSafeInteger(revision) && revision >= this.#from;
    return isKnown && revision <= this.#to ? this.#get(revision) : undefined;
  }

  push(row: RowCursor): void {
    const version = row.isPlain ? undefined : row.version();
    const site = version?.stamp.dot.site ?? row.attributes.site;
    if (site !== this.#site) {
      this.#site = site;
      this.#hash = hashOf(site);
    }
    this.append(nextHash(this.last, this.#hash, row, version));
  }

  /** Adds the hash for the next revision. */
  append(mark: number): void {
    if (this.#to - this.#from + 1 === this.#ring.length) this.#grow();
    this.#set(++this.#to, mark);
  }

  /** A copy of all hashes after a known revision, by default the first one. */
  later(revision: number = this.#from): Float64Array {
    const marks = new Float64Array(this.#to - revision);
    for (let at = 0; at < marks.length; at++) marks[at] = this.#get(revision + 1 + at);
    return marks;
  }

  /** Drops the hashes before `revision`. */
  shiftUpTo(revision: number): void {
    this.#from = Math.max(this.#from, Math.min(revision, this.#to));
  }

  /** Drops the hashes after `revision`, except for the first one. */
  cutAfter(revision: number): void {
    this.#to = Math.max(this.#from, Math.min(revision, this.#to));
  }

  #get(revision: number): number {
    return this.#ring[revision & (this.#ring.length - 1)] ?? 0;
  }

  #set(revision: number, mark: number): void {
    this.#ring[revision & (this.#ring.length - 1)] = mark;
  }

  #grow(): void {
    const before = this.#ring;
    this.#ring = new Float64Array(before.length * 2);
    // Each revision keeps its position within one of the two halves.
    this.#ring.set(before);
    this.#ring.set(before, before.length);
  }
}

/**
 * Returns 52 bits. Other sites store history hashes and compare them with those of later releases,
 * so this function and `hashOf` must never change. `version` is undefined for a plain row.
 */
function nextHash(
  last: number,
  site: number,
  row: RowCursor,
  version: Version | undefined,
): number {
  const dot = version?.stamp.dot.revision ?? row.dot;
  const { checksumAt, slab, timeAt } = row;
  let high = mixed(Math.floor(last / 0x1_0000_0000), site, HIGH);
  let low = mixed(last, site, LOW);
  high = mixed(high, Math.floor(dot / 0x1_0000_0000), HIGH);
  low = mixed(low, dot, LOW);
  // A time has 16 digits, and a checksum has at least as many.
  for (let at = 0; at < (version?.checksum.length ?? 16); at++) {
    let digits: number;
    if (version === undefined) {
      const shift = at & 1 ? 0 : 4;
      const ofChecksum = ((slab.bytes[checksumAt + (at >> 1)] as number) >> shift) & 15;
      const ofTime = ((slab.bytes[timeAt + (at >> 1)] as number) >> shift) & 15;
      digits = (HEX_DIGITS[ofChecksum] as number) | ((HEX_DIGITS[ofTime] as number) << 16);
    } else digits = version.checksum.charCodeAt(at) | (version.stamp.hlc.charCodeAt(at) << 16);
    // This is `mixed` for both halves. A young process would pay for 32 calls in each write.
    high = Math.imul(high ^ digits, HIGH);
    high = (high << 13) | (high >>> 19);
    low = Math.imul(low ^ digits, LOW);
    low = (low << 13) | (low >>> 19);
  }
  high ^= low >>> 15;
  low = mixed(low, high, LOW);
  return (high & 0xf_ffff) * 0x1_0000_0000 + (low >>> 0);
}

function hashOf(site: SiteId): number {
  let hash = site.length;
  for (let at = 0; at < site.length; at++) hash = mixed(hash, site.charCodeAt(at), HIGH);
  return hash;
}

/** Rotates the bits. Otherwise high bits would never reach the low ones. */
function mixed(half: number, word: number, factor: number): number {
  const product = Math.imul(half ^ word, factor);
  return (product << 13) | (product >>> 19);
}
