// The commands and results of a defined machine. They are plain values, so the default codec
// carries them, also inside the commands of a combined machine.
//
// An input or a value is wrapped: bytes are from `msgpackr()`, and anything else stands for itself.

import { decodeValue, encodeValue, UnsupportedValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { NOT_PLAIN, plainCopy } from './plain-copy.ts';

/**
 * A call of a defined machine as it is logged. It carries the version that added the command, so
 * that a member which does not know the name refuses it exactly when the others do. A query
 * has 0 in that place. A fourth item marks the input as raw: it lists the fields that the caller's
 * schema ignores. The leader parses such an input, and never logs it. A fifth item is the
 * idempotency key. Releases without such keys take no call of that length.
 *
 * @category Defined machines
 */
export type MachineCall = readonly [
  name: string,
  since: number,
  input: unknown,
  ignored?: readonly (readonly [path: string, count: number])[] | undefined,
  idempotency?: readonly [key: string, checksum: number],
];

/** A caller's key, with the checksum of the command and its input. */
export type IdempotencyKey = NonNullable<MachineCall[4]>;

/** The path of a field that the caller's schema ignores, and in how many items of a collection. */
export type IgnoredField = NonNullable<MachineCall[3]>[number];

/**
 * The result of a `MachineCall` as it travels back, and as a session stores it.
 *
 * @category Defined machines
 */
export type MachineReply =
  | readonly [kind: 0, value: unknown]
  | ThrownReply
  | readonly [kind: 2, reason: 'version' | 'unknown' | 'malformed' | 'result', message: string]
  | readonly [kind: 2, reason: 'reused' | 'purged', message: string]
  | readonly [kind: 2, reason: 'result', message: string, isWithheld: true]
  | readonly [kind: 3, digits: string];

/** `error-data.ts` describes `data`. */
type ThrownReply = readonly [
  kind: 1,
  name: string,
  message: string,
  code: string | number | undefined,
  data?: unknown,
];

/** The function returned a value. */
export const RETURNED = 0;
/** The function threw an error. */
export const THREW = 1;
/** The library refused the call, or its result. */
export const REFUSED = 2;
/** The function returned a small bigint. Every member creates a reply, and digits are cheap. */
export const RETURNED_BIGINT = 3;

const SMALL_BIGINT = 2n ** 64n;
/** A longer input travels as bytes, for which a member has the same limits as for JSON. */
const MAX_PLAIN_ITEMS = 2048;

/** Stands in a query where a command has `since`. */
export const QUERY = 0;
export const MALFORMED: MachineReply = [
  REFUSED,
  'malformed',
  'this is no call of a defined machine; call it through on(proposer)',
];
/** The answer for a change set that was computed from another state than the one that it meets. */
export const STALE: MachineReply = [
  REFUSED,
  'unknown',
  'the state has changed since the leader ran this call, so the call was not applied; retry it',
];
export const KEY_REUSED: MachineReply = [
  REFUSED,
  'reused',
  'this idempotency key was used for another command or input. Give each request its own key',
];
export const RESULT_PURGED: MachineReply = [
  REFUSED,
  'purged',
  'the first call with this idempotency key was applied, but a purge has removed its result',
];
export const KEYS_NOT_ACTIVE: MachineReply = [REFUSED, 'unknown', needsUpgrade('idempotencyKey')];
/** The limit for an idempotency key, and for the ID that a command gives to a message. */
export const MAX_ID_BYTES = 255;
/** No function has the empty name, so the calls of the library take it. `kindOfCall` lists them. */
const LIBRARY = '';
export const MIGRATE: MachineCall = [LIBRARY, 1, undefined];
export const DESCRIBE: MachineCall = [LIBRARY, QUERY, undefined];
/** The name with which a consumer watches the outlook. */
export const OUTLOOK: string = LIBRARY;

/**
 * - `command`, `query`: runs a function of the definition.
 * - `migrate`: a command that only lets the state migrate, or a transactional machine fire timers.
 * - `patch`: a command with an operator's change of the state.
 * - `outbox`: a command from a consumer, or about dead letters.
 * - `describe`: the query whose answer is a `MachineDescription`.
 * - `outlook`: the query for the next message. Its input is the name of the message.
 */
export type MachineCallKind =
  'command' | 'query' | 'migrate' | 'patch' | 'outbox' | 'describe' | 'outlook';

export interface ThrownError {
  readonly name: string;
  readonly message: string;
  readonly code: string | number | undefined;
}

export interface CallRefusal {
  readonly reason: Extract<MachineReply, { 0: typeof REFUSED }>[1];
  readonly message: string;
  readonly isWithheld: boolean;
}

export interface MachineDescription {
  /** The version to which the member's state has been migrated. */
  readonly version: number;
  /** The commands in the member's code, active or not. */
  readonly commands: readonly string[];
  /** The version that each of those commands needs. */
  readonly since: readonly number[];
  /** True once every member can parse a raw input, and takes idempotency keys. */
  readonly takesRaw?: boolean;
}

/** Throws ERR_COMMAND_ENCODING. */
export function callOf(name: string, since: number, input: unknown, machine?: string): MachineCall {
  try {
    return [name, since, wrap(input, 'input', true)];
  } catch (error) {
    if (!(error instanceof UnsupportedValue)) throw error;
    const details = { outcome: 'not-applied', cause: error } as const;
    const remedy = error.remedy === undefined ? '' : `; ${error.remedy}`;
    const message = `${subjectOf(machine, name)}: ${error.message}${remedy}`;
    throw new CoxswainError('ERR_COMMAND_ENCODING', message, details);
  }
}

export function rawCallOf(call: MachineCall, ignored: readonly IgnoredField[]): MachineCall {
  return [call[0], call[1], call[2], ignored];
}

export function keyedCallOf(call: MachineCall, key: IdempotencyKey): MachineCall {
  return [call[0], call[1], call[2], call[3], key];
}

export function libraryCommand(input: unknown): MachineCall {
  return [LIBRARY, 1, input];
}

/** Throws `UnsupportedValue`. */
export function replyOf(result: unknown): MachineReply {
  const isSmall = typeof result === 'bigint' && result < SMALL_BIGINT && result > -SMALL_BIGINT;
  return isSmall ? [RETURNED_BIGINT, String(result)] : [RETURNED, wrap(result, 'result')];
}

/**
 * The reply of a member that does not trust its own state. Other members have the result, which a
 * session gets by sending the command again. Earlier releases report an unknown outcome.
 */
export function withheld(message: string): MachineReply {
  return [REFUSED, 'result', message, true];
}

export function isWithheld(reply: unknown): reply is MachineReply {
  return Array.isArray(reply) && refusalIn(reply as never)?.isWithheld === true;
}

// The lists are read by position only here. A call may come from any proposer, and be anything.

export function nameOfCall(call: MachineCall): string {
  return call?.[0];
}

export function inputOfCall(call: MachineCall): unknown {
  return call[2];
}

/** Undefined unless the input is raw. */
export function ignoredOfCall(call: MachineCall): readonly IgnoredField[] | undefined {
  return call[3];
}

export function keyOfCall(call: MachineCall): IdempotencyKey | undefined {
  return call?.[4];
}

/** The version that added the command. */
export function sinceOfCall(call: MachineCall): number {
  return call[1];
}

export function kindOfCall(call: MachineCall): MachineCallKind {
  if (nameOfCall(call) !== LIBRARY) return isQuery(call) ? 'query' : 'command';
  const input = inputOfCall(call);
  if (isQuery(call)) return typeof input === 'string' ? 'outlook' : 'describe';
  if (input === undefined) return 'migrate';
  return isPlainObject(input) && input['type'] === 'patch' ? 'patch' : 'outbox';
}

/** True for the calls that name no function of the definition. */
export function isBuiltIn(call: MachineCall): boolean {
  return nameOfCall(call) === LIBRARY;
}

export function isQuery(call: MachineCall): boolean {
  return call?.[1] === QUERY;
}

export function kindOfReply(reply: MachineReply): MachineReply[0] | undefined {
  return Array.isArray(reply as unknown) ? reply[0] : undefined;
}

/** The wrapped value, or the digits of a bigint. Only for a function that has returned. */
export function valueOfReply(reply: MachineReply): unknown {
  return reply[1];
}

export function errorIn(reply: MachineReply): ThrownError | undefined {
  return reply?.[0] === THREW ? { name: reply[1], message: reply[2], code: reply[3] } : undefined;
}

export function withErrorData(reply: MachineReply, data: unknown): MachineReply {
  return reply[0] === THREW ? [THREW, reply[1], reply[2], reply[3], data] : reply;
}

export function errorDataIn(reply: MachineReply): unknown {
  return reply[0] === THREW ? reply[4] : undefined;
}

export function refusalIn(reply: MachineReply): CallRefusal | undefined {
  if (reply?.[0] !== REFUSED) return undefined;
  return { reason: reply[1], message: reply[2], isWithheld: reply[3] === true };
}

export function isCall(value: unknown): value is MachineCall {
  if (!Array.isArray(value)) return false;
  const isRaw = Array.isArray(value[3]);
  const isKeyed = isIdempotencyKey(value[4]) && (isRaw || value[3] === undefined);
  if (value.length !== (isKeyed ? 5 : isRaw ? 4 : 3)) return false;
  return typeof value[0] === 'string' && Number.isSafeInteger(value[1]);
}

function isIdempotencyKey(value: unknown): boolean {
  if (!Array.isArray(value) || value.length !== 2 || typeof value[0] !== 'string') return false;
  return value[0].length <= MAX_ID_BYTES && Number.isSafeInteger(value[1]);
}

/** Returns a plain value that shares nothing with `value`. Throws `UnsupportedValue`. */
export function wrap(value: unknown, root: string, isInput: boolean = false): unknown {
  const copy = plainCopy(value, isInput ? MAX_PLAIN_ITEMS : Number.POSITIVE_INFINITY);
  return copy === NOT_PLAIN ? encodeValue(value, root, { allowsGuards: isInput }) : copy;
}

/** Returns a value that the state may keep and change. Throws for what `wrap` did not return. */
export function unwrap(wrapped: unknown): unknown {
  if (typeof wrapped !== 'object' || wrapped === null) return wrapped;
  return wrapped instanceof Uint8Array ? decodeValue(wrapped) : copyTree(wrapped);
}

function copyTree(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyTree);
  if (!isPlainObject(value)) throw new TypeError('the input is not wrapped');
  const copy = { ...value };
  for (const key in copy) if (typeof copy[key] === 'object') copy[key] = copyTree(copy[key]);
  return copy;
}

/** How an error about a call begins. A machine has a name only in `openCluster`. */
export function subjectOf(machine: string | undefined, call: string): string {
  return machine === undefined ? call : `${machine}.${call}`;
}

/** The message for a feature that members of 0.8.0 lack. */
export function needsUpgrade(feature: string): string {
  return (
    `${feature} needs version 18 of the keys, which can become active once every member runs ` +
    'coxswain 0.9.0 or later. A held release also needs coxswain activate'
  );
}

/** Refuses a call whose version is not active. A member that lacks the call says the same. */
export function notActive(since: number, activeVersion: number): MachineReply {
  const message =
    `it needs version ${since} of the state machine, and version ${activeVersion} is in force; ` +
    'the version rises once every member runs code that has it';
  return [REFUSED, 'version', message];
}
