// Reads a whole body, up to a limit. It stops reading as soon as the body is refused.
import type { Readable } from 'node:stream';
import { CoxswainError } from '../errors.ts';
import { whenAborted } from '../host/index.ts';
import { tooLarge } from './compression.ts';
import type { BodyLimits } from './messages.ts';

/** Joins chunks as they arrive. A list of them would take a hundred bytes for a chunk of one. */
class BodyBuffer {
  readonly #limits: BodyLimits;
  #bytes: Uint8Array = new Uint8Array(0);
  #length = 0;

  /** Throws ERR_COMMAND_TOO_LARGE if the announced length is over the limit. */
  constructor(limits: BodyLimits, contentLength: string | undefined) {
    if (Number(contentLength) > limits.maxBytes) throw tooLarge('body', limits.maxBytes);
    this.#limits = limits;
  }

  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  add(chunk: Uint8Array): void {
    const { maxBytes, onChunk } = this.#limits;
    const length = this.#length + chunk.length;
    if (length > maxBytes) throw tooLarge('body', maxBytes);
    onChunk?.(chunk.length);
    if (length > this.#bytes.length) {
      const larger = new Uint8Array(Math.min(maxBytes, Math.max(length, 2 * this.#length)));
      larger.set(this.bytes);
      this.#bytes = larger;
    }
    this.#bytes.set(chunk, this.#length);
    this.#length = length;
  }
}

/**
 * Rejects with ERR_COMMAND_TOO_LARGE as soon as the body is known to be too long. The stream is
 * paused then, and its owner has to end it.
 */
export function readStream(
  stream: Readable,
  limits: BodyLimits,
  contentLength: string | undefined,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    stream.on('error', reject);
    let body: BodyBuffer | undefined = new BodyBuffer(limits, contentLength);
    const refuse = (error: unknown) => {
      body = undefined;
      stream.off('data', take).pause();
      reject(error);
    };
    const take = (chunk: Uint8Array) => {
      try {
        body?.add(chunk);
      } catch (error) {
        refuse(error);
      }
    };
    stream.on('data', take);
    const leave = whenAborted(limits.signal, () => refuse(limits.signal?.reason));
    stream.once('end', () => {
      leave();
      if (body !== undefined) resolve(body.bytes);
    });
    stream.once('close', () => {
      leave();
      if (stream.readableEnded) return;
      reject(new CoxswainError('ERR_TRANSPORT', 'the connection was closed', { retryable: true }));
    });
  });
}

/** The same for the body of a `Request` or `Response`, which is cancelled when it is refused. */
export async function readWebStream(
  stream: ReadableStream<Uint8Array> | null,
  limits: BodyLimits,
  contentLength?: string | undefined,
): Promise<Uint8Array> {
  const body = new BodyBuffer(limits, contentLength);
  if (stream === null) return body.bytes;
  const reader = stream.getReader();
  const cancel = () => void reader.cancel().catch(() => undefined);
  const leave = whenAborted(limits.signal, cancel);
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      body.add(next.value);
    }
    limits.signal?.throwIfAborted();
    return body.bytes;
  } catch (error) {
    cancel();
    throw error;
  } finally {
    leave();
  }
}
