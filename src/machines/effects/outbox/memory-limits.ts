// Limits the memory of the errors and results that an outbox stores.
//
// The problem: the quota of a machine admits a message by the size of its input. Errors and results
// arrive later, when they cannot be refused, and a backlog multiplies them.
//
// The rule: each kind has a fixed budget, which is the same on every member. Errors get shorter as
// their budget runs out. Results are worth more, so no further handler starts until an operator
// has dealt with the dead letters that hold them.

import type { MessageError } from '../../definition/outbox-types.ts';
import { bytesOf } from '../../values/fold-value.ts';
import type { MessageOutcome } from './message-blocks.ts';
import type { MessageStore } from './message-store.ts';
import type { OutboxStep } from './outbox-step.ts';

const MIB = 1024 * 1024;
const WHOLE_ERRORS_BYTES = 2 * MIB;
const SHORT_ERRORS_BYTES = 8 * MIB;
const SHORT_LENGTH = 200;
const OMITTED: MessageError = {
  name: 'Error',
  message: 'not stored: too many errors',
  code: undefined,
};
/** For the messages with one name. */
const PAUSING_OUTCOMES_BYTES = 8 * MIB;
/** For the whole machine. The handlers that are running when a pause begins can reach it. */
const MAX_OUTCOMES_BYTES = 32 * MIB;

export function errorToStore(
  { isRevised, store }: Pick<OutboxStep, 'isRevised' | 'store'>,
  error: MessageError,
): MessageError {
  if (!isRevised || store.errorBytes < WHOLE_ERRORS_BYTES) return error;
  if (store.errorBytes >= SHORT_ERRORS_BYTES) return OMITTED;
  const { code, message, name } = error;
  const shortCode = typeof code === 'string' ? shortened(code) : code;
  return { name: shortened(name), message: shortened(message), code: shortCode };
}

/** Returns undefined if there is no room. */
export function outcomeToStore(
  store: MessageStore,
  [how, value]: MessageOutcome,
): MessageOutcome | undefined {
  if (store.outcomeBytes() + bytesOf(value) > MAX_OUTCOMES_BYTES) return undefined;
  // The bytes may be a view of a buffer that is much longer.
  return [how, value instanceof Uint8Array ? new Uint8Array(value) : value];
}

/** True while no message with this name is handed out. */
export function isPaused(store: MessageStore, name: string): boolean {
  return store.outcomeBytes(name) >= PAUSING_OUTCOMES_BYTES;
}

/** It copies the text, because a slice would keep the whole text in memory. */
function shortened(text: string): string {
  if (text.length <= SHORT_LENGTH) return text;
  return Buffer.from(`${text.slice(0, SHORT_LENGTH)}…`).toString();
}
