// The life of a message, and the exchange with a consumer. Entries alone decide both.
//
//   pending ── is handed out ──▶ running ── returns ──▶ `done`, and it is gone
//     ▲  ▲                         │ │
//     │  └─ throws, or its lease ──┘ └─ throws for the last time ──▶ `failed`, and it is gone
//     │     ends                                                  └▶ without `failed`: dead
//     └───────────────────────── an operator retries it ─────────────────────────────────┘
//
// If `done` or `failed` throws, the message is dead too, and a retry runs only that function.
//
// A lease ends only when another consumer asks for its messages, so it needs no tick. Only a
// cancelled message needs one, because no such consumer may ever come. The first exchange or such
// tick of a term renews all leases, because nobody could renew one during the election.
import type { ApplyContext } from '../../../contracts/index.ts';
import { endAttempt, FIRST_DELAYED_LAPSE, lapse } from './attempt-ends.ts';
import { type HandOut, handOut } from './hand-out.ts';
import { isPaused } from './memory-limits.ts';
import type { ConsumerLease, NewMessage, StoredMessage } from './message-blocks.ts';
import { messageIdOf, numberedIdOf } from './message-id.ts';
import type { MessageCounts, MessageStore } from './message-store.ts';
import type { Exchange, ExchangeReply, Outlook } from './outbox-calls.ts';
import { dueIn, type OutboxStep, remove } from './outbox-step.ts';

/** @internal */
export interface OutboxStats extends MessageCounts {
  readonly name: string;
  /** How many of the dead letters are timers, if any. */
  readonly deadTimers?: number;
  /** The date from which a consumer has been needed, and none has come. It may lie ahead. */
  readonly neededMs: number | undefined;
  /** True if such messages exist, although the code lacks their name. */
  readonly isUndeclared?: true;
  /** True if none is handed out, because the results in dead letters take too much memory. */
  readonly isPaused?: true;
}

/** A consumer of 0.3.0 does not know that it is blocked, and would otherwise ask again at once. */
const BLOCKED_MS = 1000;
const NOTHING: HandOut = { handed: [], isBlocked: false };

/** `source` is undefined under the first rules. Returns the ID. */
export function enqueue(
  store: MessageStore,
  entry: ApplyContext,
  message: NewMessage,
  source: readonly [cause: string, position: number] | undefined,
  chosenId?: string,
): string {
  const number = store.lastNumber + 1;
  const id =
    chosenId ?? (source ? messageIdOf(source[0], source[1], message) : numberedIdOf(number, entry));
  // A `done` that is run again repeats the messages and timers from before its throw.
  if (store.find(id) === undefined) addMessage(store, entry, id, message, source ? entry.index : 0);
  return id;
}

export function addMessage(
  store: MessageStore,
  entry: ApplyContext,
  id: string,
  message: NewMessage,
  turn: number,
): void {
  const { dueMs, index, wallMs } = dueIn(0, entry);
  store.add({
    number: store.lastNumber + 1,
    id,
    name: message.name,
    key: message.key,
    input: message.input,
    state: 'pending',
    index,
    dueMs,
    wallMs,
    attempts: 0,
    failures: 0,
    lapses: 0,
    consumer: undefined,
    error: undefined,
    turn,
    outcome: undefined,
    isCancelled: false,
    cause: message.cause,
  });
}

/**
 * A step's cancellation. It leaves a message whose handler is running or has ended, because the
 * machine must learn that outcome.
 */
export function cancelMessage(store: MessageStore, entry: ApplyContext, id: string): boolean {
  const message = store.find(id);
  if (message === undefined || message.state === 'running' || message.outcome) return false;
  remove({ entry, isRevised: true, store }, message.number);
  return true;
}

export function exchange(step: OutboxStep, request: Exchange): ExchangeReply {
  const { entry, isRevised, store } = step;
  const { consumer, leaseMs, name, sequence } = request;
  const running = isRevised && isIdList(request.runningIds) ? request.runningIds : request.running;
  const isLate = sequence <= (store.leases.get(consumer)?.sequence ?? -1);
  let given = NOTHING;
  if (!isLate) {
    endLeases(step, request);
    for (const [position, end] of request.ended.entries()) {
      step.reached?.(position);
      endAttempt(step, consumer, end);
    }
    if (running !== undefined) takeBack(step, consumer, new Set<number | string>(running));
    given = handOut(step, request);
    if (store.heldBy(consumer).size === 0) store.leases.delete(consumer);
    else store.leases.set(consumer, renewed({ consumer, name, sequence, leaseMs }, entry));
  }
  const { handed, isBlocked } = given;
  const { timeMs } = entry;
  const lost = (running ?? []).filter((known) => {
    const message = typeof known === 'string' ? store.find(known) : store.get(known);
    return message?.consumer !== consumer || message.isCancelled;
  });
  // A count that differs from the consumer's own makes it send `running`. So it first learns that
  // a message is cancelled, and then confirms that it has aborted the handler.
  const mustAsk = !running && store.cancelled().some((each) => each.consumer === consumer);
  const held = mustAsk ? -1 : store.heldBy(consumer).size;
  const soonestMs = dueTimeOf(store, name);
  if (!isRevised) return { handed, held, lost, timeMs, dueMs: soonestMs };
  const dueMs = isBlocked ? Math.max(soonestMs ?? 0, timeMs + BLOCKED_MS) : soonestMs;
  return { handed, held, lost, timeMs, dueMs, isBlocked };
}

/** Extends the leases that consumers have renewed while the machine took no calls. */
export function keepLeases({ entry, store }: OutboxStep, kept: unknown): void {
  for (const [consumer, untilMs] of Array.isArray(kept) ? kept.filter(Array.isArray) : []) {
    const lease = store.leases.get(consumer);
    if (lease === undefined || !Number.isFinite(untilMs)) continue;
    const { dueMs, wallMs } = dueIn(Math.min(untilMs - entry.timeMs, lease.leaseMs), entry);
    if (dueMs > lease.dueMs) store.leases.set(consumer, { ...lease, dueMs, wallMs });
  }
}

/** The log time at which a cancelled message is deleted, unless its consumer answers first. */
export function cancellationDeadlineOf(store: MessageStore): number {
  let dueMs = Number.POSITIVE_INFINITY;
  for (const message of store.cancelled()) dueMs = Math.min(dueMs, leaseEndOf(store, message));
  return dueMs;
}

/** Deletes the cancelled messages whose consumer is gone, which frees their keys. */
export function endCancellations(store: MessageStore, entry: ApplyContext): void {
  if (cancellationDeadlineOf(store) > entry.timeMs) return;
  renewAfterElection(store, entry);
  for (const message of store.cancelled()) {
    if (leaseEndOf(store, message) > entry.timeMs) continue;
    const { consumer = '', number } = message;
    remove({ entry, isRevised: true, store }, number);
    if (store.heldBy(consumer).size === 0) store.leases.delete(consumer);
  }
}

export function outlookOf(store: MessageStore, name: string): Outlook {
  const { dueMs = 0, index = 0, number = 0 } = store.first(name) ?? {};
  const cancelled = store.cancelled().flatMap((each) => (each.name === name ? each.id : []));
  return [dueTimeOf(store, name), number, index, dueMs, cancelled];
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
  const deadTimers = store.deadTimersOf(name);
  const counts = { name, ...store.countsOf(name), ...(deadTimers > 0 && { deadTimers }) };
  if (isPaused(store, name)) return { ...counts, neededMs: undefined, isPaused: true };
  const ends = [...store.leases.values()].flatMap((each) =>
    each.name === name ? each.wallMs : [],
  );
  return { ...counts, neededMs: ends.length > 0 ? Math.max(...ends) : store.first(name)?.wallMs };
}

/** When the next exchange could get a message: in log time, and 0 for a new message. */
function dueTimeOf(store: MessageStore, name: string): number | undefined {
  const first = isPaused(store, name) ? undefined : store.first(name);
  let dueMs = first?.failures === 0 && first.lapses < FIRST_DELAYED_LAPSE ? 0 : first?.dueMs;
  for (const lease of store.leases.values()) {
    if (lease.name === name) dueMs = Math.min(dueMs ?? lease.dueMs, lease.dueMs);
  }
  return dueMs;
}

function leaseEndOf({ leases }: MessageStore, { consumer = '' }: StoredMessage): number {
  return leases.get(consumer)?.dueMs ?? 0;
}

/** Returns false if there was no election. */
function renewAfterElection(store: MessageStore, entry: ApplyContext): boolean {
  if (entry.term === store.term) return false;
  store.term = entry.term;
  for (const lease of store.leases.values()) {
    store.leases.set(lease.consumer, renewed(lease, entry));
  }
  return true;
}

function endLeases(step: OutboxStep, { consumer, name }: Exchange): void {
  const { entry, store } = step;
  if (renewAfterElection(store, entry)) return;
  const lapsed: number[] = [];
  for (const lease of [...store.leases.values()]) {
    if (lease.name === name && lease.consumer !== consumer && lease.dueMs <= entry.timeMs) {
      lapsed.push(...store.heldBy(lease.consumer));
      store.leases.delete(lease.consumer);
    }
  }
  // The order decides which errors are shortened, so it must be the same on every member.
  for (const number of lapsed.sort((one, other) => one - other)) lapse(step, number);
}

/** The consumer has never heard of these messages, or has aborted them after a cancellation. */
function takeBack(step: OutboxStep, consumer: string, known: Set<number | string>): void {
  const { entry, store } = step;
  for (const number of [...store.heldBy(consumer)]) {
    const { attempts, id, isCancelled } = store.get(number) as StoredMessage;
    if (known.has(number) || known.has(id)) continue;
    const unstarted = { attempts: attempts - 1, consumer: undefined, index: entry.index };
    if (isCancelled) remove(step, number);
    else store.change(number, { state: 'pending', ...unstarted });
  }
}

function isIdList(given: unknown): given is readonly string[] {
  return Array.isArray(given) && given.every((id) => typeof id === 'string');
}

function renewed(
  lease: Omit<ConsumerLease, 'dueMs' | 'wallMs'>,
  entry: ApplyContext,
): ConsumerLease {
  const { dueMs, wallMs } = dueIn(lease.leaseMs, entry);
  return { ...lease, dueMs, wallMs };
}
