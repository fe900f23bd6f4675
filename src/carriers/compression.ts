// Compresses bodies with Brotli, long ones in the Node.js thread pool. Quality 1 makes a batch of
// versions three to four times smaller; higher qualities cost more time than they save.

import { promisify } from 'node:util';
import {
  brotliCompress,
  brotliCompressSync,
  brotliDecompress,
  brotliDecompressSync,
  constants,
  gunzip,
} from 'node:zlib';
import { HttpError, tooLarge } from '../http/common/index.ts';
import { frameError } from '../lib/bytes.ts';
import type { EncodedBody } from './messages.ts';

/** The maximum size of a request or response, both compressed and decompressed. */
export const MAX_MESSAGE_BYTES: number = 8 * 1024 * 1024;

/** A shorter body fits into one packet without compression. */
const MIN_COMPRESSED_BYTES = 1024;
const CHUNK_BYTES = 64 * 1024;
/** For a body of this size, the way through the thread pool takes longer than the work. */
const SHORT_BYTES = 8 * 1024;

const compressBrotli = promisify(brotliCompress);
const decompressBrotli = promisify(brotliDecompress);
const unzip = promisify(gunzip);

/** Compresses the body if that makes it smaller. */
export async function compress(bytes: Uint8Array): Promise<EncodedBody> {
  const plain = { bytes, encoding: undefined };
  if (bytes.length <= MIN_COMPRESSED_BYTES) return plain;
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 1,
    [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length,
  };
  const compressed =
    bytes.length <= SHORT_BYTES
      ? brotliCompressSync(bytes, { params })
      : await compressBrotli(bytes, { params, chunkSize: CHUNK_BYTES });
  return compressed.length < bytes.length ? { bytes: compressed, encoding: 'br' } : plain;
}

/** Stops and rejects with ERR_COMMAND_TOO_LARGE as soon as the output exceeds `maxBytes`. */
export async function decompress(
  { bytes, encoding }: EncodedBody,
  maxBytes: number,
): Promise<Uint8Array> {
  if (encoding === undefined || encoding === 'identity') {
    // The host's body parser may have a different limit.
    if (bytes.length > maxBytes) throw tooLarge('body', maxBytes);
    return bytes;
  }
  if (encoding !== 'br') {
    const text = `the content-encoding is ${JSON.stringify(encoding)}; accepted: br, identity`;
    throw new HttpError(415, 'ERR_FRAME', text, { 'accept-encoding': 'br' });
  }
  return decompressShort(bytes, maxBytes) ?? decompressWith(decompressBrotli, bytes, maxBytes);
}

/** Undefined if the body is long after all, or damaged. The usual way then names the cause. */
function decompressShort(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined {
  if (bytes.length > SHORT_BYTES / 4) return undefined;
  try {
    return brotliDecompressSync(bytes, { maxOutputLength: Math.min(maxBytes, SHORT_BYTES) });
  } catch {
    return undefined;
  }
}

/** Also accepts gzip, which some proxies apply to responses regardless of `accept-encoding`. */
export function decompressResponse(body: EncodedBody, maxBytes: number): Promise<Uint8Array> {
  return body.encoding === 'gzip'
    ? decompressWith(unzip, body.bytes, maxBytes)
    : decompress(body, maxBytes);
}

async function decompressWith(
  method: typeof decompressBrotli | typeof unzip,
  bytes: Uint8Array,
  maxBytes: number,
): Promise<Uint8Array> {
  try {
    return await method(bytes, { maxOutputLength: maxBytes, chunkSize: CHUNK_BYTES });
  } catch (cause) {
    const isLong = cause instanceof RangeError;
    throw isLong
      ? tooLarge('decompressed body', maxBytes)
      : frameError('the body is damaged', cause);
  }
}

/** Does this `accept-encoding` include Brotli? */
export function acceptsBrotli(acceptEncoding: string | undefined): boolean {
  return /(?:^|,)\s*br\s*(?:$|,|;\s*q=(?!0(?:\.0*)?\s*(?:$|,)))/i.test(acceptEncoding ?? '');
}
