// Lists, retries and drops the dead messages of one machine. Even a list is a logged call, so only
// a caller who may write sees the inputs.
import type { WaitOptions } from '../../../contracts/index.ts';
import { checkArgument, checkOptions, TEXT, WAIT } from '../../../lib/check-arguments.ts';
import type { MessageError } from '../../definition/outbox-types.ts';
import { unwrap } from '../../envelopes/envelopes.ts';
import {
  callOutbox,
  type ListedMessage,
  MAX_DEAD_PER_CALL,
  type OperatorReply,
  type OperatorRequest,
  type OutboxProposer,
} from './outbox-calls.ts';

/** A dead letter: a message or a timer that gets no further attempt until it is retried. */
export interface DeadMessage {
  readonly id: string;
  readonly name: string;
  /** Later messages with this key wait for it. */
  readonly key: string | undefined;
  readonly input: unknown;
  /** How many attempts have begun, and how the last one ended. */
  readonly attempts: number;
  readonly error: MessageError | undefined;
  /** When it died, in ms since 1970. */
  readonly sinceMs: number;
  /** The function of the definition that has thrown. A retry runs only that function again. */
  readonly threwIn?: 'done' | 'failed';
  /** What the handler has returned, if `done` has thrown. */
  readonly result?: unknown;
  /** Only for a timer that has thrown: the ID that `context.after` returned. A retry runs it. */
  readonly timer?: number;
}

/** The dead letters of a machine. All methods need `write`; `timeoutMs` is for each page. */
export interface DeadMessages {
  /** Yields them in the order in which they were enqueued, and reads a page at a time. */
  list(options?: WaitOptions): AsyncIterableIterator<DeadMessage>;
  /**
   * Gives a message all its attempts again, or runs only its `done` or `failed` if that has thrown.
   * Resolves with false if the message is not dead.
   */
  retry(id: string, options?: WaitOptions): Promise<boolean>;
  /** Retries every dead message once, but no timer. Resolves with their number. */
  retryAll(options?: WaitOptions): Promise<number>;
  /** Runs every dead timer with this name once. Resolves with their number. */
  retryTimers(name: string, options?: WaitOptions): Promise<number>;
  /** Deletes a message; neither `done` nor `failed` runs. Resolves with false if it is not dead. */
  drop(id: string, options?: WaitOptions): Promise<boolean>;
}

const LISTED_PER_CALL = 200;
const NONE: OperatorReply = { count: 0, messages: [], next: undefined };

function opened({ input, outcome, ...rest }: ListedMessage): DeadMessage {
  const message = { ...rest, input: unwrap(input) };
  if (outcome === undefined) return message;
  const [threwIn, value] = outcome;
  return { ...message, threwIn, ...(threwIn === 'done' && { result: unwrap(value) }) };
}

async function call(proposer: OutboxProposer, request: OperatorRequest, options: WaitOptions) {
  return ((await callOutbox(proposer, request, options)) as OperatorReply | undefined) ?? NONE;
}

async function* pages(proposer: OutboxProposer, type: 'dead' | 'retry', options: WaitOptions) {
  const limit = type === 'dead' ? LISTED_PER_CALL : MAX_DEAD_PER_CALL;
  for (let after: number | undefined = 0; after !== undefined;) {
    const page = await call(proposer, { type, after, limit }, options);
    yield page;
    after = page.next;
  }
}

/** `stillDead` counts the retried messages whose `done` or `failed` has not succeeded. */
export async function retryDeadMessages(
  proposer: OutboxProposer,
  options: WaitOptions = {},
): Promise<{ readonly retried: number; readonly stillDead: number }> {
  const total = { retried: 0, stillDead: 0 };
  for await (const { count, stillDead = 0 } of pages(proposer, 'retry', options)) {
    total.retried += count;
    total.stillDead += stillDead;
  }
  return total;
}

/** Retries each timer by its ID, in the order of the list. */
export async function retryDeadTimers(
  proposer: OutboxProposer,
  name: string,
  options: WaitOptions = {},
): Promise<{ readonly retried: number; readonly stillDead: number }> {
  const total = { retried: 0, stillDead: 0 };
  const retry = ({ id }: ListedMessage) =>
    call(proposer, { type: 'retry', id, after: 0, limit: 1 }, options);
  for await (const { messages } of pages(proposer, 'dead', options)) {
    const timers = messages.filter((each) => each.timer !== undefined && each.name === name);
    for (const { count, stillDead = 0 } of await Promise.all(timers.map(retry))) {
      total.retried += count;
      total.stillDead += stillDead;
    }
  }
  return total;
}

export function deadMessagesOf(proposer: OutboxProposer): DeadMessages {
  const change = async (type: 'retry' | 'drop', id: string, options: WaitOptions = {}) => {
    checkArgument(`${type}: id`, id, TEXT);
    checkOptions(type, options, WAIT);
    return (await call(proposer, { type, id, after: 0, limit: 1 }, options)).count > 0;
  };
  return {
    async *list(options = {}) {
      checkOptions('list', options, WAIT);
      for await (const { messages } of pages(proposer, 'dead', options)) {
        for (const message of messages) yield opened(message);
      }
    },
    async retryAll(options = {}) {
      checkOptions('retryAll', options, WAIT);
      return (await retryDeadMessages(proposer, options)).retried;
    },
    async retryTimers(name, options = {}) {
      checkArgument('retryTimers: name', name, TEXT);
      checkOptions('retryTimers', options, WAIT);
      return (await retryDeadTimers(proposer, name, options)).retried;
    },
    retry: (id, options) => change('retry', id, options),
    drop: (id, options) => change('drop', id, options),
  };
}
