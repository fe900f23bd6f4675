// The wire format of TransportCarrier. A message is split into fragments, because a transport
// limits the size of a frame, and urgent frames must not queue for long behind large ones.
//
// fragment: kind u8 · number u53 · ms u32 · length u32 · at u32 · bytes
// control:  kind u8 · number u53
import { tooLarge } from '../http/common/index.ts';
import { ByteReader, ByteWriter, frameError, joinBytes } from '../lib/bytes.ts';

export type MessageKind = 'request' | 'response' | 'error';

export interface FrameMessage {
  readonly kind: MessageKind;
  /** The request's number, which its response repeats. */
  readonly number: number;
  /**
   * In a request: the client's timeout. In an error: how long to wait before the next request, or 0
   * if that is unknown.
   */
  readonly ms: number;
  readonly bytes: Uint8Array;
}

export interface MessageFragment extends FrameMessage {
  /** The length of the whole message; `at` is the offset of `bytes` in it. */
  readonly length: number;
  readonly at: number;
}

/**
 * - `cancel`: the client no longer waits for the response.
 * - `probe`: the client is still waiting.
 * - `lost`: the reply to a probe, if the server does not know the request or lacks a fragment.
 */
export interface ControlFrame {
  readonly kind: 'cancel' | 'probe' | 'lost';
  readonly number: number;
}

/** The index is the code on the wire. */
const KINDS = ['request', 'response', 'error', 'cancel', 'probe', 'lost'] as const;
/** Each fragment costs memory, however short it is. The longest message has about 1,000. */
const MAX_FRAGMENTS = 65_536;
/** A shorter fragment is copied, so that it does not retain the whole receive buffer. */
const SHORT_BYTES = 4096;
const HEADER_BYTES = 1 + 8 + 3 * 4;

/** Splits a message into frames of at most `maxFrameBytes`. */
export function* framesOf(message: FrameMessage, maxFrameBytes: number): Generator<Uint8Array[]> {
  const { bytes, kind, ms, number } = message;
  const step = maxFrameBytes - HEADER_BYTES;
  // An empty message has one fragment.
  for (let at = 0; at === 0 || at < bytes.length; at += step) {
    const writer = new ByteWriter(new Uint8Array(HEADER_BYTES));
    writer.u8(KINDS.indexOf(kind));
    writer.u53(number);
    for (const field of [ms, bytes.length, at]) writer.u32(field);
    yield [writer.block(), bytes.subarray(at, at + step)];
  }
}

export function encodeControl({ kind, number }: ControlFrame): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(1 + 8));
  writer.u8(KINDS.indexOf(kind));
  writer.u53(number);
  return writer.block();
}

/** Throws ERR_FRAME. */
export function decodeFrame(frame: Uint8Array): MessageFragment | ControlFrame {
  const reader = new ByteReader(frame);
  const code = reader.u8();
  const kind = KINDS[code];
  if (kind === undefined) throw frameError(`a frame has the unknown kind ${code}`);
  const number = reader.u53();
  if (kind === 'cancel' || kind === 'probe' || kind === 'lost') {
    reader.end();
    return { kind, number };
  }
  const ms = reader.u32();
  const length = reader.u32();
  const at = reader.u32();
  return { kind, number, ms, length, at, bytes: reader.bytes(reader.remaining) };
}

/** Reassembles one message from fragments, which may arrive in any order and more than once. */
export class Reassembler {
  readonly #what: string;
  readonly #maxBytes: number;
  readonly #fragments = new Map<number, Uint8Array>();
  #bytes = 0;

  /** `what` names the message in errors. */
  constructor(what: string, maxBytes: number) {
    this.#what = what;
    this.#maxBytes = maxBytes;
  }

  /**
   * Returns the message once it is complete. Throws ERR_COMMAND_TOO_LARGE if its actual or declared
   * length exceeds the limit, and ERR_FRAME if the fragments do not fit together.
   */
  add({ at, bytes, length }: MessageFragment): Uint8Array | undefined {
    if (length > this.#maxBytes) throw tooLarge(this.#what, this.#maxBytes);
    if (this.#fragments.has(at)) return undefined;
    if (at + bytes.length > length || this.#fragments.size === MAX_FRAGMENTS)
      throw this.#mismatch();
    const isKept = bytes.length < length && bytes.length < SHORT_BYTES;
    this.#fragments.set(at, isKept ? new Uint8Array(bytes) : bytes);
    this.#bytes += bytes.length;
    if (this.#bytes < length) return undefined;
    const fragments = [...this.#fragments].sort(([a], [b]) => a - b);
    let end = 0;
    for (const [start, fragment] of fragments)
      end = start === end ? end + fragment.length : Number.NaN;
    if (end !== length) throw this.#mismatch();
    return fragments.length === 1 ? bytes : joinBytes(fragments.map(([, fragment]) => fragment));
  }

  #mismatch(): Error {
    return frameError(`the fragments of the ${this.#what} do not fit together`);
  }
}
