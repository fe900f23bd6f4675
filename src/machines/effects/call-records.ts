// The results of the calls with an idempotency key, which are a part of a machine's replicated
// state.
//
// Each change set deletes some expired records, so every member has the same ones. The digest and
// the size are running sums. Neither the digest nor a later entry depends on a result, so a purge
// may drop the results in place, even from a view that is being encoded.
//
// A block of a snapshot is a list in MessagePack: the key, checksum, expiry, kind of reply and
// value of each of its records. A purged record has neither a kind nor a value.
import { MsgpackReader, MsgpackWriter } from '../../encoding/msgpack/index.ts';
import { frameError } from '../../lib/bytes.ts';
import { groupBySize } from '../../lib/group-by-size.ts';
import {
  type IdempotencyKey,
  KEY_REUSED,
  kindOfReply,
  type MachineReply,
  RESULT_PURGED,
  unwrap,
  valueOfReply,
} from '../envelopes/envelopes.ts';
import { DueHeap, type HeapItem } from '../values/due-heap.ts';
import { bytesOf, foldValue } from '../values/fold-value.ts';

interface CallRecord {
  readonly key: string;
  readonly checksum: number;
  /** Its expiry, in log time. */
  readonly dueMs: number;
  kind: MachineReply[0] | undefined;
  value: unknown;
}

/** Its `id` is the hash of its key. */
type RecordNode = CallRecord & HeapItem;

/** What a change set does to the records. */
export interface RecordWriter {
  add(key: IdempotencyKey, dueMs: number, reply: MachineReply): void;
  expire(timeMs: number): void;
}

const FIELDS = 5;
/** A `Map` holds at most 2^24 entries, and blocks the process whenever a large one grows. */
const SHARDS = 64;
/** More than one change set can add. Changing it would change how entries replay. */
const EXPIRED_PER_ENTRY = 4096;
/** An idle machine lets this much time pass after an expiry, so that records share an entry. */
const IDLE_MS = 10_000;
/** A block ends once its records take this much memory. */
const BLOCK_BYTES = 512 * 1024;
/** What V8 needs for a node, with its places in the heap and in a map. */
const NODE_BYTES = 150;

export class CallRecords implements RecordWriter {
  /** By `id`. A large map of texts is several times as slow, because each probe reads a text. */
  readonly #shards: Map<number, RecordNode>[] = [];
  /** The records whose `id` was taken by another key. */
  readonly #colliding = new Map<string, RecordNode>();
  readonly #heap = new DueHeap<RecordNode>(expiresBefore);
  #hash = 0;
  #heapBytes = 0;

  get size(): number {
    return this.#heap.size;
  }

  get digest(): string {
    return `${this.size}-${(this.#hash >>> 0).toString(16)}`;
  }

  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** The log time at which an entry is needed to delete records. */
  get deadlineMs(): number {
    return (this.#heap.first?.dueMs ?? Number.POSITIVE_INFINITY) + IDLE_MS;
  }

  find(key: string): CallRecord | undefined {
    return this.size === 0 ? undefined : this.#find(foldValue(0, key), key);
  }

  #find(id: number, key: string): RecordNode | undefined {
    const node = this.#shardOf(id).get(id);
    return node?.key === key ? node : this.#colliding.get(key);
  }

  /** Replaces an expired record with that key. */
  add(key: IdempotencyKey, dueMs: number, reply: MachineReply): void {
    this.#insert(key[0], key[1], dueMs, kindOfReply(reply), copyOf(valueOfReply(reply)));
  }

  expire(timeMs: number): void {
    for (let left = EXPIRED_PER_ENTRY; left > 0; left--) {
      const { first } = this.#heap;
      if (first === undefined || first.dueMs > timeMs) return;
      this.#delete(first);
    }
  }

  /** Drops every result that can hold data, and keeps the keys. */
  blank(): void {
    for (const node of this.#heap.copy()) {
      if (typeof (node.value ?? false) === 'boolean') continue;
      this.#heapBytes -= bytesOf(node.value);
      node.kind = undefined;
      node.value = undefined;
    }
  }

  /** The records as they are now. Each block is encoded when it is read. */
  view(): Iterable<Uint8Array> {
    const records = this.#heap.copy();
    return { [Symbol.iterator]: () => blocksOf(records) };
  }

  /** Adds a block of a view. Throws ERR_FRAME. */
  load(block: Uint8Array): void {
    const list = new MsgpackReader().read(block);
    if (!Array.isArray(list) || list.length % FIELDS !== 0) {
      throw frameError('the idempotency keys of a defined machine are malformed');
    }
    for (let at = 0; at < list.length; at += FIELDS) {
      this.#insert(list[at], list[at + 1], list[at + 2], list[at + 3], copyOf(list[at + 4]));
    }
  }

  #insert(
    key: string,
    checksum: number,
    dueMs: number,
    kind: CallRecord['kind'],
    value: unknown,
  ): void {
    const node = { id: foldValue(0, key), key, checksum, dueMs, kind, value, at: 0 };
    const expired = this.#find(node.id, key);
    if (expired !== undefined) this.#delete(expired);
    const shard = this.#shardOf(node.id);
    if (shard.has(node.id)) this.#colliding.set(key, node);
    else shard.set(node.id, node);
    this.#heap.add(node);
    this.#count(node, 1);
  }

  #delete(node: RecordNode): void {
    if (!this.#colliding.delete(node.key)) this.#shardOf(node.id).delete(node.id);
    this.#heap.delete(node);
    this.#count(node, -1);
  }

  #shardOf(hash: number): Map<number, RecordNode> {
    const at = hash & (SHARDS - 1);
    this.#shards[at] ??= new Map();
    return this.#shards[at];
  }

  #count(node: RecordNode, sign: 1 | -1): void {
    const hash = foldValue(foldValue(node.id, node.checksum), node.dueMs);
    this.#hash = (this.#hash + sign * Math.imul(hash, hash | 1)) | 0;
    this.#heapBytes += sign * sizeOf(node);
  }
}

/** The records as one turn of the leader sees them: with those of uncommitted change sets. */
export class PendingRecords implements RecordWriter {
  readonly #committed: CallRecords;
  readonly #pending = new Map<string, CallRecord>();

  constructor(committed: CallRecords) {
    this.#committed = committed;
  }

  add(key: IdempotencyKey, dueMs: number, reply: MachineReply): void {
    const [kind, value] = [kindOfReply(reply), valueOfReply(reply)];
    this.#pending.set(key[0], { key: key[0], checksum: key[1], dueMs, kind, value });
  }

  /** `replyTo` passes over expired records, so nothing has to be deleted. */
  expire(): void {}

  /** Undefined if the key is free, so that its command has to run. */
  replyTo(key: IdempotencyKey, timeMs: number): MachineReply | undefined {
    const record = this.#pending.get(key[0]) ?? this.#committed.find(key[0]);
    if (record === undefined || record.dueMs <= timeMs) return undefined;
    if (record.checksum !== key[1]) return KEY_REUSED;
    if (record.kind === undefined) return RESULT_PURGED;
    return [record.kind, copyOf(record.value)] as MachineReply;
  }
}

/** A caller may change its result, and bytes may be a view of a buffer that is much longer. */
function copyOf(wrapped: unknown): unknown {
  return wrapped instanceof Uint8Array ? new Uint8Array(wrapped) : unwrap(wrapped);
}

function sizeOf({ key, value }: CallRecord): number {
  return NODE_BYTES + bytesOf(key) + bytesOf(value);
}

function expiresBefore(one: CallRecord, other: CallRecord): boolean {
  return one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.key < other.key);
}

function* blocksOf(records: readonly CallRecord[]): Generator<Uint8Array, void> {
  const writer = new MsgpackWriter();
  for (const block of groupBySize(records, sizeOf, BLOCK_BYTES)) {
    const list: unknown[] = [];
    for (const { checksum, dueMs, key, kind, value } of block) {
      list.push(key, checksum, dueMs, kind, value);
    }
    yield writer.write(list);
  }
}
