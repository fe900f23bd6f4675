// Chooses the messages that a consumer gets.
//
// Messages go out in the order in which they became due, with two exceptions:
//
// - A backlog of messages without a key leaves about half of the slots to messages with a key.
// - A message that was running in several crashes is a suspect. It runs alone in its consumer, so
//   its further crashes count against no other message. While a suspect is next, busy consumers get
//   nothing, so that one of them becomes idle.
import { bytesOf, foldValue } from '../../values/fold-value.ts';
import { isPaused } from './memory-limits.ts';
import type { StoredMessage } from './message-blocks.ts';
import { type Exchange, type HandedMessage, REPLY_BYTES } from './outbox-calls.ts';
import type { OutboxStep } from './outbox-step.ts';

export interface HandOut {
  readonly handed: readonly HandedMessage[];
  /** True if a suspect keeps this consumer from getting further messages. */
  readonly isBlocked: boolean;
}

const SUSPECT_LAPSES = 5;
/** This many pending messages without a key are a backlog. */
const BACKLOG = 64;

export function handOut(step: OutboxStep, request: Exchange): HandOut {
  const { entry, isRevised, store } = step;
  const { consumer, name, room } = request;
  const handed: HandedMessage[] = [];
  if (isPaused(store, name)) return { handed, isBlocked: false };
  if (isRevised && holdsSuspect(step, consumer)) return { handed, isBlocked: true };
  for (let bytes = 0; handed.length < room && bytes < REPLY_BYTES;) {
    const next = nextMessage(step, name, handed.length);
    if (next === undefined || next.dueMs > entry.timeMs) break;
    const isSuspect = isRevised && next.lapses >= SUSPECT_LAPSES;
    if (isSuspect && (request.runsSuspect === true || store.heldBy(consumer).size > 0)) {
      return { handed, isBlocked: true };
    }
    const { id, input, key, number } = next;
    const attempts = next.attempts + 1;
    store.change(number, { state: 'running', attempts, consumer, index: entry.index });
    if (isSuspect) return { handed: [[number, attempts, id, key, input, true]], isBlocked: true };
    handed.push([number, attempts, id, key, input]);
    bytes += bytesOf(input) + bytesOf(key);
  }
  return { handed, isBlocked: false };
}

function nextMessage(step: OutboxStep, name: string, slot: number): StoredMessage | undefined {
  const { entry, isRevised, store } = step;
  const keyed = isRevised ? store.firstWithKey(name) : undefined;
  const mayOvertake =
    keyed !== undefined && keyed.dueMs <= entry.timeMs && store.countWithoutKey(name) >= BACKLOG;
  // A hash takes the place of a counter of turns, which would have to be stored.
  return mayOvertake && foldValue(slot, entry.index) < 0 ? keyed : store.first(name);
}

function holdsSuspect({ store }: OutboxStep, consumer: string): boolean {
  const held = store.heldBy(consumer);
  if (held.size !== 1) return false;
  const [number = 0] = held;
  return (store.get(number) as StoredMessage).lapses >= SUSPECT_LAPSES;
}
