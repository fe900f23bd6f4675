// Models of the objects of which most state machines consist. A key that holds nothing, a register
// that was never written and an empty queue all answer null; undefined counts as null.
import { type Answer, type Model, REFUSED } from './model.ts';

/**
 * What a register, a key or a queue can hold. Encode anything richer as text. -0 is the same as 0.
 */
export type Value = string | number | bigint | boolean;

/** An operation on the model of a register. */
export type RegisterInput =
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly value: Value | null }
  | { readonly type: 'cas'; readonly from: Value | null; readonly to: Value | null };

/** An operation on the model of a key-value store. */
export type KvInput =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: Value | null }
  | { readonly type: 'delete'; readonly key: string }
  | {
      readonly type: 'cas';
      readonly key: string;
      readonly from: Value | null;
      readonly to: Value | null;
    };

/**
 * The answer of a read or get is the value. That of a cas says whether it was done. All others are
 * ignored.
 */
export type CellOutput = Value | null | boolean;

/** An operation on the model of a lock. */
export interface LockInput {
  readonly type: 'acquire' | 'release';
  /** The owner that acquires or releases the lock. */
  readonly owner: string | number;
}

/** An operation on the model of a queue. */
export type QueueInput =
  { readonly type: 'enqueue'; readonly value: Value } | { readonly type: 'dequeue' };

/**
 * The answer of a dequeue is the value, or null if the queue was empty. That of an enqueue is
 * ignored.
 */
export type QueueOutput = Value | null;

type HeldValue = Value | null;
type ObservedAnswer = Answer<HeldValue> | undefined;

/**
 * The models that come with the library. If there are many such objects, name each in
 * `Operation.key`.
 */
export const models: {
  /** A register with read, write and compare-and-set. `initial` is its first value. */
  register(options?: {
    readonly initial?: Value | null;
  }): Model<Value | null, RegisterInput, CellOutput>;
  /**
   * Keys with get, put, delete and compare-and-set. Each is checked by itself, and all are empty at
   * first.
   */
  kv(): Model<Value | null, KvInput, CellOutput>;
  /**
   * A lock for one owner at a time, which is free at first and never expires. The output says
   * whether the operation was done. An acquire is refused (false) while anybody holds the lock,
   * even the same owner. A release is refused unless its owner holds the lock.
   */
  lock(): Model<string | number | null, LockInput, boolean>;
  /**
   * A queue (first in, first out) that is empty at first. The longer it gets, the longer a check
   * takes.
   */
  queue(): Model<readonly Value[], QueueInput, QueueOutput>;
} = {
  register: ({ initial = null } = {}) => ({
    initial: () => initial,
    hash: (state) => state,
    step: stepRegister,
    isRead: isCellRead,
  }),
  kv: () => ({
    initial: () => null,
    hash: (state) => state,
    step: stepKey,
    isRead: isCellRead,
    key: ({ key }) => key,
  }),
  lock: () => ({
    initial: () => null,
    hash: (state) => state,
    step: stepLock,
    isRead: (_input, { output }) => output === false,
  }),
  queue: () => ({
    initial: () => [],
    hash: hashQueue,
    step: stepQueue,
    isRead: ({ type }, { output }) => type === 'dequeue' && (output ?? null) === null,
  }),
};

function isCellRead({ type }: RegisterInput | KvInput, { output }: Answer<HeldValue>): boolean {
  return type === 'read' || type === 'get' || (type === 'cas' && output === false);
}

function stepRegister(
  state: HeldValue,
  input: RegisterInput,
  answer: ObservedAnswer,
): HeldValue | typeof REFUSED {
  switch (input.type) {
    case 'read':
      return read(state, answer);
    case 'write':
      return input.value ?? null;
    case 'cas':
      return compareAndSet(state, input.from, input.to, answer);
    default:
      return input satisfies never;
  }
}

function stepKey(
  state: HeldValue,
  input: KvInput,
  answer: ObservedAnswer,
): HeldValue | typeof REFUSED {
  switch (input.type) {
    case 'get':
      return read(state, answer);
    case 'put':
      return input.value ?? null;
    case 'delete':
      return null;
    case 'cas':
      return compareAndSet(state, input.from, input.to, answer);
    default:
      return input satisfies never;
  }
}

function stepLock(
  holder: string | number | null,
  { type, owner }: LockInput,
  answer: ObservedAnswer,
): string | number | null | typeof REFUSED {
  switch (type) {
    case 'acquire':
      return answered(holder === null, answer, owner, holder);
    case 'release':
      return answered(holder === owner, answer, null, holder);
    default:
      return type satisfies never;
  }
}

function stepQueue(
  items: readonly Value[],
  input: QueueInput,
  answer: ObservedAnswer,
): readonly Value[] | typeof REFUSED {
  switch (input.type) {
    case 'enqueue':
      return [...items, input.value];
    case 'dequeue': {
      const first = items[0] ?? null;
      if (answer !== undefined && !same(first, answer.output ?? null)) return REFUSED;
      return first === null ? items : items.slice(1);
    }
    default:
      return input satisfies never;
  }
}

// With the length of each item: otherwise two short values would look like one long one.
function hashQueue(items: readonly Value[]): string {
  return items.map((item) => `${typeof item}${String(item).length}:${item}`).join();
}

function read(state: HeldValue, answer: ObservedAnswer): HeldValue | typeof REFUSED {
  return answer === undefined || same(state, answer.output ?? null) ? state : REFUSED;
}

function compareAndSet(
  state: HeldValue,
  from: HeldValue,
  to: HeldValue,
  answer: ObservedAnswer,
): HeldValue | typeof REFUSED {
  return answered(same(state, from), answer, to, state);
}

/**
 * Returns `after` if the operation was done and `before` if not, or REFUSED if a client was told
 * otherwise.
 */
function answered<S>(
  done: boolean,
  answer: ObservedAnswer,
  after: S,
  before: S,
): S | typeof REFUSED {
  if (answer !== undefined && answer.output !== done) return REFUSED;
  return done ? after : before;
}

/** Compares values as a Map compares its keys. */
function same(one: HeldValue, other: HeldValue): boolean {
  return one === other || (Number.isNaN(one) && Number.isNaN(other));
}
