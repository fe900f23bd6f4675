// Packs bodies with Brotli, in the threads of Node.js. Quality 1 makes versions three to four times
// smaller; higher ones cost more time than the network does.
import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, constants, gunzip } from 'node:zlib';
import { CoxswainError } from '../errors.ts';
import { frameError } from '../lib/bytes.ts';
import { HttpError } from './http-error.ts';
import type { Body } from './messages.ts';

/** The longest question or answer, packed and unpacked. */
export const MAX_MESSAGE_BYTES: number = 8 * 1024 * 1024;

/** Shorter bodies fit into one packet, packed or not. */
const MIN_PACKED = 1024;
const CHUNK_BYTES = 64 * 1024;

const compress = promisify(brotliCompress);
const decompress = promisify(brotliDecompress);
const unzip = promisify(gunzip);

/** Packs the body if that makes it smaller. */
export async function pack(bytes: Uint8Array): Promise<Body> {
  const plain = { bytes, encoding: undefined };
  if (bytes.length <= MIN_PACKED) return plain;
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 1,
    [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length,
  };
  const packed = await compress(bytes, { params, chunkSize: CHUNK_BYTES });
  return packed.length < bytes.length ? { bytes: packed, encoding: 'br' } : plain;
}

/**
 * Rejects with ERR_COMMAND_TOO_LARGE, without having unpacked the rest, when the body becomes
 * longer than `maxBytes`.
 */
export async function unpack({ bytes, encoding }: Body, maxBytes: number): Promise<Uint8Array> {
  if (encoding === undefined || encoding === 'identity') {
    // A body parser of the host may have another limit.
    if (bytes.length > maxBytes) throw tooLarge('body', maxBytes);
    return bytes;
  }
  if (encoding !== 'br') {
    const text = `the content-encoding is ${JSON.stringify(encoding)}; accepted: br, identity`;
    throw new HttpError(415, 'ERR_FRAME', text, { headers: { 'accept-encoding': 'br' } });
  }
  return expand(decompress, bytes, maxBytes);
}

/** Like `unpack`. Some proxies compress answers with gzip, whatever the caller accepts. */
export function unpackAnswer(body: Body, maxBytes: number): Promise<Uint8Array> {
  return body.encoding === 'gzip' ? expand(unzip, body.bytes, maxBytes) : unpack(body, maxBytes);
}

async function expand(
  method: typeof decompress | typeof unzip,
  bytes: Uint8Array,
  maxBytes: number,
): Promise<Uint8Array> {
  try {
    return await method(bytes, { maxOutputLength: maxBytes, chunkSize: CHUNK_BYTES });
  } catch (cause) {
    const isLong = cause instanceof RangeError;
    throw isLong ? tooLarge('unpacked body', maxBytes) : frameError('the body is damaged', cause);
  }
}

/** Does this `accept-encoding` include Brotli? */
export function acceptsBrotli(acceptEncoding: string | undefined): boolean {
  return /(?:^|,)\s*br\s*(?:$|,|;\s*q=(?!0(?:\.0*)?\s*(?:$|,)))/i.test(acceptEncoding ?? '');
}

export function tooLarge(what: string, maxBytes: number): CoxswainError {
  const text = `the ${what} is longer than ${maxBytes} bytes, which is the limit`;
  return new CoxswainError('ERR_COMMAND_TOO_LARGE', text);
}
