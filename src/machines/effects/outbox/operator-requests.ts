// What the requests of an operator do: list dead letters, and retry or cancel messages.
import { bytesOf } from '../../values/fold-value.ts';
import { conclude } from './attempt-ends.ts';
import { retryDeadTimer, timerOf } from './dead-timers.ts';
import type { StoredMessage } from './message-blocks.ts';
import type { MessageStore } from './message-store.ts';
import {
  type ListedMessage,
  type MessageChange,
  type OperatorReply,
  type OperatorRequest,
  REPLY_BYTES,
} from './outbox-calls.ts';
import { dueIn, type OutboxStep, remove } from './outbox-step.ts';

export function serveOperator(step: OutboxStep, request: OperatorRequest): OperatorReply {
  const { isRevised, store } = step;
  const { id, limit, type } = request;
  const named = id === undefined ? undefined : store.find(id);
  if (isRevised && request.inAnyState === true && type !== 'dead') {
    const change = changeMessage(step, named, request);
    return { count: Number(change === 'changed'), messages: [], next: undefined, change };
  }
  const own = named?.state === 'dead' ? [named.number] : [];
  const numbers = id === undefined ? lowestDead(store, request) : own;
  const messages: ListedMessage[] = [];
  let [bytes, stillDead] = [0, 0];
  for (const [position, number] of numbers.entries()) {
    if (bytes >= REPLY_BYTES) return { count: messages.length, messages, next: number - 1 };
    const message = store.get(number);
    // An earlier step has cancelled this timer.
    if (message === undefined) continue;
    step.reached?.(position);
    if (type !== 'dead') stillDead += Number(changeMessage(step, message, request) !== 'changed');
    else {
      const { error, input, outcome } = message;
      messages.push(listed(message));
      bytes += bytesOf(input) + bytesOf(error) + bytesOf(outcome);
    }
  }
  const next = id === undefined && numbers.length === limit ? numbers.at(-1) : undefined;
  return { count: numbers.length, messages, next, ...(stillDead > 0 && { stillDead }) };
}

function listed(message: StoredMessage): ListedMessage {
  const { attempts, error, id, input, key, name, outcome, wallMs } = message;
  const always = { id, name, key, input, attempts, error, sinceMs: wallMs };
  if (outcome === undefined) return always;
  if (outcome[0] === 'timer') return { ...always, timer: timerOf(message) as number };
  return { ...always, outcome: [outcome[0], outcome[1]] };
}

function changeMessage(
  step: OutboxStep,
  message: StoredMessage | undefined,
  { type, unknownTimers }: OperatorRequest,
): MessageChange {
  if (message === undefined || message.isCancelled) return 'unknown';
  const isUnknown = Array.isArray(unknownTimers) && unknownTimers.includes(message.name);
  if (isUnknown && timerOf(message) !== undefined) return 'undeclared';
  if (type === 'retry') return retry(step, message);
  // A running message holds up its key until its consumer has aborted the handler.
  if (message.state === 'running') step.store.change(message.number, { isCancelled: true });
  else remove(step, message.number);
  return 'changed';
}

function retry(step: OutboxStep, message: StoredMessage): MessageChange {
  const { entry, kinds, store } = step;
  const { dueMs, name, number, outcome, state } = message;
  if (state === 'running') return 'running';
  if (state === 'pending') {
    if (dueMs <= entry.timeMs) return 'due';
    store.change(number, dueIn(0, entry));
  } else if (outcome === undefined) {
    store.change(number, { state: 'pending', failures: 0, lapses: 0, ...dueIn(0, entry) });
  } else if (outcome[0] === 'timer') {
    if (!retryDeadTimer(step, message)) return 'threw';
  } else {
    if (!kinds.has(name)) return 'undeclared';
    conclude(step, message, outcome);
    if (store.get(number) !== undefined) return 'threw';
  }
  return 'changed';
}

/** One pass, which keeps at most twice as many numbers as are wanted. */
function lowestDead(store: MessageStore, request: OperatorRequest): readonly number[] {
  const { after, limit, skipsTimers } = request;
  const isTimer = (number: number) => timerOf(store.get(number) as StoredMessage) !== undefined;
  const lowest = (all: number[]) => all.sort((one, other) => one - other).slice(0, limit);
  let kept: number[] = [];
  let bound = Number.POSITIVE_INFINITY;
  for (const number of store.dead) {
    if (number <= after || number > bound || (skipsTimers === true && isTimer(number))) continue;
    if (kept.push(number) < 2 * limit) continue;
    kept = lowest(kept);
    bound = kept.at(-1) ?? 0;
  }
  return lowest(kept);
}
