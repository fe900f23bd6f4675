// The messages of one machine, which are a part of its replicated state. `outbox.ts` has the rules.
//
// Only the messages and the leases are stored. The rest follows from them: a heap for each name of
// the messages that may be handed out, a queue for each key, and the messages of each consumer. A
// message behind another of its key is in no heap. The digest and the size are running sums.
import { DueHeap, type HeapItem } from '../due-heap.ts';
import { foldValue } from '../fold-value.ts';
import {
  type ConsumerLease,
  readBlock,
  type StoredMessage,
  sizeOfMessage,
  writeBlocks,
} from './message-blocks.ts';

export type MessageCounts = Record<StoredMessage['state'], number>;

interface MessageNode extends HeapItem {
  dueMs: number;
  message: StoredMessage;
  /** The hash of the fields that never change. */
  readonly seed: number;
  /** The next message with its key. */
  next: MessageNode | undefined;
}

interface NamedMessages {
  readonly ready: DueHeap<MessageNode>;
  readonly counts: MessageCounts;
}

export class MessageStore {
  /** The term of the last exchange. */
  term = 0;
  /** By consumer. */
  readonly leases: Map<string, ConsumerLease> = new Map();
  /** By number, and in that order. */
  readonly #nodes = new Map<number, MessageNode>();
  readonly #byName = new Map<string, NamedMessages>();
  readonly #lastOfKey = new Map<string, MessageNode>();
  readonly #held = new Map<string, Set<number>>();
  /** The numbers of the dead messages, by id. */
  readonly #dead = new Map<string, number>();
  #lastNumber = 0;
  #hash = 0;
  #heapBytes = 0;

  /** 0 if no message was ever enqueued. */
  get lastNumber(): number {
    return this.#lastNumber;
  }

  get heapBytes(): number {
    return this.#heapBytes;
  }

  get digest(): string {
    let hash = this.#hash;
    for (const { consumer, dueMs, leaseMs, sequence } of this.leases.values()) {
      hash = (hash + foldValue(0, [consumer, sequence, leaseMs, dueMs])) | 0;
    }
    return `${this.#lastNumber}-${this.#nodes.size}-${this.term}-${(hash >>> 0).toString(16)}`;
  }

  get dead(): ReadonlyMap<string, number> {
    return this.#dead;
  }

  get(number: number): StoredMessage | undefined {
    return this.#nodes.get(number)?.message;
  }

  /** In the order of their numbers. */
  *all(): Generator<StoredMessage, void> {
    for (const { message } of this.#nodes.values()) yield message;
  }

  /** The message with this name that is handed out next, once it is due. */
  first(name: string): StoredMessage | undefined {
    return this.#byName.get(name)?.ready.first?.message;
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

  /** The numbers of a consumer's messages. Their order differs between members. */
  heldBy(consumer: string): ReadonlySet<number> {
    return this.#held.get(consumer) ?? new Set();
  }

  /** Its number must be higher than all before. */
  add(message: StoredMessage): void {
    const { id, input, key, name, number } = message;
    const seed = foldValue(foldValue(foldValue(foldValue(number, id), name), key), input);
    const node: MessageNode = { id: number, dueMs: 0, at: 0, message, seed, next: undefined };
    const before = key === undefined ? undefined : this.#lastOfKey.get(key);
    this.#lastNumber = Math.max(this.#lastNumber, number);
    this.#nodes.set(number, node);
    this.#count(node, 1);
    if (key !== undefined) this.#lastOfKey.set(key, node);
    if (before === undefined) this.#enter(node);
    else before.next = node;
  }

  /** The message must be the first of its key. */
  change(number: number, changes: Partial<StoredMessage>): StoredMessage {
    const node = this.#nodes.get(number) as MessageNode;
    this.#leave(node);
    this.#count(node, -1);
    node.message = { ...node.message, ...changes };
    this.#count(node, 1);
    this.#enter(node);
    return node.message;
  }

  /** The message must be the first of its key. */
  delete(number: number): void {
    const node = this.#nodes.get(number) as MessageNode;
    const { key } = node.message;
    this.#leave(node);
    this.#count(node, -1);
    this.#nodes.delete(number);
    if (node.next !== undefined) this.#enter(node.next);
    else if (key !== undefined) this.#lastOfKey.delete(key);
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

  #enter(node: MessageNode): void {
    const { consumer = '', dueMs, id, name, number, state } = node.message;
    node.dueMs = dueMs;
    if (state === 'pending') this.#named(name).ready.add(node);
    else if (state === 'dead') this.#dead.set(id, number);
    else this.#held.set(consumer, (this.#held.get(consumer) ?? new Set<number>()).add(number));
  }

  #leave(node: MessageNode): void {
    const { consumer = '', id, name, number, state } = node.message;
    if (state === 'pending') this.#named(name).ready.delete(node);
    else if (state === 'dead') this.#dead.delete(id);
    else {
      const held = this.#held.get(consumer) as Set<number>;
      if (held.delete(number) && held.size === 0) this.#held.delete(consumer);
    }
  }

  #count({ message, seed }: MessageNode, sign: 1 | -1): void {
    const { attempts, consumer, dueMs, error, failures, lapses, name, state } = message;
    const hash = foldValue(seed, [state, dueMs, attempts, failures, lapses, consumer, error]);
    this.#hash = (this.#hash + sign * Math.imul(hash, hash | 1)) | 0;
    this.#heapBytes += sign * sizeOfMessage(message);
    this.#named(name).counts[state] += sign;
  }

  #named(name: string): NamedMessages {
    let named = this.#byName.get(name);
    if (named === undefined) {
      named = { ready: new DueHeap(), counts: { pending: 0, running: 0, dead: 0 } };
      this.#byName.set(name, named);
    }
    return named;
  }
}
