// Questions and answers as bytes: a format number, the XXH64 checksum of the rest, and MessagePack,
// with versions in their own form. A damaged vector would make a site believe that the other one
// knows writes which it never got.
import { CoxswainError } from '../../errors.ts';
import { ByteReader, ByteWriter, frameError } from '../../lib/bytes.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import type { Checksum } from '../../lib/checksum.ts';
import { MsgpackReader, MsgpackWriter } from '../../msgpack/index.ts';
import { readVersions, type Version, VersionEncoder } from '../../versions/index.ts';
import { type Answer, type Batch, isWholeComparing, type Question } from '../stream/index.ts';
import { fromComparingForm, isWholeCompared, toComparingForm } from './comparing-form.ts';

const FORMAT = 1;
/**
 * Questions about differences, and their answers. Releases that do not know them refuse the format,
 * which tells more than an unknown type would.
 */
const COMPARING_FORMAT = 2;
/** format u8 · checksum u64. */
const HEADER_BYTES = 9;

const NO_BYTES = new Uint8Array(0);
/** The length of no bytes in MessagePack. */
const NO_BYTES_LENGTH = 2;

/** A batch whose versions are a block of bytes. */
type Packed = Omit<Batch, 'block' | 'versions'> & { readonly versions: Uint8Array };

export class MessageCodec {
  readonly #checksum: Checksum;
  readonly #reader = new MsgpackReader();
  readonly #versions: VersionEncoder;
  readonly #writer = new MsgpackWriter();

  constructor(checksum: Checksum) {
    this.#checksum = checksum;
    this.#versions = new VersionEncoder(checksum);
  }

  encode(message: Question | Answer): Uint8Array {
    if (!('batch' in message) || message.batch === undefined) {
      const list = toComparingForm(message);
      const format = list === undefined ? FORMAT : COMPARING_FORMAT;
      return this.#withHeader(format, this.#writer.write(list ?? message));
    }
    const { batch, ...rest } = message;
    const { block: _block, versions, ...about } = batch;
    // The versions are most of a message. At its end, they are copied only once.
    const empty = this.#writer.write({ ...rest, batch: { ...about, versions: NO_BYTES } });
    const block = this.#versions.encode(versions);
    return this.#withHeader(FORMAT, empty.subarray(0, -NO_BYTES_LENGTH), headOf(block), block);
  }

  #withHeader(format: number, ...parts: readonly Uint8Array[]): Uint8Array {
    const length = parts.reduce((sum, part) => sum + part.length, HEADER_BYTES);
    const bytes = new Uint8Array(length);
    let at = HEADER_BYTES;
    for (const part of parts) {
      bytes.set(part, at);
      at += part.length;
    }
    const header = new ByteWriter(bytes);
    header.u8(format);
    header.u64(this.#checksum(bytes.subarray(HEADER_BYTES), 0n));
    return bytes;
  }

  /** Throws ERR_FRAME, and ERR_VERSION_UNSUPPORTED for a newer format. */
  decodeQuestion(bytes: Uint8Array): Question {
    const message = this.#decode(bytes);
    const type = Reflect.get(message, 'type');
    const isComplete =
      type === 'meet' ||
      (type === 'pull' && isPull(message)) ||
      (type === 'push' && message.batch !== undefined) ||
      isWholeComparing(message);
    if (!isComplete) throw frameError('a question between sites has no type that is known here');
    return message as Question;
  }

  decodeAnswer(bytes: Uint8Array): Answer {
    const answer = this.#decode(bytes);
    if (isWholeCompared(answer)) return answer;
    throw frameError('an answer about differences from another site is damaged');
  }

  #decode(bytes: Uint8Array): Answer {
    const [format] = bytes;
    if (format !== undefined && format > COMPARING_FORMAT && format < 0x20) {
      const reads = `this release reads up to ${COMPARING_FORMAT}`;
      const message = `the other site sends format ${format}; ${reads}`;
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
    }
    let message: unknown;
    try {
      message = this.#isWhole(bytes) ? this.#reader.read(bytes.subarray(HEADER_BYTES)) : undefined;
      if (format === COMPARING_FORMAT && message !== undefined)
        message = fromComparingForm(message);
    } catch (cause) {
      throw frameError(`a message from another site is damaged: ${(cause as Error).message}`);
    }
    if (!isPlainObject(message) || !isStanding(message['standing'])) {
      throw frameError('a message from another site is damaged');
    }
    const batch = message['batch'];
    if (batch === undefined || batch === null) return message as unknown as Answer;
    return { ...(message as unknown as Answer), batch: this.#unpacked(batch) };
  }

  #isWhole(bytes: Uint8Array): boolean {
    const isKnown = bytes[0] === FORMAT || bytes[0] === COMPARING_FORMAT;
    if (!isKnown || bytes.length <= HEADER_BYTES) return false;
    const checksum = this.#checksum(bytes.subarray(HEADER_BYTES), 0n);
    return new ByteReader(bytes.subarray(1)).u64() === checksum;
  }

  /** Versions are not checked here: one that is malformed must not keep the others back. */
  #unpacked(batch: unknown): Batch {
    if (!isPlainObject(batch) || !(batch['versions'] instanceof Uint8Array)) {
      throw frameError('a batch from another site is damaged');
    }
    const { versions, ...rest } = batch as unknown as Packed;
    if (!isPlace(rest.next)) throw frameError('a batch from another site has no place');
    const unpacked: readonly Version[] = readVersions(versions, this.#checksum);
    return { ...rest, versions: unpacked, block: versions };
  }
}

/** What MessagePack writes before so many bytes. */
function headOf({ length }: Uint8Array): Uint8Array {
  if (length < 0x100) return Uint8Array.of(0xc4, length);
  if (length < 0x1_0000) return Uint8Array.of(0xc5, length >>> 8, length);
  return Uint8Array.of(0xc6, length >>> 24, length >>> 16, length >>> 8, length);
}

function isStanding(value: unknown): boolean {
  if (!isPlainObject(value)) return false;
  const { held, known, namespaces, site } = value;
  const isText = typeof site === 'string' && Array.isArray(namespaces) && isPlainObject(known);
  return isText && (held === undefined || held === null || isPlace(held));
}

/** Without a limit, the answer would hold the whole log. */
function isPull(message: object): boolean {
  const { limits, waitMs } = message as Partial<Question & { readonly type: 'pull' }>;
  const counts = [limits?.maxKeys, limits?.maxBytes];
  return Number.isFinite(waitMs) && counts.every((most) => Number.isSafeInteger(most));
}

function isPlace(value: unknown): boolean {
  if (!isPlainObject(value) || !isPlainObject(value['cursor'])) return false;
  const { mark, revision, site } = value['cursor'];
  const { namespaces } = value;
  if (!Array.isArray(namespaces)) return false;
  const areCounts = [mark, revision].every((count) => Number.isSafeInteger(count));
  return areCounts && typeof site === 'string';
}
