// What each request does to the messages of a machine. Entries alone decide it.
//
//   pending ── is handed out ──▶ running ── returns ──▶ `done`, and it is gone
//     ▲  ▲                         │ │
//     │  └─ throws, or its lease ──┘ └─ throws for the last time ──▶ `failed`, and it is gone
//     │     ends                                                  └▶ without `failed`: dead
//     └───────────────────────── an operator retries it ─────────────────────────────────┘
//
// A lease ends only when another consumer asks for its messages, so it needs no tick. The first
// exchange of a term renews all leases, because nobody could renew one during the election.
import type { ApplyContext } from '../../../contracts/index.ts';
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import type { CheckedMessage } from '../check-definition.ts';
import { bytesOf, foldValue } from '../fold-value.ts';
import type { ConsumerLease, StoredMessage } from './message-blocks.ts';
import { messageIdOf } from './message-id.ts';
import type { MessageCounts, MessageStore } from './message-store.ts';
import type {
  AttemptEnd,
  DeadReply,
  DeadRequest,
  Exchange,
  ExchangeReply,
  HandedMessage,
  ListedMessage,
  Outlook,
} from './outbox-calls.ts';
import type { MessageError } from './outbox-types.ts';

/** The entry of a request, and the code of the version in force. */
export interface OutboxStep {
  readonly store: MessageStore;
  readonly entry: ApplyContext;
  /** Throws if the code lacks this message. */
  kindOf(name: string): CheckedMessage;
  /** Runs that function of the definition, with a wrapped result or an error. */
  conclude(how: 'done' | 'failed', message: StoredMessage, value: unknown): void;
}

/** @internal */
export interface OutboxStats extends MessageCounts {
  readonly name: string;
  /** The date from which a consumer has been needed, and none has come. It may lie ahead. */
  readonly neededMs: number | undefined;
  /** True if such messages exist, although the code lacks their name. */
  readonly isUndeclared?: true;
}

/** A message that ends its consumer's process would otherwise do so for ever. */
const MAX_LAPSES = 10;
/** From this lapse on, random delays part such a message from those that were running with it. */
const FIRST_DELAYED_LAPSE = 3;
const LAPSE_DELAYS = { firstMs: 1000, maxMs: 60_000 };
/** A reply gets no further message once it has this size. */
const REPLY_BYTES = 512 * 1024;
const LAPSED: MessageError = {
  name: 'Error',
  message: 'its consumer has gone before the handler ended, so the attempt may have worked',
  code: 'ERR_TIMEOUT',
};

export function enqueue(
  store: MessageStore,
  entry: ApplyContext,
  { input, key, name }: Pick<StoredMessage, 'input' | 'key' | 'name'>,
): string {
  const number = store.lastNumber + 1;
  const id = messageIdOf(number, entry);
  const counts = { attempts: 0, failures: 0, lapses: 0, consumer: undefined, error: undefined };
  store.add({ number, id, name, key, input, state: 'pending', ...dueIn(0, entry), ...counts });
  return id;
}

export function exchange(step: OutboxStep, request: Exchange): ExchangeReply {
  const { entry, store } = step;
  const { consumer, leaseMs, name, running, sequence } = request;
  const isLate = sequence <= (store.leases.get(consumer)?.sequence ?? -1);
  let handed: readonly HandedMessage[] = [];
  if (!isLate) {
    endLeases(step, request);
    for (const end of request.ended) endAttempt(step, consumer, end);
    if (running !== undefined) takeBack(step, consumer, new Set(running));
    handed = handOut(step, request);
    if (store.heldBy(consumer).size === 0) store.leases.delete(consumer);
    else store.leases.set(consumer, renewed({ consumer, name, sequence, leaseMs }, entry));
  }
  const held = store.heldBy(consumer);
  const lost = (running ?? []).filter((number) => !held.has(number));
  const [dueMs] = outlookOf(store, name);
  return { handed, held: held.size, lost, timeMs: entry.timeMs, dueMs };
}

export function tendDead({ entry, store }: OutboxStep, request: DeadRequest): DeadReply {
  const { id, limit, type } = request;
  const numbers = id === undefined ? lowestDead(store, request) : [store.dead.get(id) ?? []].flat();
  const messages: ListedMessage[] = [];
  let bytes = 0;
  for (const number of numbers) {
    if (bytes >= REPLY_BYTES) return { count: messages.length, messages, next: number - 1 };
    if (type === 'drop') store.delete(number);
    else if (type === 'retry') {
      store.change(number, { state: 'pending', failures: 0, lapses: 0, ...dueIn(0, entry) });
    } else {
      const { attempts, error, id, input, key, name, wallMs } = store.get(number) as StoredMessage;
      messages.push({ id, name, key, input, attempts, error, sinceMs: wallMs });
      bytes += bytesOf(input) + bytesOf(error);
    }
  }
  const next = id === undefined && numbers.length === limit ? numbers.at(-1) : undefined;
  return { count: numbers.length, messages, next };
}

export function outlookOf(store: MessageStore, name: string): Outlook {
  const first = store.first(name);
  let dueMs = first?.failures === 0 && first.lapses < FIRST_DELAYED_LAPSE ? 0 : first?.dueMs;
  for (const lease of store.leases.values()) {
    if (lease.name === name) dueMs = Math.min(dueMs ?? lease.dueMs, lease.dueMs);
  }
  return [dueMs, first?.number ?? 0, first?.index ?? 0];
}

/** Has the declared names, and then those that only stored messages have. */
export function statsOf(
  store: MessageStore,
  declared: ReadonlyMap<string, unknown>,
): readonly OutboxStats[] {
  const all = Array.from(declared.keys(), (name) => statsOfName(store, name));
  for (const name of store.names()) {
    if (!declared.has(name)) all.push({ ...statsOfName(store, name), isUndeclared: true });
  }
  return all;
}

function statsOfName(store: MessageStore, name: string): OutboxStats {
  const ends = [...store.leases.values()].flatMap((each) =>
    each.name === name ? each.wallMs : [],
  );
  const neededMs = ends.length > 0 ? Math.max(...ends) : store.first(name)?.wallMs;
  return { name, ...store.countsOf(name), neededMs };
}

function endLeases(step: OutboxStep, { consumer, name }: Exchange): void {
  const { entry, store } = step;
  const isNewTerm = entry.term !== store.term;
  store.term = entry.term;
  for (const lease of [...store.leases.values()]) {
    if (isNewTerm) store.leases.set(lease.consumer, renewed(lease, entry));
    else if (lease.name === name && lease.consumer !== consumer && lease.dueMs <= entry.timeMs) {
      for (const number of [...store.heldBy(lease.consumer)]) lapse(step, number, LAPSED);
      store.leases.delete(lease.consumer);
    }
  }
}

/** A result counts only from the consumer that still holds that attempt. */
function endAttempt(step: OutboxStep, consumer: string, end: AttemptEnd): void {
  const [number, attempt, how, value] = end;
  const { entry, store } = step;
  const message = store.get(number);
  if (message?.consumer !== consumer || message.attempts !== attempt) return;
  const kind = step.kindOf(message.name);
  if (how === 'done' || (how === 'unsaved' && kind.done === undefined)) {
    store.delete(number);
    return step.conclude('done', message, value);
  }
  const { code, message: text, name } = value as MessageError;
  const error = { name, message: text, code };
  if (how === 'aborted') return lapse(step, number, error);
  const failures = message.failures + 1;
  const ended = { consumer: undefined, error, failures };
  if (how === 'threw' && failures < kind.attempts) {
    const delayMs = retryDelayMs(failures, kind.delays, 1 - jitterOf(message, failures) / 4);
    store.change(number, { ...ended, state: 'pending', ...dueIn(delayMs, entry) });
  } else if (how === 'unsaved' || kind.failed === undefined) {
    // A handler whose result cannot be saved has worked, so `failed` would be wrong.
    store.change(number, { ...ended, state: 'dead', ...dueIn(0, entry) });
  } else {
    store.delete(number);
    step.conclude('failed', message, error);
  }
}

/** Nobody knows whether such an attempt has worked, so it never leads to `failed`. */
function lapse({ entry, store }: OutboxStep, number: number, error: MessageError): void {
  const message = store.get(number) as StoredMessage;
  const lapses = message.lapses + 1;
  const state = lapses < MAX_LAPSES ? 'pending' : 'dead';
  const delays = state === 'pending' ? lapses + 1 - FIRST_DELAYED_LAPSE : 0;
  const delayMs = delays > 0 ? retryDelayMs(delays, LAPSE_DELAYS, jitterOf(message, lapses)) : 0;
  store.change(number, { state, lapses, error, consumer: undefined, ...dueIn(delayMs, entry) });
}

/** From 0 to 1. The id decides it, so that the random numbers of `done` do not depend on it. */
function jitterOf({ id }: StoredMessage, round: number): number {
  return (foldValue(round, id) >>> 0) / 2 ** 32;
}

/** The consumer has never heard of these messages, so their attempts did not begin. */
function takeBack({ entry, store }: OutboxStep, consumer: string, known: Set<number>): void {
  for (const number of [...store.heldBy(consumer)]) {
    if (known.has(number)) continue;
    const attempts = (store.get(number) as StoredMessage).attempts - 1;
    store.change(number, { state: 'pending', attempts, consumer: undefined, index: entry.index });
  }
}

function handOut({ entry, store }: OutboxStep, request: Exchange): readonly HandedMessage[] {
  const { consumer, name, room } = request;
  const handed: HandedMessage[] = [];
  for (let bytes = 0; handed.length < room && bytes < REPLY_BYTES; ) {
    const first = store.first(name);
    if (first === undefined || first.dueMs > entry.timeMs) break;
    const { id, input, key, number } = first;
    const attempts = first.attempts + 1;
    store.change(number, { state: 'running', attempts, consumer, index: entry.index });
    handed.push([number, attempts, id, key, input]);
    bytes += bytesOf(input) + bytesOf(key);
  }
  return handed;
}

/** One pass, which keeps at most twice as many numbers as are wanted. */
function lowestDead(store: MessageStore, { after, limit }: DeadRequest): readonly number[] {
  const lowest = (all: number[]) => all.sort((one, other) => one - other).slice(0, limit);
  let kept: number[] = [];
  let bound = Number.POSITIVE_INFINITY;
  for (const number of store.dead.values()) {
    if (number <= after || number > bound || kept.push(number) < 2 * limit) continue;
    kept = lowest(kept);
    bound = kept.at(-1) ?? 0;
  }
  return lowest(kept);
}

function renewed(
  lease: Omit<ConsumerLease, 'dueMs' | 'wallMs'>,
  entry: ApplyContext,
): ConsumerLease {
  const { dueMs, wallMs } = dueIn(lease.leaseMs, entry);
  return { ...lease, dueMs, wallMs };
}

function dueIn(delayMs: number, { index, timeMs, wallMs = timeMs }: ApplyContext) {
  return { index, dueMs: timeMs + delayMs, wallMs: wallMs + delayMs };
}
