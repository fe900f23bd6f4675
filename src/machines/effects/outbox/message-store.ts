// The messages of one machine, which are a part of its replicated state. `outbox.ts` has the rules.
//
// Only the messages and the leases are stored. The rest follows from them: two queues for each name
// of the messages that may be handed out, a queue for each key, and the messages of each consumer.
// A message behind another of its key is in neither. The digest and the sizes are running sums.

import type { HeapItem } from '../../values/due-heap.ts';
import { bytesOf, foldValue, mix } from '../../values/fold-value.ts';
import { UndoableMap, type UndoLog } from '../../values/undo-log.ts';
import { DueQueue } from './due-queue.ts';
import {
  type ConsumerLease,
  hasRevisedFields,
  readBlock,
  type StoredMessage,
  sizeOfMessage,
  writeBlocks,
} from './message-blocks.ts';

export type MessageCounts = Record<StoredMessage['state'], number>;

interface MessageNode extends HeapItem {
  dueMs: number;
  turn: number;
  message: StoredMessage;
  /** The hash of the fields that never change. */
  readonly seed: number;
  /** What the message adds to the running sums. */
  hash: number;
  bytes: number;
  /** Its neighbours among the messages with its key. */
  previous: MessageNode | undefined;
  next: MessageNode | undefined;
  /** True if its deletion is going to be undone, so that it has to keep its place in the order. */
  isDeleted: boolean;
}

interface NamedMessages {
  readonly withKey: DueQueue<MessageNode>;
  readonly withoutKey: DueQueue<MessageNode>;
  readonly counts: MessageCounts;
  outcomeBytes: number;
  deadTimers: number;
}

const NONE: ReadonlySet<number> = new Set();

export class MessageStore {
  /** By consumer. */
  readonly leases: UndoableMap<string, ConsumerLease> = new UndoableMap();
  /** By number, and in that order. */
  readonly #nodes = new Map<number, MessageNode>();
  readonly #byId = new Map<string, MessageNode>();
  readonly #byName = new Map<string, NamedMessages>();
  readonly #lastOfKey = new Map<string, MessageNode>();
  readonly #held = new Map<string, Set<number>>();
  readonly #dead = new Set<number>();
  readonly #cancelled = new Set<MessageNode>();
  #undo: UndoLog | undefined;
  #term = 0;
  #lastNumber = 0;
  #hash = 0;
  #heapBytes = 0;
  #errorBytes = 0;
  #outcomeBytes = 0;

  /** Is set while a leader changes the outbox ahead of the commit. */
  set undo(undo: UndoLog | undefined) {
    this.#undo = undo;
    this.leases.undo = undo;
  }

  /** The term of the last exchange. */
  get term(): number {
    return this.#term;
  }

  set term(term: number) {
    const before = this.#term;
    this.#term = term;
    this.#undo?.add(() => (this.#term = before));
  }

  /** 0 if no message was ever enqueued. */
  get lastNumber(): number {
    return this.#lastNumber;
  }

  get heapBytes(): number {
    return this.#heapBytes;
  }

  get errorBytes(): number {
    return this.#errorBytes;
  }

  get digest(): string {
    let hash = this.#hash;
    for (const held of this.#held.values()) {
      for (const number of held) hash = (hash + hashOf(this.#nodes.get(number) as MessageNode)) | 0;
    }
    for (const { consumer, dueMs, leaseMs, sequence } of this.leases.values()) {
      hash = (hash + foldValue(0, [consumer, sequence, leaseMs, dueMs])) | 0;
    }
    return `${this.#lastNumber}-${this.#nodes.size}-${this.term}-${(hash >>> 0).toString(16)}`;
  }

  /** The numbers of the dead letters. Their order differs between members. */
  get dead(): ReadonlySet<number> {
    return this.#dead;
  }

  get(number: number): StoredMessage | undefined {
    const node = this.#nodes.get(number);
    return node?.isDeleted === false ? node.message : undefined;
  }

  find(id: string): StoredMessage | undefined {
    return this.#byId.get(id)?.message;
  }

  /** The running messages that are cancelled. Their order differs between members. */
  cancelled(): readonly StoredMessage[] {
    return this.#cancelled.size === 0 ? [] : Array.from(this.#cancelled, ({ message }) => message);
  }

  /** The size of the outcomes in the dead letters with this name, or in all of them. */
  outcomeBytes(name?: string): number {
    return name === undefined ? this.#outcomeBytes : (this.#byName.get(name)?.outcomeBytes ?? 0);
  }

  /** In the order of their numbers. */
  *all(): Generator<StoredMessage, void> {
    for (const { message } of this.#nodes.values()) yield message;
  }

  /** The message with this name that is handed out next, once it is due. */
  first(name: string): StoredMessage | undefined {
    const named = this.#byName.get(name);
    const one = named?.withKey.first;
    const other = named?.withoutKey.first;
    return (one === undefined || (other && isBefore(other, one)) ? other : one)?.message;
  }

  firstWithKey(name: string): StoredMessage | undefined {
    return this.#byName.get(name)?.withKey.first?.message;
  }

  /** Counts the pending messages with this name that have no key. */
  countWithoutKey(name: string): number {
    return this.#byName.get(name)?.withoutKey.size ?? 0;
  }

  /** The names of the messages that exist. */
  *names(): Generator<string, void> {
    for (const [name, { counts }] of this.#byName) {
      if (counts.pending + counts.running + counts.dead > 0) yield name;
    }
  }

  countsOf(name: string): Readonly<MessageCounts> {
    return this.#byName.get(name)?.counts ?? { pending: 0, running: 0, dead: 0 };
  }

  /** A timer and a message may have the same name. */
  deadTimersOf(name: string): number {
    return this.#byName.get(name)?.deadTimers ?? 0;
  }

  /** The numbers of a consumer's messages. Their order differs between members. */
  heldBy(consumer: string): ReadonlySet<number> {
    return this.#held.get(consumer) ?? NONE;
  }

  /** Its number must be higher than all before. */
  add(message: StoredMessage): void {
    const { id, input, key, name, number } = message;
    const seed = foldValue(foldValue(foldValue(foldValue(number, id), name), key), input);
    const previous = key === undefined ? undefined : this.#lastOfKey.get(key);
    const node: MessageNode = {
      id: number,
      dueMs: 0,
      turn: 0,
      at: 0,
      message,
      seed,
      hash: 0,
      bytes: 0,
      previous,
      next: undefined,
      isDeleted: false,
    };
    const lastNumber = this.#lastNumber;
    this.#lastNumber = Math.max(this.#lastNumber, number);
    this.#nodes.set(number, node);
    this.#byId.set(id, node);
    this.#count(node, 1);
    if (key !== undefined) this.#lastOfKey.set(key, node);
    if (previous === undefined) this.#enter(node);
    else previous.next = node;
    this.#undo?.add(() => {
      this.delete(number);
      this.#lastNumber = lastNumber;
    });
  }

  /** The message must be the first of its key. */
  change(number: number, changes: Partial<StoredMessage>): StoredMessage {
    const node = this.#nodes.get(number) as MessageNode;
    const before = node.message;
    this.#undo?.add(() => this.change(number, before));
    this.#leave(node);
    this.#count(node, -1);
    node.message = { ...node.message, ...changes };
    this.#count(node, 1);
    this.#enter(node);
    return node.message;
  }

  /** Returns the number of the message that has become the first of its key, if there is one. */
  delete(number: number): number | undefined {
    const node = this.#nodes.get(number) as MessageNode;
    const { message, next, previous } = node;
    if (previous === undefined) this.#leave(node);
    else previous.next = next;
    this.#count(node, -1);
    node.isDeleted = this.#undo?.isRecording === true;
    if (node.isDeleted) this.#undo?.add(() => this.#putBack(node));
    else this.#nodes.delete(number);
    this.#byId.delete(message.id);
    if (next === undefined) {
      if (message.key === undefined) return undefined;
      if (previous === undefined) this.#lastOfKey.delete(message.key);
      else this.#lastOfKey.set(message.key, previous);
      return undefined;
    }
    next.previous = previous;
    if (previous !== undefined) return undefined;
    this.#enter(next);
    return next.id;
  }

  copy(): readonly StoredMessage[] {
    return Array.from(this.#nodes.values(), ({ message }) => message);
  }

  /** The outbox as it is now. Each block is encoded when it is read. */
  view(): Iterable<Uint8Array> {
    const all = {
      lastNumber: this.#lastNumber,
      term: this.term,
      leases: [...this.leases.values()],
      messages: this.copy(),
    };
    return { [Symbol.iterator]: () => writeBlocks(all) };
  }

  /** Adds a block of a view. Throws ERR_FRAME. */
  load(bytes: Uint8Array): void {
    const { lastNumber, leases, messages, term } = readBlock(bytes);
    this.#lastNumber = lastNumber;
    this.term = term;
    for (const lease of leases) this.leases.set(lease.consumer, lease);
    for (const message of messages) this.add(message);
  }

  /** Undoes `delete`. The node still knows its neighbours. */
  #putBack(node: MessageNode): void {
    const { message, next, previous } = node;
    node.isDeleted = false;
    this.#byId.set(message.id, node);
    this.#count(node, 1);
    if (next !== undefined) {
      if (previous === undefined) this.#leave(next);
      next.previous = node;
    } else if (message.key !== undefined) this.#lastOfKey.set(message.key, node);
    if (previous === undefined) this.#enter(node);
    else previous.next = node;
  }

  #enter(node: MessageNode): void {
    const { consumer = '', dueMs, isCancelled, number, state } = node.message;
    node.dueMs = dueMs;
    node.turn = node.message.turn;
    if (isCancelled) this.#cancelled.add(node);
    if (state === 'pending') this.#queueOf(node).add(node);
    else if (state === 'dead') this.#dead.add(number);
    else this.#held.set(consumer, (this.#held.get(consumer) ?? new Set<number>()).add(number));
  }

  #leave(node: MessageNode): void {
    const { consumer = '', isCancelled, number, state } = node.message;
    if (isCancelled) this.#cancelled.delete(node);
    if (state === 'pending') this.#queueOf(node).delete(node);
    else if (state === 'dead') this.#dead.delete(number);
    else {
      const held = this.#held.get(consumer) as Set<number>;
      if (held.delete(number) && held.size === 0) this.#held.delete(consumer);
    }
  }

  #count(node: MessageNode, sign: 1 | -1): void {
    const { error, name, outcome, state } = node.message;
    const named = this.#named(name);
    if (sign > 0) {
      // Most attempts end before the next digest, so `digest` hashes the running messages itself.
      node.hash = state === 'running' ? 0 : hashOf(node);
      node.bytes = sizeOfMessage(node.message);
    }
    this.#hash = (this.#hash + sign * node.hash) | 0;
    this.#heapBytes += sign * node.bytes;
    named.counts[state] += sign;
    if (error !== undefined) this.#errorBytes += sign * bytesOf(error);
    if (outcome?.[0] === 'timer') named.deadTimers += sign;
    if (outcome === undefined || outcome[0] === 'timer') return;
    named.outcomeBytes += sign * bytesOf(outcome);
    this.#outcomeBytes += sign * bytesOf(outcome);
  }

  #queueOf({ message }: MessageNode): DueQueue<MessageNode> {
    const named = this.#named(message.name);
    return message.key === undefined ? named.withoutKey : named.withKey;
  }

  #named(name: string): NamedMessages {
    let named = this.#byName.get(name);
    if (named === undefined) {
      named = {
        withKey: new DueQueue(isBefore),
        withoutKey: new DueQueue(isBefore),
        counts: { pending: 0, running: 0, dead: 0 },
        outcomeBytes: 0,
        deadTimers: 0,
      };
      this.#byName.set(name, named);
    }
    return named;
  }
}

function hashOf({ message, seed }: MessageNode): number {
  const { attempts, consumer, dueMs, error, failures, lapses, state } = message;
  let hash = foldValue(seed, [state, dueMs, attempts, failures, lapses, consumer, error]);
  if (hasRevisedFields(message)) {
    hash = foldValue(foldValue(mix(hash, message.turn), message.outcome), message.isCancelled);
  }
  if (message.cause !== undefined) hash = foldValue(hash, message.cause);
  return Math.imul(hash, hash | 1);
}

function isBefore(one: MessageNode, other: MessageNode): boolean {
  if (one.dueMs !== other.dueMs) return one.dueMs < other.dueMs;
  return one.turn === other.turn ? one.id < other.id : one.turn < other.turn;
}
