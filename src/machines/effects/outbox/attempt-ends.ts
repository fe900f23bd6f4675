// What happens to a message when an attempt ends, or when its consumer is gone.
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import type { MessageError } from '../../definition/outbox-types.ts';
import { errorIn } from '../../envelopes/envelopes.ts';
import { isBuiltInError, replyToError } from '../../envelopes/machine-error.ts';
import { foldValue } from '../../values/fold-value.ts';
import { errorToStore, outcomeToStore } from './memory-limits.ts';
import type { MessageOutcome, StoredMessage } from './message-blocks.ts';
import type { MessageStore } from './message-store.ts';
import type { AttemptEnd, AttemptError } from './outbox-calls.ts';
import { dueIn, type OutboxStep, remove } from './outbox-step.ts';
import { isRetryDelay } from './retry-after-error.ts';

/** A message that ends its consumer's process would otherwise do so for ever. */
const MAX_LAPSES = 10;
/** From this lapse on, random delays part such a message from those that were running with it. */
export const FIRST_DELAYED_LAPSE = 3;
const LAPSE_DELAYS = { firstMs: 1000, maxMs: 60_000 };
/** Keeps a dead letter smaller than the largest input. */
const MAX_REMEMBERED_IDS = 10_000;
const LAPSED: MessageError = {
  name: 'Error',
  message: 'its consumer has gone before the handler ended, so the attempt may have worked',
  code: 'ERR_TIMEOUT',
};

/** A result counts only from the consumer that still holds that attempt. */
export function endAttempt(step: OutboxStep, consumer: string, end: AttemptEnd): void {
  const [sentNumber, attempt, how, value, id] = end;
  const { entry, isRevised, store } = step;
  // The number is the quicker way, but after a repair or a restore it may be another message's.
  let message = store.get(sentNumber);
  if (isRevised && typeof id === 'string' && message?.id !== id) message = store.find(id);
  if (message?.consumer !== consumer || message.attempts !== attempt) return;
  const { number } = message;
  // A result that is sent again may be that of an earlier message with this chosen ID.
  if (message.cause !== undefined && number !== sentNumber) return;
  if (message.isCancelled) return remove(step, number);
  const kind = step.kindOf(message.name);
  if (how === 'done' || (how === 'unsaved' && kind.done === undefined)) {
    return conclude(step, message, ['done', value]);
  }
  const { code, delayMs: chosenMs, message: text, name } = value as AttemptError;
  const error = { name, message: text, code };
  if (how === 'aborted') {
    if (!isRevised || code !== 'ERR_CLOSED') return lapse(step, number, error);
    // An orderly stop is neither a failure nor a crash. The message keeps its place in the queue.
    store.change(number, { state: 'pending', consumer: undefined, index: entry.index });
    return;
  }
  const failures = message.failures + 1;
  const isRetried = how === 'threw' && failures < kind.attempts;
  // A handler whose result cannot be saved has worked, so `failed` would be wrong.
  if (!isRetried && how !== 'unsaved' && kind.failed !== undefined) {
    return conclude(step, message, ['failed', error]);
  }
  const usualMs = retryDelayMs(failures, kind.delays, 1 - jitterOf(message, failures) / 4);
  const delayMs = isRevised && isRetryDelay(chosenMs) ? Math.ceil(chosenMs) : usualMs;
  store.change(number, {
    state: isRetried ? 'pending' : 'dead',
    consumer: undefined,
    error: errorToStore(step, error),
    failures,
    // The consumer has survived this attempt, so the message is no longer suspected.
    lapses: isRevised ? 0 : message.lapses,
    ...dueIn(isRetried ? delayMs : 0, entry),
  });
}

/** Runs `done` or `failed`. If that throws, the message stays as a dead letter with its outcome. */
export function conclude(step: OutboxStep, message: StoredMessage, outcome: MessageOutcome): void {
  const { entry, isRevised, store } = step;
  const { lastNumber } = store;
  const failure = step.run(message, outcome);
  const isRetry = message.outcome !== undefined;
  if (isRetry) deleteRepeats(store, lastNumber, outcome);
  if (failure === undefined || !isRevised) return remove(step, message.number);
  const stored = isRetry ? outcome : outcomeToStore(store, outcome);
  const lost = stored ? '' : ' (no room to keep the result: a retry runs the handler)';
  const subject = `outbox.${message.name}.${outcome[0]} threw${lost}`;
  const error = errorOfStep(subject, failure.error, step.hasRecordedErrors);
  store.change(message.number, {
    state: 'dead',
    consumer: undefined,
    error: errorToStore(step, error),
    outcome: stored && withEnqueued(store, lastNumber, stored),
    ...dueIn(0, entry),
  });
}

/** Nobody knows whether such an attempt has worked, so it never leads to `failed`. */
export function lapse(step: OutboxStep, number: number, cause: MessageError = LAPSED): void {
  const { entry, store } = step;
  const message = store.get(number) as StoredMessage;
  if (message.isCancelled) return remove(step, number);
  const lapses = message.lapses + 1;
  const state = lapses < MAX_LAPSES ? 'pending' : 'dead';
  const delays = state === 'pending' ? lapses + 1 - FIRST_DELAYED_LAPSE : 0;
  const delayMs = delays > 0 ? retryDelayMs(delays, LAPSE_DELAYS, jitterOf(message, lapses)) : 0;
  const error = errorToStore(step, cause);
  store.change(number, { state, lapses, error, consumer: undefined, ...dueIn(delayMs, entry) });
}

function* enqueuedAfter(store: MessageStore, lastNumber: number): Generator<StoredMessage, void> {
  for (let number = lastNumber + 1; number <= store.lastNumber; number++) {
    const message = store.get(number);
    if (message !== undefined) yield message;
  }
}

/** A message from an earlier run may have ended by now, and its own `done` must not run twice. */
function deleteRepeats(store: MessageStore, lastNumber: number, outcome: MessageOutcome): void {
  const earlier = new Set(outcome[2]);
  for (const { id, number } of enqueuedAfter(store, lastNumber)) {
    if (earlier.has(id)) store.delete(number);
  }
}

function withEnqueued(
  store: MessageStore,
  lastNumber: number,
  [how, value, earlier = []]: MessageOutcome,
): MessageOutcome {
  const added = Array.from(enqueuedAfter(store, lastNumber), ({ id }) => id);
  const enqueued = [...earlier, ...added].slice(0, MAX_REMEMBERED_IDS);
  return enqueued.length > 0 ? [how, value, enqueued] : [how, value];
}

/** All members must store the same error, but versions of Node.js word theirs differently. */
export function errorOfStep(subject: string, thrown: unknown, isRecorded: boolean): MessageError {
  const { code, message, name } = errorIn(replyToError(thrown, false)) as MessageError;
  const isPortable = isRecorded || !isBuiltInError(name);
  const text = isPortable ? message : `a ${name}, whose text is in the log output of the members`;
  return { name, message: `${subject}: ${text}`, code };
}

/** From 0 to 1. The ID decides it, so that the random numbers of `done` do not depend on it. */
function jitterOf({ id }: StoredMessage, round: number): number {
  return (foldValue(round, id) >>> 0) / 2 ** 32;
}
