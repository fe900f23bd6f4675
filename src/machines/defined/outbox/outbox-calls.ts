// The calls with which consumers and operators reach an outbox. They have the empty name, like the
// migration, and a request as their input. Inputs and results in them are wrapped.
import type { Proposer, WaitOptions } from '../../../contracts/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { libraryCommand, type MachineCall, type MachineReply } from '../envelopes.ts';
import { openReply } from '../open-reply.ts';
import type { MessageError } from './outbox-types.ts';

/**
 * How an attempt has ended.
 *
 * - `done`: the handler has returned the value.
 * - `unsaved`: it has returned what cannot be saved. The value says why.
 * - `threw`, `final`: the value is its error.
 * - `aborted`: it has not ended before its signal, so nobody knows whether it has worked.
 */
export type AttemptEnd = readonly [
  number: number,
  attempt: number,
  how: 'done' | 'unsaved' | 'threw' | 'final' | 'aborted',
  value: unknown,
];

/** Renews a consumer's lease, ends attempts, and begins new ones, all in one entry. */
export interface Exchange {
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
}

/** Concerns the dead message `id`, or else up to `limit` of those after the number `after`. */
export interface DeadRequest {
  readonly type: 'dead' | 'retry' | 'drop';
  readonly id?: string | undefined;
  readonly after: number;
  readonly limit: number;
}

export type OutboxProposer = Pick<Proposer<MachineCall, MachineReply>, 'propose'>;

export type OutboxRequest = Exchange | DeadRequest;

export type HandedMessage = readonly [
  number: number,
  attempt: number,
  id: string,
  key: string | undefined,
  input: unknown,
];

export interface ExchangeReply {
  readonly handed: readonly HandedMessage[];
  /** How many messages the consumer holds now. */
  readonly held: number;
  /** Those of `running` that it no longer holds. */
  readonly lost: readonly number[];
  /** The log time of the entry, and when the next exchange could get a message. */
  readonly timeMs: number;
  readonly dueMs: number | undefined;
}

export interface DeadReply {
  readonly count: number;
  /** Only for the type `dead`. */
  readonly messages: readonly ListedMessage[];
  /** The `after` of the next request, if more may follow. */
  readonly next: number | undefined;
}

export interface ListedMessage {
  readonly id: string;
  readonly name: string;
  readonly key: string | undefined;
  readonly input: unknown;
  readonly attempts: number;
  readonly error: MessageError | undefined;
  readonly sinceMs: number;
}

/**
 * The answer to a consumer's live query. It differs whenever another message is the next one.
 * `dueMs` is in log time, and 0 for a new message.
 */
export type Outlook = readonly [dueMs: number | undefined, number: number, index: number];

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
