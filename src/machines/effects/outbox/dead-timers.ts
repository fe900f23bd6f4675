// A timer of a transactional machine that has thrown stays in the outbox, as a dead letter.
//
// Nothing retries it automatically: a timer does no I/O, so its error is seldom transient. The
// letter's ID follows from the timer's, so that `context.cancel` finds the letter. Otherwise a
// retry could release a hold that has been renewed since.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { PendingTimer } from '../timers.ts';
import { errorOfStep } from './attempt-ends.ts';
import { errorToStore } from './memory-limits.ts';
import type { StoredMessage } from './message-blocks.ts';
import type { MessageStore } from './message-store.ts';
import { addMessage } from './outbox.ts';
import { dueIn, type OutboxStep } from './outbox-step.ts';

const ID_PREFIX = 'timer-';

export function addDeadTimer(
  store: MessageStore,
  entry: ApplyContext,
  { cause, id, input, name }: PendingTimer,
  error: unknown,
): void {
  addMessage(store, entry, ID_PREFIX + id, { name, key: undefined, input }, 0);
  noteFailure(store, entry, store.change(store.lastNumber, { outcome: ['timer', cause] }), error);
}

/** Returns false if the timer has thrown again. */
export function retryDeadTimer(step: OutboxStep, letter: StoredMessage): boolean {
  const failure = step.runTimer(letter);
  if (failure === undefined) step.store.delete(letter.number);
  else noteFailure(step.store, step.entry, letter, failure.error);
  return failure === undefined;
}

/** `cause` is that of the running step. As in its first run, a timer cannot cancel itself. */
export function cancelDeadTimer(store: MessageStore, timer: number, cause?: string): boolean {
  const letter = store.dead.size === 0 ? undefined : store.find(ID_PREFIX + timer);
  if (letter === undefined || letter.outcome?.[1] === cause) return false;
  store.delete(letter.number);
  return true;
}

export function isIdOfDeadTimer(id: string): boolean {
  return id.startsWith(ID_PREFIX) && /^\d+$/.test(id.slice(ID_PREFIX.length));
}

/** The ID of the timer behind a dead letter. Undefined for a message. */
export function timerOf({ id, outcome }: StoredMessage): number | undefined {
  return outcome?.[0] === 'timer' ? Number(id.slice(ID_PREFIX.length)) : undefined;
}

function noteFailure(
  store: MessageStore,
  entry: ApplyContext,
  { attempts, name, number }: StoredMessage,
  thrown: unknown,
): void {
  const error = errorOfStep(`timers.${name} threw`, thrown, true);
  store.change(number, {
    state: 'dead',
    attempts: attempts + 1,
    error: errorToStore({ isRevised: true, store }, error),
    ...dueIn(0, entry),
  });
}
