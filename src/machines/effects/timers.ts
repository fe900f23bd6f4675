// The pending timers of one machine, which are a part of its replicated state.
//
// Each name has a binary heap, which orders its timers by due time and then by id. So a leader can
// pass over a name that it lacks, however many timers have it. The digest and the size are running
// sums, and a timer never changes. So with a million timers a comparison costs nothing, and a
// snapshot only copies the heaps' arrays before commands go on.
//
// Timers for dates have heaps of their own, because the offset of dates from log time changes
// whenever a clock is set. `aheadMs` is that offset: how far the time of day is ahead.
//
// A block of a snapshot is a list in MessagePack: the last id that was given out, and then the id,
// due time, name and input of each of its timers. A timer with a cause has the list of its name and
// its cause in the place of the name. A timer for a date has `true` as the third item of that list.

import { MsgpackReader, MsgpackWriter } from '../../encoding/msgpack/index.ts';
import { frameError } from '../../lib/bytes.ts';
import { groupBySize } from '../../lib/group-by-size.ts';
import { DueHeap, type HeapItem, isDueBefore } from '../values/due-heap.ts';
import { bytesOf, foldValue } from '../values/fold-value.ts';
import type { UndoLog } from '../values/undo-log.ts';

export interface PendingTimer {
  readonly id: number;
  /** In log time, or with `isDate` in ms since 1970. */
  readonly dueMs: number;
  readonly isDate: boolean;
  readonly name: string;
  /** As `wrap` returns it. */
  readonly input: unknown;
  /** Stands for the step that has set it, unless that ran under the first rules of the outbox. */
  readonly cause: string | undefined;
}

type TimerNode = PendingTimer & HeapItem;

const FIELDS = 4;
/** A block ends once its timers take this much memory. */
const BLOCK_BYTES = 512 * 1024;
/** What V8 needs for a node, with its places in the heap and in the map. */
const NODE_BYTES = 150;
const CAUSE_BYTES = 72;

export class PendingTimers {
  /** Is set while a leader changes the timers ahead of the commit. */
  undo: UndoLog | undefined;
  readonly #delays = new Map<string, DueHeap<TimerNode>>();
  readonly #dates = new Map<string, DueHeap<TimerNode>>();
  readonly #byId = new Map<number, TimerNode>();
  #lastId = 0;
  #hash = 0;
  #heapBytes = 0;

  get size(): number {
    return this.#byId.size;
  }

  /** 0 if no timer was ever set. */
  get lastId(): number {
    return this.#lastId;
  }

  /** The timer that fires next. */
  get first(): PendingTimer | undefined {
    return this.firstOf(anyName, 0);
  }

  /** The earliest date for which a timer is set, or infinity. */
  get firstDateMs(): number {
    return firstIn(this.#dates, anyName)?.dueMs ?? Number.POSITIVE_INFINITY;
  }

  /** The next timer among those whose name is wanted. */
  firstOf(isWanted: (name: string) => boolean, aheadMs: number): PendingTimer | undefined {
    const [delay, date] = [firstIn(this.#delays, isWanted), firstIn(this.#dates, isWanted)];
    if (delay === undefined || date === undefined) return delay ?? date;
    return (delay.dueMs - logTimeOf(date, aheadMs) || delay.id - date.id) < 0 ? delay : date;
  }

  get digest(): string {
    return `${this.#lastId}-${this.size}-${(this.#hash >>> 0).toString(16)}`;
  }

  get heapBytes(): number {
    return this.#heapBytes;
  }

  get(id: number): PendingTimer | undefined {
    return this.#byId.get(id);
  }

  /** Returns the id of the new timer. */
  add(dueMs: number, name: string, input: unknown, cause?: string, isDate = false): number {
    this.#insert({ id: ++this.#lastId, dueMs, isDate, name, input, cause, at: 0 });
    this.undo?.add(() => this.delete(this.#lastId--));
    return this.#lastId;
  }

  /** Returns false if no such timer is pending. */
  delete(id: number): boolean {
    const node = this.#byId.get(id);
    if (node === undefined) return false;
    this.#byId.delete(id);
    this.#count(node, -1);
    (node.isDate ? this.#dates : this.#delays).get(node.name)?.delete(node);
    this.undo?.add(() => this.#insert(node));
    return true;
  }

  /** In no useful order. */
  copy(): readonly PendingTimer[] {
    const heaps = [...this.#delays.values(), ...this.#dates.values()];
    return ([] as TimerNode[]).concat(...heaps.map((heap) => heap.copy()));
  }

  /** The timers as they are now. Each block is encoded when it is read. */
  view(): Iterable<Uint8Array> {
    const lastId = this.#lastId;
    const timers = this.copy();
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
      const [own, cause, isDate = false] = Array.isArray(list[at + 2])
        ? list[at + 2]
        : [list[at + 2]];
      // Equal names share one string.
      if (own !== name) name = own;
      const [id, dueMs, input] = [list[at], list[at + 1], list[at + 3]];
      this.#insert({ id, dueMs, isDate, name, input, cause, at: 0 });
    }
  }

  #insert(node: TimerNode): void {
    this.#byId.set(node.id, node);
    this.#count(node, 1);
    const heaps = node.isDate ? this.#dates : this.#delays;
    const heap = heaps.get(node.name) ?? new DueHeap();
    if (heap.size === 0) heaps.set(node.name, heap);
    heap.add(node);
  }

  #count({ cause, dueMs, id, input, isDate, name }: PendingTimer, sign: 1 | -1): void {
    let hash = foldValue(foldValue(foldValue(foldValue(0, id), dueMs), name), input);
    if (cause !== undefined) hash = foldValue(hash, cause);
    if (isDate) hash = foldValue(hash, isDate);
    this.#hash = (this.#hash + sign * Math.imul(hash, hash | 1)) | 0;
    this.#heapBytes += sign * (NODE_BYTES + bytesOf(input) + (cause ? CAUSE_BYTES : 0));
  }
}

type DueTime = Pick<PendingTimer, 'dueMs' | 'isDate'>;

export function logTimeOf({ dueMs, isDate }: DueTime, aheadMs: number): number {
  return isDate ? dueMs - aheadMs : dueMs;
}

export function wallTimeOf({ dueMs, isDate }: DueTime, aheadMs: number): number {
  return isDate ? dueMs : dueMs + aheadMs;
}

function firstIn(
  heaps: ReadonlyMap<string, DueHeap<TimerNode>>,
  isWanted: (name: string) => boolean,
): TimerNode | undefined {
  let next: TimerNode | undefined;
  for (const { first } of heaps.values()) {
    if (first === undefined || !isWanted(first.name)) continue;
    if (next === undefined || isDueBefore(first, next)) next = first;
  }
  return next;
}

function anyName(): boolean {
  return true;
}

function* blocksOf(lastId: number, timers: readonly PendingTimer[]): Generator<Uint8Array, void> {
  const writer = new MsgpackWriter();
  for (const block of groupBySize(
    timers,
    ({ input }) => NODE_BYTES + bytesOf(input),
    BLOCK_BYTES,
  )) {
    const list: unknown[] = [lastId];
    for (const { cause, dueMs, id, input, isDate, name } of block) {
      if (isDate) list.push(id, dueMs, [name, cause, true], input);
      else list.push(id, dueMs, cause === undefined ? name : [name, cause], input);
    }
    yield writer.write(list);
  }
}
