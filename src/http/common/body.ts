// Reads a whole body, up to a size limit. Reading stops as soon as the body is rejected.
import type { Readable } from 'node:stream';
import { CoxswainError } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';

export interface BodyLimits {
  readonly maxBytes: number;
  /** Called with the length of each chunk. It throws to reject the body. */
  readonly onChunk?: (bytes: number) => void;
  /** Aborts the read with its reason. */
  readonly signal?: AbortSignal;
}

/** Copies chunks into one buffer. In a list, a 1-byte chunk would cost about 100 bytes. */
class BodyBuffer {
  readonly #limits: BodyLimits;
  #bytes: Uint8Array = new Uint8Array(0);
  #length = 0;

  /** Throws ERR_COMMAND_TOO_LARGE if the declared length exceeds the limit. */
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
 * then paused, and the caller must close it.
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
      stream.off('data', onData).pause();
      reject(error);
    };
    const onData = (chunk: Uint8Array) => {
      try {
        body?.add(chunk);
      } catch (error) {
        refuse(error);
      }
    };
    stream.on('data', onData);
    const unsubscribe = whenAborted(limits.signal, () => refuse(limits.signal?.reason));
    stream.once('end', () => {
      unsubscribe();
      if (body !== undefined) resolve(body.bytes);
    });
    stream.once('close', () => {
      unsubscribe();
      if (stream.readableEnded) return;
      reject(new CoxswainError('ERR_TRANSPORT', 'the connection was closed', { retryable: true }));
    });
  });
}

/** Like `readStream`, for the body of a `Request` or `Response`. Cancels a rejected body. */
export async function readWebStream(
  stream: ReadableStream<Uint8Array> | null,
  limits: BodyLimits,
  contentLength?: string | undefined,
): Promise<Uint8Array> {
  const body = new BodyBuffer(limits, contentLength);
  if (stream === null) return body.bytes;
  const reader = stream.getReader();
  const cancel = () => void reader.cancel().catch(() => undefined);
  const unsubscribe = whenAborted(limits.signal, cancel);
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
    unsubscribe();
  }
}

export function tooLarge(what: string, maxBytes: number): CoxswainError {
  const text = `the ${what} is longer than ${maxBytes} bytes, which is the limit`;
  return new CoxswainError('ERR_COMMAND_TOO_LARGE', text);
}
