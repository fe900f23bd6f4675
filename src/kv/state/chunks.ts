// Reassembles transactions that arrive in chunks, because they exceed the size limit of a log
// entry. A replicated batch is longer than the peer's original writes: it adds stamps, merged
// values and conflict records. The entry with the last chunk applies the whole transaction.
//
// Results must be equal on every member, whatever its release, so these messages must not change.

import { MsgpackReader } from '../../encoding/msgpack/index.ts';
import { joinBytes } from '../../lib/bytes.ts';
import { SYNC_NAMESPACE } from '../commands/check-command.ts';
import type { KvCommand, KvRefusal } from '../commands/commands.ts';

const MAX_UPLOADS = 256;
/** The limit for the declared lengths of all incomplete transactions together. */
const MAX_BYTES = 128 * 1024 * 1024;
/** After this much log time without a chunk, the proposer is assumed to have crashed. */
const IDLE_MS = 60_000;

type ChunkCommand = KvCommand & { readonly type: 'chunk' };

/** A transaction of which some chunks have arrived. */
export interface Upload {
  readonly id: string;
  readonly length: number;
  /** The number of bytes in `parts`. */
  readonly received: number;
  /** The log time of the last chunk. */
  readonly timeMs: number;
  readonly parts: readonly Uint8Array[];
}

/** The transaction is undefined before its last chunk. It has not been checked. */
type Added = { readonly transaction: KvCommand | undefined } | KvRefusal;

export class ChunkedTransactions {
  readonly #uploads = new Map<string, Upload & { readonly parts: Uint8Array[] }>();

  get size(): number {
    return this.#uploads.size;
  }

  /** The bytes that have arrived. */
  get bytes(): number {
    let bytes = 0;
    for (const { received } of this.#uploads.values()) bytes += received;
    return bytes;
  }

  add(chunk: ChunkCommand, timeMs: number): Added {
    const { bytes, id, length, offset } = chunk;
    const before = this.#uploads.get(id);
    this.#uploads.delete(id);
    if (offset > 0 && (before?.received !== offset || before.length !== length)) {
      return { reason: 'missing', namespace: SYNC_NAMESPACE, key: `chunks ${id}`, revision: 0 };
    }
    const parts = offset > 0 && before !== undefined ? before.parts : [];
    parts.push(bytes);
    const received = offset + bytes.length;
    if (received === length) return transactionIn(joinBytes(parts));
    if (!this.#hasRoom(length)) return { reason: 'full', what: 'transactions in chunks' };
    this.#uploads.set(id, { id, length, received, timeMs, parts });
    return { transaction: undefined };
  }

  /** Drops the transactions whose next chunk is overdue. */
  expire(nowMs: number): void {
    for (const { id, timeMs } of this.#uploads.values()) {
      if (nowMs - timeMs > IDLE_MS) this.#uploads.delete(id);
    }
  }

  /** Later chunks do not change the result. */
  all(): readonly Upload[] {
    return Array.from(this.#uploads.values(), (each) => ({ ...each, parts: [...each.parts] }));
  }

  restore(upload: Upload): void {
    this.#uploads.set(upload.id, { ...upload, parts: [...upload.parts] });
  }

  #hasRoom(length: number): boolean {
    let bytes = length;
    for (const upload of this.#uploads.values()) bytes += upload.length;
    return bytes <= MAX_BYTES && this.size < MAX_UPLOADS;
  }
}

function transactionIn(bytes: Uint8Array): Added {
  try {
    const command = new MsgpackReader().read(bytes) as KvCommand | undefined;
    if (command?.type === 'write' || command?.type === 'compose') return { transaction: command };
  } catch {
    // The text of the reader's error may differ between releases.
  }
  return { reason: 'invalid', message: 'chunks hold a transaction in MessagePack' };
}
