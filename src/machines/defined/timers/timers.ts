// The pending timers of one machine, which are a part of its replicated state.
//
// A binary heap orders them by due time and then by id. The digest and the size are running sums,
// and a timer never changes. So with a million timers a comparison costs nothing, and a snapshot
// only copies the heap's array before commands go on.
//
// A block of a snapshot is a list in MessagePack: the last id that was given out, and then the id,
// due time, name and input of each of its timers.

import { MsgpackReader, MsgpackWriter } from '../../../encoding/msgpack/index.ts';
import { frameError } from '../../../lib/bytes.ts';
import { foldValue } from '../fold-value.ts';

export interface PendingTimer {
  readonly id: number;
  /** In log time. */
  readonly dueMs: number;
  readonly name: string;
  /** As `wrap` returns it. */
  readonly input: unknown;
}

interface HeapNode extends PendingTimer {
  /** Its place in the heap. */
  at: number;
}

const FIELDS = 4;
/** A block ends once its timers take this much memory. */
const BLOCK_BYTES = 512 * 1024;
/** What V8 needs for a node, with its places in the heap and in the map. */
const NODE_BYTES = 150;

export class PendingTimers {
  readonly #heap: HeapNode[] = [];
  readonly #byId = new Map<number, HeapNode>();
  #lastId = 0;
  #hash = 0;
  #heapBytes = 0;

  get size(): number {
    return this.#heap.length;
  }

  /** 0 if no timer was ever set. */
  get lastId(): number {
    return this.#lastId;
  }

  /** The timer that fires next. */
  get first(): PendingTimer | undefined {
    return this.#heap[0];
  }

  get digest(): string {
    return `${this.#lastId}-${this.size}-${(this.#hash >>> 0).toString(16)}`;
  }

  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** Returns the id of the new timer. */
  add(dueMs: number, name: string, input: unknown): number {
    this.#insert({ id: ++this.#lastId, dueMs, name, input, at: 0 });
    return this.#lastId;
  }

  /** Returns false if no such timer is pending. */
  delete(id: number): boolean {
    const node = this.#byId.get(id);
    if (node === undefined) return false;
    this.#byId.delete(id);
    this.#count(node, -1);
    const last = this.#heap.pop() as HeapNode;
    if (last !== node) this.#place(last, this.#sink(last, this.#rise(last, node.at)));
    return true;
  }

  /** The timers as they are now. Each block is encoded when it is read. */
  view(): Iterable<Uint8Array> {
    const lastId = this.#lastId;
    const timers = this.#heap.slice();
    return { [Symbol.iterator]: () => blocksOf(lastId, timers) };
  }

  /** Adds a block of a view. Throws ERR_FRAME. */
  load(block: Uint8Array): void {
    const list = new MsgpackReader().read(block);
    if (!Array.isArray(list) || list.length % FIELDS !== 1) {
      throw frameError('the timers of a defined machine are malformed');
    }
    this.#lastId = list[0];
    let name = '';
    for (let at = 1; at < list.length; at += FIELDS) {
      // Equal names share one string.
      if (list[at + 2] !== name) name = list[at + 2];
      this.#insert({ id: list[at], dueMs: list[at + 1], name, input: list[at + 3], at: 0 });
    }
  }

  #insert(node: HeapNode): void {
    this.#byId.set(node.id, node);
    this.#count(node, 1);
    this.#place(node, this.#rise(node, this.#heap.push(node) - 1));
  }

  #count({ dueMs, id, input, name }: PendingTimer, sign: 1 | -1): void {
    const hash = foldValue(foldValue(foldValue(foldValue(0, id), dueMs), name), input);
    this.#hash = (this.#hash + sign * Math.imul(hash, hash | 1)) | 0;
    this.#heapBytes += sign * (NODE_BYTES + bytesOf(input));
  }

  /** Moves later parents down into the gap at `from`. Returns where the gap is then. */
  #rise(node: HeapNode, from: number): number {
    let at = from;
    while (at > 0) {
      const parent = this.#heap[(at - 1) >> 1] as HeapNode;
      if (isBefore(parent, node)) break;
      this.#place(parent, at);
      at = (at - 1) >> 1;
    }
    return at;
  }

  /** Moves earlier children up into the gap at `from`. Returns where the gap is then. */
  #sink(node: HeapNode, from: number): number {
    const heap = this.#heap;
    let at = from;
    while (2 * at + 1 < heap.length) {
      const left = heap[2 * at + 1] as HeapNode;
      const right = heap[2 * at + 2] ?? left;
      const child = isBefore(right, left) ? right : left;
      if (isBefore(node, child)) break;
      const next = child.at;
      this.#place(child, at);
      at = next;
    }
    return at;
  }

  #place(node: HeapNode, at: number): void {
    this.#heap[at] = node;
    node.at = at;
  }
}

function isBefore(one: PendingTimer, other: PendingTimer): boolean {
  return one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.id < other.id);
}

function* blocksOf(lastId: number, timers: readonly PendingTimer[]): Generator<Uint8Array, void> {
  const writer = new MsgpackWriter();
  let list: unknown[] = [lastId];
  let bytes = 0;
  for (const { dueMs, id, input, name } of timers) {
    if (bytes >= BLOCK_BYTES) {
      yield writer.write(list);
      list = [lastId];
      bytes = 0;
    }
    list.push(id, dueMs, name, input);
    bytes += NODE_BYTES + bytesOf(input);
  }
  yield writer.write(list);
}

/** Estimates the memory of an input. */
function bytesOf(value: unknown): number {
  if (typeof value === 'string') return 24 + 2 * value.length;
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return 200 + value.length;
  let bytes = 56;
  for (const item of Object.values(value)) bytes += 24 + bytesOf(item);
  return bytes;
}
