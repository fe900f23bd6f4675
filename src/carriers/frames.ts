// The frames of TransportCarrier. A message travels in parts, because a transport limits the length
// of a frame, and urgent frames must not wait for long behind others.
//
// part:   kind u8 · number u53 · ms u32 · length u32 · at u32 · bytes
// signal: kind u8 · number u53
import { ByteReader, ByteWriter, frameError, joinBytes } from '../lib/bytes.ts';
import { tooLarge } from './compression.ts';

export type MessageKind = 'question' | 'answer' | 'error';

export interface Message {
  readonly kind: MessageKind;
  /** The number of the question, which its answer repeats. */
  readonly number: number;
  /**
   * With a question: how long its sender waits for the answer. With an error: how long to wait
   * before the next question; 0 if that is not known.
   */
  readonly ms: number;
  readonly bytes: Uint8Array;
}

export interface Part extends Message {
  /** The length of the whole message, and where in it `bytes` begin. */
  readonly length: number;
  readonly at: number;
}

/**
 * - `leave`: the sender of a question does not wait for the answer any more.
 * - `probe`: it still waits. A member that does not know the question, or lacks a part of it, says
 *   `lost`.
 */
export interface Signal {
  readonly kind: 'leave' | 'probe' | 'lost';
  readonly number: number;
}

const KINDS = ['question', 'answer', 'error', 'leave', 'probe', 'lost'] as const;
/** Each part costs memory, however short it is. The longest message has about a thousand. */
const MAX_PARTS = 65_536;
/** A shorter part is copied, or it would keep all the bytes that arrived with it. */
const SHORT_BYTES = 4096;
const HEAD_BYTES = 1 + 8 + 3 * 4;

/** Returns the parts of a message as frames of at most `maxFrameBytes`. */
export function* framesOf(message: Message, maxFrameBytes: number): Generator<Uint8Array[]> {
  const { bytes, kind, ms, number } = message;
  const step = maxFrameBytes - HEAD_BYTES;
  // An empty message has one part.
  for (let at = 0; at === 0 || at < bytes.length; at += step) {
    const writer = new ByteWriter(new Uint8Array(HEAD_BYTES));
    writer.u8(KINDS.indexOf(kind));
    writer.u53(number);
    for (const field of [ms, bytes.length, at]) writer.u32(field);
    yield [writer.block(), bytes.subarray(at, at + step)];
  }
}

export function encodeSignal({ kind, number }: Signal): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(1 + 8));
  writer.u8(KINDS.indexOf(kind));
  writer.u53(number);
  return writer.block();
}

/** Throws ERR_FRAME. */
export function decodeFrame(frame: Uint8Array): Part | Signal {
  const reader = new ByteReader(frame);
  const code = reader.u8();
  const kind = KINDS[code];
  if (kind === undefined) throw frameError(`a frame has the unknown kind ${code}`);
  const number = reader.u53();
  if (kind === 'leave' || kind === 'probe' || kind === 'lost') {
    reader.end();
    return { kind, number };
  }
  const [ms, length, at] = [reader.u32(), reader.u32(), reader.u32()];
  return { kind, number, ms, length, at, bytes: reader.bytes(reader.remaining) };
}

/** Joins the parts of one message, which may arrive in any order, and more than once. */
export class PartCollector {
  readonly #what: string;
  readonly #maxBytes: number;
  readonly #parts = new Map<number, Uint8Array>();
  #bytes = 0;

  /** `what` names the message in errors. */
  constructor(what: string, maxBytes: number) {
    this.#what = what;
    this.#maxBytes = maxBytes;
  }

  /**
   * Returns the message when its last part has arrived. Throws ERR_COMMAND_TOO_LARGE when it is, or
   * says that it is, longer than the limit, and ERR_FRAME when the parts do not fit together.
   */
  add({ at, bytes, length }: Part): Uint8Array | undefined {
    if (length > this.#maxBytes) throw tooLarge(this.#what, this.#maxBytes);
    if (this.#parts.has(at)) return undefined;
    if (at + bytes.length > length || this.#parts.size === MAX_PARTS) throw this.#misfit();
    const isKept = bytes.length < length && bytes.length < SHORT_BYTES;
    this.#parts.set(at, isKept ? new Uint8Array(bytes) : bytes);
    this.#bytes += bytes.length;
    if (this.#bytes < length) return undefined;
    const parts = [...this.#parts].sort(([a], [b]) => a - b);
    let end = 0;
    for (const [start, part] of parts) end = start === end ? end + part.length : Number.NaN;
    if (end !== length) throw this.#misfit();
    return parts.length === 1 ? bytes : joinBytes(parts.map(([, part]) => part));
  }

  #misfit(): Error {
    return frameError(`the parts of the ${this.#what} do not fit together`);
  }
}
