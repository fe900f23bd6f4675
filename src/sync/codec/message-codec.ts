// Encodes and decodes requests and responses. A message is a format byte, the XXH64 checksum of the
// rest, and MessagePack, with the versions in their own block format. The checksum matters: a
// damaged version vector would make a site skip writes that its peer never received.

import { MsgpackReader, MsgpackWriter } from '../../encoding/msgpack/index.ts';
import { CoxswainError } from '../../errors.ts';
import { ByteReader, ByteWriter, frameError } from '../../lib/bytes.ts';
import type { Checksum } from '../../lib/checksum.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { type ChargeMemory, checkVersion, type Version } from '../../versions/index.ts';
import { isUsualVersion, readVersions, VersionEncoder } from '../../versions/internal.ts';
import {
  readRequest,
  readResponse,
  type SyncRequest,
  type SyncResponse,
  toWireMessage,
} from '../protocol/index.ts';
import { fromCompareList, toCompareList } from './compare-encoding.ts';
import { MemoryBudget } from './memory-budget.ts';

const FORMAT = 1;
/**
 * The format of consistency check messages. Releases without checks refuse the format, which gives
 * a clearer error than an unknown request type would.
 */
const COMPARE_FORMAT = 2;
/** format u8 · checksum u64. */
const PREFIX_BYTES = 9;

const NO_BYTES = new Uint8Array(0);
/** The size of an empty byte array in MessagePack. */
const NO_BYTES_LENGTH = 2;

/** The maximum number of items in a message, without its versions. A header has a few hundred. */
const MAX_ITEMS = 100_000;
/** The maximum heap use per byte of a validated header: three bytes can be a string in a list. */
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
      const list = toCompareList(message);
      const format = list === undefined ? FORMAT : COMPARE_FORMAT;
      return this.#withPrefix(format, this.#writer.write(toWireMessage(list ?? message)));
    }
    const { batch, ...rest } = message;
    const { block: _block, versions, ...about } = batch;
    // The versions are most of a message. Putting them last means that they are copied only once.
    const empty = this.#writer.write(
      toWireMessage({ ...rest, batch: { ...about, versions: NO_BYTES } }),
    );
    const block = this.#versions.encode(versions);
    return this.#withPrefix(FORMAT, empty.subarray(0, -NO_BYTES_LENGTH), headOf(block), block);
  }

  #withPrefix(format: number, ...parts: readonly Uint8Array[]): Uint8Array {
    const length = parts.reduce((sum, part) => sum + part.length, PREFIX_BYTES);
    const bytes = new Uint8Array(length);
    let at = PREFIX_BYTES;
    for (const part of parts) {
      bytes.set(part, at);
      at += part.length;
    }
    const prefix = new ByteWriter(bytes);
    prefix.u8(format);
    prefix.u64(this.#checksum(bytes.subarray(PREFIX_BYTES), 0n));
    return bytes;
  }

  /**
   * Throws ERR_FRAME, ERR_VERSION_UNSUPPORTED for a newer format, or the error from `charge` if the
   * message needs too much memory.
   */
  decodeRequest(bytes: Uint8Array, charge: ChargeMemory = this.#budget.alone()): SyncRequest {
    let blockBytes = 0;
    const request = readRequest(this.#decode(bytes), (block) => {
      blockBytes = block.length;
      return readVersions(block, this.#checksum, charge);
    });
    charge((bytes.length - blockBytes) * MEMORY_PER_BYTE);
    return request;
  }

  decodeResponse(bytes: Uint8Array): SyncResponse {
    const charge = this.#budget.alone();
    const readBlock = (block: Uint8Array) => readVersions(block, this.#checksum, charge);
    const response = readResponse(this.#decode(bytes), readBlock);
    // These versions are only compared, never applied, so nothing would validate them later.
    if (response.found !== undefined) checkFound(readBlock(response.found));
    return response;
  }

  #decode(bytes: Uint8Array): unknown {
    const [format] = bytes;
    if (format !== undefined && format > COMPARE_FORMAT && format < 0x20) {
      const reads = `this release reads up to ${COMPARE_FORMAT}`;
      const message = `the other site sends format ${format}; ${reads}`;
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
    }
    if (!this.#isWhole(bytes)) throw frameError('a message from another site is damaged');
    try {
      const message = this.#reader.read(bytes.subarray(PREFIX_BYTES));
      return format === COMPARE_FORMAT ? fromCompareList(message) : message;
    } catch (cause) {
      throw frameError(`a message from another site is damaged: ${messageOf(cause)}`);
    }
  }

  #isWhole(bytes: Uint8Array): boolean {
    const isKnown = bytes[0] === FORMAT || bytes[0] === COMPARE_FORMAT;
    if (!isKnown || bytes.length <= PREFIX_BYTES) return false;
    const checksum = this.#checksum(bytes.subarray(PREFIX_BYTES), 0n);
    return new ByteReader(bytes.subarray(1)).u64() === checksum;
  }
}

/** The MessagePack prefix for a byte array of this length. */
function headOf({ length }: Uint8Array): Uint8Array {
  if (length < 0x100) return Uint8Array.of(0xc4, length);
  if (length < 0x1_0000) return Uint8Array.of(0xc5, length >>> 8, length);
  return Uint8Array.of(0xc6, length >>> 24, length >>> 16, length >>> 8, length);
}

function checkFound(versions: readonly Version[]): void {
  try {
    for (const version of versions) if (!isUsualVersion(version)) checkVersion(version);
  } catch (cause) {
    throw frameError(`a response to a consistency check is damaged: ${messageOf(cause)}`);
  }
}
