// What the rules of an outbox work with while they apply one entry.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { CheckedMessage } from '../../definition/check-definition.ts';
import type { MessageOutcome, StoredMessage } from './message-blocks.ts';
import type { MessageStore } from './message-store.ts';

export type MessageKinds = Pick<ReadonlyMap<string, CheckedMessage>, 'get' | 'has'>;

export interface OutboxStep {
  readonly store: MessageStore;
  readonly entry: ApplyContext;
  /**
   * True if every member follows the rule `revisedOutbox` at this entry. Otherwise the state and
   * the reply must be exactly those of 0.3.0, which ignores the newer fields of a request.
   */
  readonly isRevised: boolean;
  /** True if the errors of steps come from the log, and so are the same on every member. */
  readonly hasRecordedErrors: boolean;
  /** The messages that the active version declares. */
  readonly kinds: MessageKinds;
  /** Throws if the code lacks this message. */
  kindOf(name: string): CheckedMessage;
  /** Runs `done` or `failed`, if the definition has that function. Returns what it has thrown. */
  run(message: StoredMessage, outcome: MessageOutcome): { readonly error: unknown } | undefined;
  /** The same for the dead letter of a timer. */
  runTimer(letter: StoredMessage): { readonly error: unknown } | undefined;
  /** Is called with the position of each result or dead letter, before that is dealt with. */
  readonly reached: ((position: number) => void) | undefined;
}

type DueFields = Pick<StoredMessage, 'dueMs' | 'index' | 'wallMs'>;

export function dueIn(
  delayMs: number,
  { index, timeMs, wallMs = timeMs }: ApplyContext,
): DueFields {
  return { index, dueMs: timeMs + delayMs, wallMs: wallMs + delayMs };
}

/** Keys take turns: the next message with this key goes to the back of the queue. */
export function remove(
  { entry, isRevised, store }: Pick<OutboxStep, 'entry' | 'isRevised' | 'store'>,
  number: number,
): void {
  const next = store.delete(number);
  if (next !== undefined && isRevised)
    store.change(next, { turn: entry.index, ...dueIn(0, entry) });
}
