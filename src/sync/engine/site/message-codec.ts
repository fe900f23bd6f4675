// Questions and answers as bytes: a format number, the XXH64 checksum of the rest, and MessagePack,
// with versions in their own form. A damaged vector would make a site believe that the other one
// knows writes which it never got.
import { CoxswainError } from '../../../errors.ts';
import { ByteReader, ByteWriter, frameError } from '../../../lib/bytes.ts';
import type { Checksum } from '../../../lib/checksum.ts';
import { MsgpackReader, MsgpackWriter } from '../../../msgpack/index.ts';
import {
  type ChargeMemory,
  checkVersion,
  isUsualVersion,
  readVersions,
  type Version,
  VersionEncoder,
} from '../../../versions/index.ts';
import {
  readRequest,
  readResponse,
  type SyncRequest,
  type SyncResponse,
} from '../../stream/index.ts';
import { fromComparingForm, toComparingForm } from './comparing-form.ts';
import { MemoryBudget } from './memory-budget.ts';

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

/** The most items in a message, without its versions. A header has some hundred. */
const MAX_ITEMS = 100_000;
/** The most memory for a byte of a checked header: three bytes can be a string in a list. */
const MEMORY_PER_BYTE = 12;

export class MessageCodec {
  readonly #checksum: Checksum;
  readonly #reader = new MsgpackReader(MAX_ITEMS);
  readonly #budget = new MemoryBudget();
  readonly #versions: VersionEncoder;
  readonly #writer = new MsgpackWriter();

  constructor(checksum: Checksum) {
    this.#checksum = checksum;
    this.#versions = new VersionEncoder(checksum);
  }

  encode(message: SyncRequest | SyncResponse): Uint8Array {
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

  /**
   * Throws ERR_FRAME, ERR_VERSION_UNSUPPORTED for a newer format, and what `charge` throws for the
   * memory that the message takes.
   */
  decodeQuestion(bytes: Uint8Array, charge: ChargeMemory = this.#budget.alone()): SyncRequest {
    let blockBytes = 0;
    const question = readRequest(this.#decode(bytes), (block) => {
      blockBytes = block.length;
      return readVersions(block, this.#checksum, charge);
    });
    charge((bytes.length - blockBytes) * MEMORY_PER_BYTE);
    return question;
  }

  decodeAnswer(bytes: Uint8Array): SyncResponse {
    const charge = this.#budget.alone();
    const readBlock = (block: Uint8Array) => readVersions(block, this.#checksum, charge);
    const answer = readResponse(this.#decode(bytes), readBlock);
    // These versions are compared, not taken, so nothing would check them later.
    if (answer.found !== undefined) checkFound(readBlock(answer.found));
    return answer;
  }

  #decode(bytes: Uint8Array): unknown {
    const [format] = bytes;
    if (format !== undefined && format > COMPARING_FORMAT && format < 0x20) {
      const reads = `this release reads up to ${COMPARING_FORMAT}`;
      const message = `the other site sends format ${format}; ${reads}`;
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
    }
    if (!this.#isWhole(bytes)) throw frameError('a message from another site is damaged');
    try {
      const message = this.#reader.read(bytes.subarray(HEADER_BYTES));
      return format === COMPARING_FORMAT ? fromComparingForm(message) : message;
    } catch (cause) {
      throw frameError(`a message from another site is damaged: ${(cause as Error).message}`);
    }
  }

  #isWhole(bytes: Uint8Array): boolean {
    const isKnown = bytes[0] === FORMAT || bytes[0] === COMPARING_FORMAT;
    if (!isKnown || bytes.length <= HEADER_BYTES) return false;
    const checksum = this.#checksum(bytes.subarray(HEADER_BYTES), 0n);
    return new ByteReader(bytes.subarray(1)).u64() === checksum;
  }
}

/** What MessagePack writes before so many bytes. */
function headOf({ length }: Uint8Array): Uint8Array {
  if (length < 0x100) return Uint8Array.of(0xc4, length);
  if (length < 0x1_0000) return Uint8Array.of(0xc5, length >>> 8, length);
  return Uint8Array.of(0xc6, length >>> 24, length >>> 16, length >>> 8, length);
}

function checkFound(versions: readonly Version[]): void {
  try {
    for (const version of versions) if (!isUsualVersion(version)) checkVersion(version);
  } catch (cause) {
    throw frameError(`an answer about differences is damaged: ${(cause as Error).message}`);
  }
}
