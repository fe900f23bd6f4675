// A compact in-memory form of a version. Unpacked, a version is a dozen objects, which take 600
// bytes besides its content. The garbage collector visits each, so every write would get slower as
// keys are added. Packed, it is one object and one row of bytes.
//
// The row is a Latin-1 string. A Uint8Array has an overhead of 100 bytes, and either has memory
// outside the heap or retains its neighbours. Rows are never stored or sent.
import type { Mutable } from '../../lib/short-lived.ts';
import type { Dot, Stamp, Version } from '../../versions/index.ts';

/** Longer contents are not packed: each read would copy them once more, to save little. */
const MAX_CONTENT_BYTES = 1024;
/** A row: three numbers of 8 bytes · the hybrid time · the checksum · the content. */
const [NUMBER_AT, DOT_AT, CREATED_AT, TIME_AT, CHECKSUM_AT] = [0, 8, 16, 24, 40];
const MAX_CHECKSUM_BYTES = 64;
/** Rows are unpacked into blocks of this length. */
const BLOCK_BYTES = 8 * 1024;
/** The number of recent traits that a version is compared with. */
const RECENT_TRAITS = 8;
const NO_PARENTS: readonly Dot[] = [];

/** The fields that many versions have in common. They share one object. */
interface Traits
  extends Pick<Version, 'checksumAlgorithm' | 'contentType' | 'createdBy' | 'kind' | 'namespace'> {
  readonly site: string;
  readonly contentAt: number;
  /** Readers get the kind of bytes that was written. */
  readonly isBuffer: boolean;
  readonly packer: VersionPacker;
}

export class PackedVersion {
  readonly key: string;
  readonly revision: number;
  readonly traits: Traits;
  readonly row: string;
  /** The fields that most versions do not have. */
  readonly rest: Partial<Version> | undefined;

  constructor(version: Version, traits: Traits, row: string) {
    this.key = version.key;
    this.revision = version.revision;
    this.traits = traits;
    this.row = row;
    this.rest = restOf(version);
  }
}

/** A version as the state keeps it. Neither form ever changes. */
export type KeptVersion = Version | PackedVersion;

/** Unpacking a packed version creates new objects at each call. */
export function unpacked(kept: KeptVersion): Version {
  return kept instanceof PackedVersion ? kept.traits.packer.unpack(kept) : kept;
}

/** Copies a content that goes back into the state. An unpacked one would retain a whole block. */
export function ownContent({ content }: Version): Uint8Array | undefined {
  const isShared = content !== undefined && content.length <= MAX_CONTENT_BYTES;
  // The method of a Buffer would copy nothing.
  return isShared ? Uint8Array.prototype.slice.call(content) : content;
}

export class VersionPacker {
  readonly #row = Buffer.alloc(CHECKSUM_AT + MAX_CHECKSUM_BYTES + MAX_CONTENT_BYTES);
  readonly #rowNumbers = new DataView(this.#row.buffer, this.#row.byteOffset);
  readonly #recent: Traits[] = [];
  #memory = new ArrayBuffer(0);
  #block = Buffer.from(this.#memory);
  #blockNumbers = new DataView(this.#memory);
  #used = 0;

  /** Returns the version itself if it is a deletion, or long. It must have been checked. */
  pack(version: Version): KeptVersion {
    const { checksum, content, stamp } = version;
    if (content === undefined || content.length > MAX_CONTENT_BYTES) return version;
    const traits = this.#traitsOf(version);
    const row = this.#row;
    this.#rowNumbers.setFloat64(NUMBER_AT, version.version);
    this.#rowNumbers.setFloat64(DOT_AT, stamp.dot.revision);
    this.#rowNumbers.setFloat64(CREATED_AT, version.createdAt);
    writeDigits(row, TIME_AT, stamp.hlc);
    writeDigits(row, CHECKSUM_AT, checksum);
    row.set(content, traits.contentAt);
    const end = traits.contentAt + content.length;
    return new PackedVersion(version, traits, row.toString('latin1', 0, end));
  }

  unpack({ key, rest, revision, row, traits }: PackedVersion): Version {
    const { contentAt, site } = traits;
    const at = this.#copy(row);
    const [from, length] = [at + contentAt, row.length - contentAt];
    const dot = { site, revision: this.#count(at + DOT_AT) };
    const ctx: Record<string, number> = {};
    ctx[site] = dot.revision;
    const version: Version = {
      key,
      namespace: traits.namespace,
      version: this.#count(at + NUMBER_AT),
      revision,
      content: traits.isBuffer
        ? Buffer.from(this.#memory, from, length)
        : new Uint8Array(this.#memory, from, length),
      contentType: traits.contentType,
      deleted: false,
      checksum: row.slice(CHECKSUM_AT, contentAt),
      checksumAlgorithm: traits.checksumAlgorithm,
      kind: traits.kind,
      parents: NO_PARENTS,
      createdAt: this.#blockNumbers.getFloat64(at + CREATED_AT),
      createdBy: traits.createdBy,
      stamp: { dot, ctx, hlc: row.slice(TIME_AT, CHECKSUM_AT) },
    };
    return rest === undefined ? version : Object.assign(version, rest);
  }

  /** Returns where the row begins in the block. */
  #copy(row: string): number {
    if (this.#used + row.length > this.#block.length) {
      this.#memory = new ArrayBuffer(BLOCK_BYTES);
      this.#block = Buffer.from(this.#memory);
      this.#blockNumbers = new DataView(this.#memory);
      this.#used = 0;
    }
    const at = this.#used;
    this.#used += this.#block.write(row, at, 'latin1');
    return at;
  }

  /** Rounding makes it an integer for V8, which would otherwise give each field an object. */
  #count(at: number): number {
    return Math.round(this.#blockNumbers.getFloat64(at));
  }

  #traitsOf(version: Version): Traits {
    const { checksumAlgorithm, contentType, createdBy, kind, namespace } = version;
    const { site } = version.stamp.dot;
    const isBuffer = Buffer.isBuffer(version.content);
    for (const known of this.#recent) {
      const isSame =
        known.namespace === namespace &&
        known.site === site &&
        known.createdBy === createdBy &&
        known.contentType === contentType &&
        known.kind === kind &&
        known.checksumAlgorithm === checksumAlgorithm &&
        known.isBuffer === isBuffer;
      if (isSame) return known;
    }
    const traits: Traits = {
      checksumAlgorithm,
      contentType,
      createdBy,
      kind,
      namespace,
      site,
      contentAt: CHECKSUM_AT + version.checksum.length,
      isBuffer,
      packer: this,
    };
    if (this.#recent.unshift(traits) > RECENT_TRAITS) this.#recent.pop();
    return traits;
  }
}

/** For a few characters, a loop is faster than `Buffer.write`. */
function writeDigits(row: Uint8Array, from: number, digits: string): void {
  for (let at = 0; at < digits.length; at++) row[from + at] = digits.charCodeAt(at);
}

function restOf(version: Version): Partial<Version> | undefined {
  const { labels, parents, reason, rolledBackTo, settled, stamp } = version;
  const knowsOthers = knowsOtherWrites(stamp);
  const hasMore = (rolledBackTo ?? reason ?? labels ?? settled) !== undefined;
  if (!knowsOthers && !hasMore && parents.length === 0) return undefined;
  const rest: Mutable<Partial<Version>> = {};
  if (parents.length > 0) rest.parents = parents;
  if (knowsOthers) rest.stamp = stamp;
  if (rolledBackTo !== undefined) rest.rolledBackTo = rolledBackTo;
  if (reason !== undefined) rest.reason = reason;
  if (labels !== undefined) rest.labels = labels;
  if (settled !== undefined) rest.settled = settled;
  return rest;
}

function knowsOtherWrites({ ctx, dot }: Stamp): boolean {
  for (const site in ctx) if (site !== dot.site) return true;
  return ctx[dot.site] !== dot.revision;
}
