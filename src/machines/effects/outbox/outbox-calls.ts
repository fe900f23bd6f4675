// The calls with which consumers and operators reach an outbox. They have the empty name, like the
// migration, and a request as their input. Inputs and results in them are wrapped.
//
// Members of 0.3.0 refuse unknown types, but ignore unknown fields. So later additions are optional
// fields, which `isOutboxRequest` does not check: the rules ignore one that is malformed.
import type { Proposer, WaitOptions } from '../../../contracts/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import type { MessageError } from '../../definition/outbox-types.ts';
import { libraryCommand, type MachineCall, type MachineReply } from '../../envelopes/envelopes.ts';
import { openReply } from '../../envelopes/open-reply.ts';
import type { MessageOutcome } from './message-blocks.ts';

/**
 * How an attempt has ended.
 *
 * - `done`: the handler has returned the value.
 * - `unsaved`: it has returned what cannot be saved. The value says why.
 * - `threw`, `final`: the value is its error.
 * - `aborted`: it has not ended before its signal, so nobody knows whether it has worked. The
 *   code ERR_CLOSED in its error means that the consumer has stopped in an orderly way.
 */
export type AttemptEnd = readonly [
  number: number,
  attempt: number,
  how: 'done' | 'unsaved' | 'threw' | 'final' | 'aborted',
  value: unknown,
  id?: string,
];

export interface AttemptError extends MessageError {
  /** The delay from a `RetryAfterError`. */
  readonly delayMs?: number;
}

export type LeaseExtension = readonly [consumer: string, untilMs: number];

interface AnyRequest {
  /** The leader adds it. `hosting/supervision/kept-leases.ts` says why. */
  readonly kept?: readonly LeaseExtension[];
}

/** Renews a consumer's lease, ends attempts, and begins new ones, all in one entry. */
export interface Exchange extends AnyRequest {
  readonly type: 'exchange';
  readonly name: string;
  readonly consumer: string;
  /** Counts the consumer's exchanges. One whose outcome was unknown may arrive after the next. */
  readonly sequence: number;
  readonly leaseMs: number;
  readonly ended: readonly AttemptEnd[];
  /** How many messages it asks for. */
  readonly room: number;
  /** All attempts that it runs, if it may have missed a reply. The rest is taken back. */
  readonly running?: readonly number[] | undefined;
  /** The same attempts, by the IDs of their messages. */
  readonly runningIds?: readonly string[] | undefined;
  /** True if its process runs a suspect, and so must not get another. See `hand-out.ts`. */
  readonly runsSuspect?: boolean | undefined;
  /** True if the consumer reads `logged` in the reply. */
  readonly acceptsPart?: true;
  /** The leader sets it when it has shortened `ended`. */
  readonly isPartial?: true;
}

/** Concerns the dead letter `id`, or else up to `limit` of those after the number `after`. */
export interface OperatorRequest extends AnyRequest {
  readonly type: 'dead' | 'retry' | 'drop';
  readonly id?: string | undefined;
  readonly after: number;
  readonly limit: number;
  /** True if the message `id` may also be pending or running. */
  readonly inAnyState?: boolean;
  /** The leader adds it: it has no timers with these names, so their dead letters stay. */
  readonly unknownTimers?: readonly string[];
  /** The leader adds it to a retry without `id`, which then concerns no timer. */
  readonly skipsTimers?: boolean;
}

export type OutboxProposer = Pick<Proposer<MachineCall, MachineReply>, 'propose'>;

export type OutboxRequest = Exchange | OperatorRequest;

export type HandedMessage = readonly [
  number: number,
  attempt: number,
  id: string,
  key: string | undefined,
  input: unknown,
  isSuspect?: true,
];

export interface ExchangeReply {
  readonly handed: readonly HandedMessage[];
  /** How many messages the consumer holds now, or -1 if it must say which ones it runs. */
  readonly held: number;
  /** Those of `running` or `runningIds` that it no longer holds, or that are cancelled. */
  readonly lost: readonly (number | string)[];
  /** The log time of the entry, and when the next exchange could get a message. */
  readonly timeMs: number;
  readonly dueMs: number | undefined;
  /** True if a suspect keeps it from getting messages. Undefined under the first rules. */
  readonly isBlocked?: boolean;
  /** How many of `ended` the entry holds, unless it holds all. */
  readonly logged?: number;
}

/** What has become of a request to cancel or retry one message. */
export type MessageChange = 'changed' | 'unknown' | 'running' | 'due' | 'threw' | 'undeclared';

export interface OperatorReply {
  readonly count: number;
  /** Only for the type `dead`. */
  readonly messages: readonly ListedMessage[];
  /** The `after` of the next request, if more may follow. */
  readonly next: number | undefined;
  /** Only if `inAnyState` was honoured. */
  readonly change?: MessageChange;
  /** How many of the retried messages are still dead, if any are. */
  readonly stillDead?: number;
}

export interface ListedMessage {
  readonly id: string;
  readonly name: string;
  readonly key: string | undefined;
  readonly input: unknown;
  readonly attempts: number;
  readonly error: MessageError | undefined;
  readonly sinceMs: number;
  readonly outcome?: MessageOutcome;
  readonly timer?: number;
}

/**
 * The answer to a consumer's live query. It differs whenever another message is the next one.
 * `dueMs` is in log time, and 0 for a new message. Members of 0.3.0 omit the last two fields.
 */
export type Outlook = readonly [
  dueMs: number | undefined,
  number: number,
  index: number,
  /** Since when the next message has been due, in log time. */
  sinceMs?: number,
  /** The IDs of the messages that were cancelled while they run. */
  cancelled?: readonly string[],
];

/** A reply gets no further message once it has this size. */
export const REPLY_BYTES: number = 512 * 1024;
export const MAX_CONCURRENCY = 10_000;
export const MAX_DEAD_PER_CALL = 1000;

/** Resolves with undefined if the machine has never had a message. */
export async function callOutbox(
  proposer: OutboxProposer,
  request: OutboxRequest,
  options?: WaitOptions,
): Promise<unknown> {
  const { index, result } = await proposer.propose(libraryCommand(request), options);
  return openReply('outbox', result, index);
}

/** A request may come from any proposer, and be anything. */
export function isOutboxRequest(given: unknown): given is OutboxRequest {
  if (!isPlainObject(given)) return false;
  const { after, consumer, ended, id = '', leaseMs, limit, name, room, running = [] } = given;
  if (given['type'] !== 'exchange') {
    const isKnown = ['dead', 'retry', 'drop'].includes(given['type'] as string);
    return isKnown && typeof id === 'string' && isCount(after) && isCount(limit, MAX_DEAD_PER_CALL);
  }
  return (
    typeof name === 'string' &&
    typeof consumer === 'string' &&
    isCount(given['sequence']) &&
    isCount(leaseMs, 2 ** 31) &&
    isCount(room, MAX_CONCURRENCY) &&
    Array.isArray(running) &&
    running.every((number) => isCount(number)) &&
    Array.isArray(ended) &&
    ended.every(isAttemptEnd)
  );
}

function isAttemptEnd(given: unknown): boolean {
  if (!Array.isArray(given) || !isCount(given[0]) || !isCount(given[1])) return false;
  const [, , how, value] = given;
  if (how === 'done') return true;
  if (!['unsaved', 'threw', 'final', 'aborted'].includes(how) || !isPlainObject(value))
    return false;
  const { code, message, name } = value;
  const isCode = ['undefined', 'string', 'number'].includes(typeof code);
  return isCode && typeof name === 'string' && typeof message === 'string';
}

function isCount(given: unknown, most: number = Number.MAX_SAFE_INTEGER): boolean {
  return Number.isSafeInteger(given) && (given as number) >= 0 && (given as number) <= most;
}
