// Versions as bytes, for other sites: a block of rows. Texts that come again are written once, keys
// by what they share with the one before, and times and revisions as differences.

import { ByteReader, ByteWriter, frameError } from '../lib/bytes.ts';
import type { Checksum } from '../lib/checksum.ts';
import { shortLived } from '../lib/short-lived.ts';
import { BlockReader, type ChargeMemory, hexOf } from './block-reader.ts';
import { BlockWriter, digitAt } from './block-writer.ts';
import { checkVersion } from './check-version.ts';
import type { Dot, Vector } from './vector.ts';
import { NO_PARENTS, type Version, type VersionKind } from './version.ts';

const FORMAT = 1;
/** format u8 · flags u8 · length of the rows u32 · XXH64 of the rows u64. */
const HEADER_BYTES = 14;

const KINDS: readonly VersionKind[] = ['write', 'delete', 'rollback', 'merge', 'import'];

/** The first byte of a row; the kind takes three bits from 2 on. */
const DELETED = 0x01;
const SHA256 = 0x10;
const CONTENT_TYPE = 0x20;
const PARENTS = 0x40;
const MORE = 0x80;
/** The byte that follows it if there is MORE. */
const ROLLED_BACK = 0x01;
const REASON = 0x02;
const LABELS = 0x04;
const SETTLED = 0x08;
const ALL_MORE = 0x0f;

/** Roughly the memory for one version without its strings, however short its row is. */
const DECODED_OVERHEAD_BYTES = 600;
/** The memory that `decodeVersions` allows for any block, and in addition for each of its bytes. */
const ALLOWED = { bytes: 64 * 1024 * 1024, perByte: 256 };

const PLAIN_FIELD = { configurable: true, enumerable: true, writable: true };

/** So many versions are looked at before they are written. */
const AHEAD = 32;

/** What the row before has said. */
interface PreviousRow {
  key: string;
  createdAt: number;
  revision: number;
}

/** Encodes versions as one block. Throws ERR_VERSION_RECORD for a string with a lone surrogate. */
export function encodeVersions(versions: readonly Version[], checksum: Checksum): Uint8Array {
  return new VersionEncoder(checksum).encode(versions).slice();
}

/**
 * Encodes one block after another in the same memory.
 *
 * @internal
 */
export class VersionEncoder {
  readonly #checksum: Checksum;
  readonly #writer = new BlockWriter();

  constructor(checksum: Checksum) {
    this.#checksum = checksum;
  }

  /** Like `encodeVersions`, but the block is only valid until the next call. */
  encode(versions: readonly Version[]): Uint8Array {
    const writer = this.#writer;
    writer.begin(HEADER_BYTES);
    const before: PreviousRow = { key: '', createdAt: 0, revision: 0 };
    writer.number(versions.length);
    for (let from = 0; from < versions.length; from += AHEAD) {
      const next = versions.slice(from, from + AHEAD);
      writer.reserve(lookAhead(next));
      for (const version of next) writeRow(writer, version, before);
    }
    const block = writer.bytes();
    const rows = block.subarray(HEADER_BYTES);
    const header = new ByteWriter(block);
    header.u8(FORMAT);
    header.u8(0);
    header.u32(rows.length);
    header.u64(this.#checksum(rows, 0n));
    return block;
  }
}

/**
 * Decodes a block from `encodeVersions`. Contents are views of `block`. Throws ERR_FRAME when the
 * block is damaged, of a newer format, or expands to far more than valid versions can; and
 * ERR_VERSION_RECORD when a version in it is malformed.
 */
export function decodeVersions(block: Uint8Array, checksum: Checksum): readonly Version[] {
  const allowed = ALLOWED.bytes + ALLOWED.perByte * block.length;
  let used = 0;
  const charge = (bytes: number) => {
    used += bytes;
    if (used > allowed) throw frameError(`the block expands to more than ${allowed} bytes`);
  };
  return readVersions(block, checksum, charge).map(checkVersion);
}

/**
 * As `decodeVersions`, but a version may be malformed: `checkVersion` tells which. Keys share their
 * prefixes, so a short block can stand for gigabytes. Pass `charge` for a block from outside.
 *
 * @internal
 */
export function readVersions(
  block: Uint8Array,
  checksum: Checksum,
  charge: ChargeMemory = () => undefined,
): readonly Version[] {
  const header = new ByteReader(block);
  const format = header.u8();
  const flags = header.u8();
  if (format !== FORMAT || flags !== 0) {
    throw frameError(`versions of format ${format}.${flags}; this build reads ${FORMAT}.0`);
  }
  if (header.u32() !== block.length - HEADER_BYTES) throw frameError('the block is not whole');
  if (header.u64() !== checksum(block.subarray(HEADER_BYTES), 0n)) {
    throw frameError('the block is damaged: its checksum is not that of its rows');
  }
  const reader = new BlockReader(block, HEADER_BYTES, charge);
  const before: PreviousRow = { key: '', createdAt: 0, revision: 0 };
  const versions: Version[] = [];
  for (let left = reader.count(DECODED_OVERHEAD_BYTES); left > 0; left--) {
    versions.push(readRow(reader, before));
  }
  reader.end();
  return versions;
}

/**
 * Returns roughly how many bytes the rows will take. The versions of neighbouring keys lie far
 * apart in memory, and reading all their parts in short loops lets the processor wait for many of
 * them at once. Without that, a first copy takes a sixth longer.
 */
function lookAhead(versions: readonly Version[]): number {
  let bytes = 0;
  for (const { checksum, content, key, stamp } of versions) {
    bytes += checksum.length + key.length + (content?.length ?? 0);
    if (stamp.hlc === '') bytes++;
  }
  for (const { stamp } of versions) {
    const { ctx, dot, hlc } = stamp;
    bytes += hlc.length + (dot.revision > 0x7f ? 2 : 1);
    // No site has this name.
    if (ctx[''] === undefined) bytes++;
  }
  return bytes;
}

function writeRow(writer: BlockWriter, version: Version, before: PreviousRow): void {
  const { checksum, content, contentType, createdAt, key, parents, revision, stamp } = version;
  const more = moreOf(version);
  writer.byte(
    (version.deleted ? DELETED : 0) |
      (KINDS.indexOf(version.kind) << 1) |
      (version.checksumAlgorithm === 'sha256' ? SHA256 : 0) |
      (contentType === undefined ? 0 : CONTENT_TYPE) |
      (parents.length > 0 ? PARENTS : 0) |
      (more > 0 ? MORE : 0),
  );
  if (more > 0) writer.byte(more);
  writer.repeated(version.namespace);
  const shared = sharedLength(before.key, key);
  writer.number(shared);
  writer.text(key, shared);
  writer.number(version.version);
  writer.step(revision, before.revision);
  if (content !== undefined) writer.block(content);
  writer.hex(checksum);
  if (contentType !== undefined) writer.repeated(contentType);
  writer.step(createdAt, before.createdAt);
  writer.repeated(version.createdBy);
  const { ctx, dot, hlc } = stamp;
  writer.step(numberOfHex(hlc, 0, 12), createdAt);
  writer.number(numberOfHex(hlc, 12, 16));
  writeDot(writer, dot, revision);
  writeContext(writer, ctx, dot);
  if (parents.length > 0) {
    writer.number(parents.length);
    for (const parent of parents) writeDot(writer, parent, dot.revision);
  }
  if (more > 0) writeMore(writer, version);
  before.key = key;
  before.createdAt = createdAt;
  before.revision = revision;
}

function readRow(reader: BlockReader, before: PreviousRow): Version {
  const flags = reader.byte();
  const more = (flags & MORE) === 0 ? 0 : reader.byte();
  const kind = KINDS[(flags >> 1) & 7];
  if (kind === undefined || more > ALL_MORE)
    throw frameError('a version has a field of a newer format');
  const deleted = (flags & DELETED) > 0;
  const namespace = reader.repeated();
  const prefix = before.key.slice(0, reader.number());
  reader.chargeCopy(prefix);
  const key = prefix + reader.text();
  const version = reader.number();
  const revision = reader.step(before.revision);
  const content = deleted ? undefined : reader.block();
  const isLong = (flags & SHA256) > 0;
  const checksum = isLong ? digitsOf(reader, 4) : reader.hex();
  const contentType = (flags & CONTENT_TYPE) > 0 ? reader.repeated() : undefined;
  const createdAt = reader.step(before.createdAt);
  const createdBy = reader.repeated();
  const hlc = hybridTimeOf(reader.step(createdAt), reader.number());
  const dot = readDot(reader, revision);
  const ctx = readContext(reader, dot);
  const parents = (flags & PARENTS) === 0 ? NO_PARENTS : readParents(reader, dot);
  before.key = key;
  before.createdAt = createdAt;
  before.revision = revision;
  const row = shortLived<Version>();
  row.key = key;
  row.namespace = namespace;
  row.version = version;
  row.revision = revision;
  row.content = content;
  row.deleted = deleted;
  row.checksum = checksum;
  row.checksumAlgorithm = isLong ? 'sha256' : 'xxh64';
  row.kind = kind;
  row.parents = parents;
  row.createdAt = createdAt;
  row.createdBy = createdBy;
  row.stamp = { dot, ctx, hlc };
  // Spreading optional fields would take as long as the rest.
  if (contentType !== undefined) row.contentType = contentType;
  if ((more & ROLLED_BACK) > 0) row.rolledBackTo = reader.number();
  if ((more & REASON) > 0) row.reason = reader.text();
  if ((more & LABELS) > 0) row.labels = readLabels(reader);
  if ((more & SETTLED) > 0) row.settled = true;
  return row;
}

function readParents(reader: BlockReader, { revision }: Dot): readonly Dot[] {
  const parents: Dot[] = [];
  for (let left = reader.count(); left > 0; left--) parents.push(readDot(reader, revision));
  return parents;
}

function moreOf({ labels, reason, rolledBackTo, settled }: Version): number {
  return (
    (rolledBackTo === undefined ? 0 : ROLLED_BACK) |
    (reason === undefined ? 0 : REASON) |
    (labels === undefined ? 0 : LABELS) |
    (settled === undefined ? 0 : SETTLED)
  );
}

function writeMore(writer: BlockWriter, { labels, reason, rolledBackTo }: Version): void {
  if (rolledBackTo !== undefined) writer.number(rolledBackTo);
  if (reason !== undefined) writer.text(reason);
  if (labels === undefined) return;
  const entries = Object.entries(labels);
  writer.number(entries.length);
  for (const [label, text] of entries) {
    writer.repeated(label);
    writer.text(text);
  }
}

function readLabels(reader: BlockReader): Readonly<Record<string, string>> {
  const labels: Record<string, string> = {};
  for (let left = reader.count(); left > 0; left--) {
    const name = reader.repeated();
    // An assignment alone would drop a label called `__proto__`.
    if (name in labels) Object.defineProperty(labels, name, PLAIN_FIELD);
    labels[name] = reader.text();
  }
  return labels;
}

function writeDot(writer: BlockWriter, { revision, site }: Dot, before: number): void {
  writer.repeated(site);
  writer.step(revision, before);
}

function readDot(reader: BlockReader, before: number): Dot {
  return { site: reader.repeated(), revision: reader.step(before) };
}

/** Without the version's own dot, which is all that most of them know. */
function writeContext(writer: BlockWriter, ctx: Vector, dot: Dot): void {
  if (isAlone(ctx, dot)) return writer.byte(0);
  const sites = Object.keys(ctx);
  const others = sites.filter((site) => site !== dot.site || ctx[site] !== dot.revision);
  writer.number(others.length);
  for (const site of others) writeDot(writer, { site, revision: ctx[site] ?? 0 }, dot.revision);
}

/** Creates no list of the sites. */
function isAlone(ctx: Vector, dot: Dot): boolean {
  for (const site in ctx) if (ctx[site] !== dot.revision || site !== dot.site) return false;
  return true;
}

function readContext(reader: BlockReader, dot: Dot): Vector {
  const count = reader.count();
  if (count === 0) {
    // A computed name in a literal takes several times as long.
    const alone: Record<string, number> = {};
    alone[dot.site] = dot.revision;
    return alone;
  }
  const others: [string, number][] = [];
  for (let left = count; left > 0; left--) {
    const { revision, site } = readDot(reader, dot.revision);
    others.push([site, revision]);
  }
  const isListed = others.some(([site]) => site === dot.site);
  return Object.fromEntries(isListed ? others : [[dot.site, dot.revision], ...others]);
}

/** Code units, and never half of a surrogate pair. */
function sharedLength(before: string, key: string): number {
  const most = Math.min(before.length, key.length);
  let length = 0;
  while (length < most && before.charCodeAt(length) === key.charCodeAt(length)) length++;
  const last = key.charCodeAt(length - 1);
  return last >= 0xd800 && last <= 0xdbff ? length - 1 : length;
}

/** Reads up to 12 digits, without a text of its own for them. */
function numberOfHex(text: string, from: number, to: number): number {
  const middle = Math.max(from, to - 6);
  let high = 0;
  let low = 0;
  // Numbers of 32 bits are much faster.
  for (let at = from; at < middle; at++) high = (high << 4) | digitAt(text, at);
  for (let at = middle; at < to; at++) low = (low << 4) | digitAt(text, at);
  return high * 0x100_0000 + low;
}

function digitsOf(reader: BlockReader, words: number): string {
  return Array.from({ length: words }, () => reader.hex()).join('');
}

/** A number that is out of range gives a text that is no time. @internal */
export function hybridTimeOf(ms: number, counter: number): string {
  if (ms >= 2 ** 48 || counter >= 2 ** 16) return '?';
  return hexOf(Math.floor(ms / 0x1_0000), ((ms % 0x1_0000) << 16) | counter);
}
