// Splits the received bytes into messages. Unless the other side is known, it allocates at most
// twice what has arrived, not what a message claims as its length.
import { frameError } from '../../lib/bytes.ts';
import { HEADER_BYTES, lengthIn } from './message-header.ts';

/** Returns false to stop reading. */
export type TakeMessage = (kind: number, body: Uint8Array) => boolean;

const NOTHING = new Uint8Array(0);

export class MessageReader {
  /** The longest body to accept. */
  maxBytes: number;
  /** The sender is trusted, so a message gets its whole room at once. That saves copies. */
  isKnown = false;
  /** The beginning of an incomplete message. */
  #held: Uint8Array = NOTHING;
  #heldBytes = 0;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  /** True while a message is incomplete. */
  get isAmidst(): boolean {
    return this.#heldBytes > 0;
  }

  /**
   * Passes every complete message to `take`, either as a view of `bytes` or as a copy. Throws
   * ERR_FRAME on an empty or a too long message, as soon as its length has arrived. The caller must
   * not change `bytes` afterwards.
   */
  push(bytes: Uint8Array, take: TakeMessage): void {
    for (let rest = bytes; rest.length > 0;) {
      const total = this.#heldBytes === 0 ? this.#totalOf(rest) : Number.POSITIVE_INFINITY;
      if (total > rest.length) {
        rest = this.#hold(rest, take);
      } else {
        if (!take(kindOf(rest), rest.subarray(HEADER_BYTES, total))) return;
        if (total === rest.length) return;
        rest = rest.subarray(total);
      }
    }
  }

  /** Adds `bytes` to the incomplete message, and returns what is left of them. */
  #hold(bytes: Uint8Array, take: TakeMessage): Uint8Array {
    // V8 begins a full collection after every few megabytes of new buffers, so copies are costly.
    if (this.#heldBytes === 0 && 2 * bytes.length >= bytes.buffer.byteLength) {
      this.#held = bytes;
      this.#heldBytes = bytes.length;
      return NOTHING;
    }
    const rest = this.#keep(bytes, HEADER_BYTES);
    if (this.#heldBytes < HEADER_BYTES) return rest;
    const total = this.#totalOf(this.#held);
    const after = this.#keep(rest, total);
    if (this.#heldBytes < total) return after;
    const message = this.#held;
    this.#held = NOTHING;
    this.#heldBytes = 0;
    return take(kindOf(message), message.subarray(HEADER_BYTES, total)) ? after : NOTHING;
  }

  /** Keeps bytes until it holds `total`, and returns the rest. */
  #keep(bytes: Uint8Array, total: number): Uint8Array {
    const part = bytes.subarray(0, Math.max(0, total - this.#heldBytes));
    const needed = this.#heldBytes + part.length;
    if (needed > this.#held.length) {
      const most = this.isKnown ? total : Math.min(total, 2 * needed);
      const room = Math.max(needed, HEADER_BYTES, most);
      const bigger = new Uint8Array(room);
      bigger.set(this.#held.subarray(0, this.#heldBytes));
      this.#held = bigger;
    }
    this.#held.set(part, this.#heldBytes);
    this.#heldBytes = needed;
    return bytes.subarray(part.length);
  }

  /**
   * The length of the message at the start of `bytes`, header included. If the header is
   * incomplete, the length of the header.
   */
  #totalOf(bytes: Uint8Array): number {
    if (bytes.length < HEADER_BYTES) return HEADER_BYTES;
    const length = lengthIn(bytes);
    if (length === 0) throw frameError('received an empty message');
    if (length - 1 > this.maxBytes) {
      throw frameError(`received a message of ${length - 1} bytes; at most ${this.maxBytes} fit`);
    }
    return HEADER_BYTES - 1 + length;
  }
}

function kindOf(message: Uint8Array): number {
  return message[HEADER_BYTES - 1] ?? 0;
}
