// Reads and writes one version as a row of bytes. `../kv-state.ts` has a picture of the layout.
// Snapshots hold rows as they are, so their layout must not change.

import { MsgpackReader } from '../../../encoding/msgpack/index.ts';
import type { Checksum } from '../../../lib/checksum.ts';
import type { Version } from '../../../versions/index.ts';
import type { Attributes } from './attributes.ts';
import { decodeName, MAX_NAME_BYTES, type NameBytes } from './name-bytes.ts';
import { lengthOf } from './parted-version.ts';
import { ALIGNMENT, LENGTH, OFFSET_BITS, OFFSET_MASK, OWNER, type Slab } from './slabs.ts';

/** A version with a longer content stays an object: compaction would copy much, to save little. */
export const MAX_ROW_CONTENT_BYTES: number = 4 * 1024;
export const HEAD_BYTES = 56;

/** u16: the length of the name, with the flags in its top bits. */
const NAME_BYTES = 6;
/** u32 */
const ATTRIBUTES = 8;
/**
 * u48 each. The dot and the parent are revisions of the site in the attributes. Parent 0 is none.
 */
const [REVISION, NUMBER, DOT, PARENT] = [12, 18, 24, 30];
/** i32: `createdAt`, as its distance from the hybrid time. */
const CREATED = 36;
/** Eight bytes each, big-endian, so that they are in the order of their hex digits. */
const TIME = 40;
const CHECKSUM = 48;

/** The name is not ASCII. */
const IS_WIDE = 0x2000;
/** The row ends with rare fields in MessagePack, followed by their length as u16. */
export const HAS_EXTRAS = 0x4000;
export const EXTRAS_LENGTH_BYTES = 2;
/** The version is an object. The row only has its name, revision and number. */
export const IS_OBJECT = 0x8000;

/** Everything that rows refer to. */
export interface RowMemory {
  readonly slabs: readonly (Slab | undefined)[];
  readonly attributes: readonly (Attributes | undefined)[];
  /** The versions that are not stored as bytes, by revision. */
  readonly objects: ReadonlyMap<number, Version>;
}

const reader = new MsgpackReader();

/** A cursor: it reads and writes the row that it was last moved to. */
export class RowCursor {
  readonly #memory: RowMemory;
  slab: Slab;
  at = 0;

  constructor(memory: RowMemory) {
    this.#memory = memory;
    this.slab = memory.slabs.find((slab) => slab !== undefined) as Slab;
  }

  moveTo(address: number): this {
    this.slab = this.#memory.slabs[address >>> OFFSET_BITS] as Slab;
    this.at = (address & OFFSET_MASK) * ALIGNMENT;
    return this;
  }

  /** True if the head, the name and the content are the whole version. */
  get isPlain(): boolean {
    return this.slab.view.getUint16(this.at + NAME_BYTES, true) < HAS_EXTRAS;
  }

  get isObject(): boolean {
    return this.slab.view.getUint16(this.at + NAME_BYTES, true) >= IS_OBJECT;
  }

  get isAscii(): boolean {
    return (this.#flags & IS_WIDE) === 0;
  }

  get isDeletion(): boolean {
    return this.isObject ? this.version().deleted : this.attributes.deleted;
  }

  get namespace(): string {
    return this.isObject ? this.version().namespace : this.attributes.namespace;
  }

  get attributesNumber(): number {
    return this.slab.view.getUint32(this.at + ATTRIBUTES, true);
  }

  get attributes(): Attributes {
    const number = this.slab.view.getUint32(this.at + ATTRIBUTES, true);
    return this.#memory.attributes[number] as Attributes;
  }

  get revision(): number {
    return this.#count(REVISION);
  }

  /** The version number. */
  get number(): number {
    return this.#count(NUMBER);
  }

  get dot(): number {
    return this.#count(DOT);
  }

  get parent(): number {
    return this.#count(PARENT);
  }

  get createdAt(): number {
    return this.#hybridMs + this.slab.view.getInt32(this.at + CREATED, true);
  }

  /** The length of the whole row. */
  get length(): number {
    return this.slab.view.getUint16(this.at + LENGTH, true);
  }

  get timeAt(): number {
    return this.at + TIME;
  }

  get checksumAt(): number {
    return this.at + CHECKSUM;
  }

  get nameAt(): number {
    return this.at + HEAD_BYTES;
  }

  get nameBytes(): number {
    return this.slab.view.getUint16(this.at + NAME_BYTES, true) & MAX_NAME_BYTES;
  }

  get name(): string {
    const { bytes, view } = this.slab;
    const from = this.nameAt;
    const end = from + this.nameBytes;
    return this.isAscii ? bytes.toString('latin1', from, end) : decodeName(view, from, end);
  }

  /** The key without its namespace. Not for a row whose version is an object. */
  get key(): string {
    const { nameAt } = this;
    const skipped = this.attributes.namespace.length + 1;
    if (!this.isAscii) return this.name.slice(skipped);
    return this.slab.bytes.toString('latin1', nameAt + skipped, nameAt + this.nameBytes);
  }

  get contentBytes(): number {
    if (this.isObject) return lengthOf(this.version()) ?? 0;
    return this.length - HEAD_BYTES - this.nameBytes - this.#extrasBytes;
  }

  get extrasAt(): number {
    return this.#end - this.#extrasBytes;
  }

  get extrasEnd(): number {
    return this.#end - EXTRAS_LENGTH_BYTES;
  }

  /** True if the content of a row that is no object has the checksum that the row stores. */
  matchesChecksum(checksum: Checksum): boolean {
    if (this.attributes.checksumAlgorithm !== 'xxh64') return false;
    return checksum(this.#content(false), 0n) === this.slab.view.getBigUint64(this.checksumAt);
  }

  /** Negative if the name of the row at `address` comes first. The cursor stays where it is. */
  compare(address: number, name: NameBytes): number {
    const { view } = this.#memory.slabs[address >>> OFFSET_BITS] as Slab;
    const at = (address & OFFSET_MASK) * ALIGNMENT;
    const length = view.getUint16(at + NAME_BYTES, true) & MAX_NAME_BYTES;
    return name.compare(view, at + HEAD_BYTES, length);
  }

  startsWith(prefix: NameBytes): boolean {
    const { length } = prefix;
    return length <= this.nameBytes && prefix.compare(this.slab.view, this.nameAt, length) === 0;
  }

  /** True if the hybrid time of this row is earlier than the given one. */
  isBefore(ms: number, counter: number): boolean {
    const own = this.#hybridMs;
    return own < ms || (own === ms && this.slab.view.getUint16(this.timeAt + 6) < counter);
  }

  /** Creates new objects at each call. The content is a view, which retains the whole slab. */
  version(): Version {
    if (this.isObject) return this.#memory.objects.get(this.revision) as Version;
    const { parent, attributes } = this;
    const { site } = attributes;
    const { bytes } = this.slab;
    const dot = { site, revision: this.dot };
    const ctx: Record<string, number> = {};
    ctx[site] = dot.revision;
    const digits = bytes.toString('hex', this.timeAt, this.checksumAt + 8);
    const version: { -readonly [Field in keyof Version]: Version[Field] } = {
      key: this.key,
      namespace: attributes.namespace,
      version: this.number,
      revision: this.revision,
      content: attributes.deleted ? undefined : this.#content(attributes.isBuffer),
      contentType: attributes.contentType,
      deleted: attributes.deleted,
      checksum: digits.slice(16),
      checksumAlgorithm: attributes.checksumAlgorithm,
      kind: attributes.kind,
      parents: parent === 0 ? [] : [{ site, revision: parent }],
      createdAt: this.createdAt,
      createdBy: attributes.createdBy,
      stamp: { dot, ctx, hlc: digits.slice(0, 16) },
    };
    if (attributes.reason !== undefined) version.reason = attributes.reason;
    if (this.isPlain) return version;
    const extras = bytes.subarray(this.extrasAt, this.extrasEnd);
    return Object.assign(version, reader.read(extras));
  }

  /** Copies a whole row to this place, with another owner and another number for its attributes. */
  writeCopy(source: RowCursor, owner: number, attributes: number): void {
    const { bytes, view } = this.slab;
    bytes.set(new Uint8Array(source.slab.memory, source.at, source.length), this.at);
    view.setUint32(this.at + OWNER, owner, true);
    view.setUint32(this.at + ATTRIBUTES, attributes, true);
  }

  writeName({ bytes, isAscii, length }: NameBytes, flags: number, attributes: number): void {
    const { bytes: target, view } = this.slab;
    view.setUint16(this.at + NAME_BYTES, length | flags | (isAscii ? 0 : IS_WIDE), true);
    view.setUint32(this.at + ATTRIBUTES, attributes, true);
    // For a few bytes, a loop is faster than a view and `set`.
    for (let at = 0, to = this.at + HEAD_BYTES; at < length; at++)
      target[to + at] = bytes[at] as number;
  }

  writeCounts(revision: number, number: number, dot: number, parent: number): void {
    this.#setCount(REVISION, revision);
    this.#setCount(NUMBER, number);
    this.#setCount(DOT, dot);
    this.#setCount(PARENT, parent);
  }

  /** Writes a hybrid time from its parts. */
  writeTime(ms: number, counter: number): void {
    const { slab, timeAt } = this;
    slab.view.setUint32(timeAt, ms / 0x1_0000);
    slab.view.setUint16(timeAt + 4, ms % 0x1_0000);
    slab.view.setUint16(timeAt + 6, counter);
  }

  /** Call it after the hybrid time was written. */
  writeCreatedAt(createdAt: number): void {
    this.slab.view.setInt32(this.at + CREATED, createdAt - this.#hybridMs, true);
  }

  /** Writes the first 16 lower-case hex digits of `digits`, at `timeAt` or `checksumAt`. */
  writeDigits(to: number, digits: string): void {
    const { bytes } = this.slab;
    for (let at = 0; at < 8; at++) {
      bytes[to + at] = (digitValue(digits, 2 * at) << 4) | digitValue(digits, 2 * at + 1);
    }
  }

  writeContent(content: Uint8Array): void {
    this.slab.bytes.set(content, this.at + HEAD_BYTES + this.nameBytes);
  }

  writeExtras(extras: Uint8Array): void {
    const lengthAt = this.#end - EXTRAS_LENGTH_BYTES;
    this.slab.bytes.set(extras, lengthAt - extras.length);
    this.slab.view.setUint16(lengthAt, extras.length, true);
  }

  get #flags(): number {
    return this.slab.view.getUint16(this.at + NAME_BYTES, true) & ~MAX_NAME_BYTES;
  }

  get #end(): number {
    return this.at + this.length;
  }

  get #hybridMs(): number {
    const { view } = this.slab;
    return view.getUint32(this.at + TIME) * 0x1_0000 + view.getUint16(this.at + TIME + 4);
  }

  get #extrasBytes(): number {
    if ((this.#flags & HAS_EXTRAS) === 0) return 0;
    return this.slab.view.getUint16(this.#end - EXTRAS_LENGTH_BYTES, true) + EXTRAS_LENGTH_BYTES;
  }

  #content(isBuffer: boolean): Uint8Array {
    const { memory } = this.slab;
    const from = this.nameAt + this.nameBytes;
    const length = this.contentBytes;
    return isBuffer ? Buffer.from(memory, from, length) : new Uint8Array(memory, from, length);
  }

  #count(field: number): number {
    const { view } = this.slab;
    const high = view.getUint16(this.at + field + 4, true);
    const low = view.getUint32(this.at + field, true);
    return high === 0 ? low : high * 0x1_0000_0000 + low;
  }

  #setCount(field: number, count: number): void {
    this.slab.view.setUint32(this.at + field, count, true);
    this.slab.view.setUint16(this.at + field + 4, count / 0x1_0000_0000, true);
  }
}

/** True if the content of a stored version may be a view of a row. */
export function mayBeView(content: Uint8Array | undefined): boolean {
  return content !== undefined && content.length <= MAX_ROW_CONTENT_BYTES;
}

/** Copies a content that the state is to keep. A view of a row would retain its whole slab. */
export function ownContent({ content }: Pick<Version, 'content'>): Uint8Array | undefined {
  // The method of a Buffer would copy nothing.
  return mayBeView(content) ? Uint8Array.prototype.slice.call(content) : content;
}

function digitValue(digits: string, at: number): number {
  const code = digits.charCodeAt(at);
  return (code & 15) + 9 * (code >> 6);
}
