// What the log holds for one call of a transactional machine. `logged-changes.ts` has the
// stored form. The lists of effects, errors and policies are stored as they are.
//
// A step is one run of a user's function. A call has several steps if timers fire before its
// command, if it ends several messages, or if it is a shared call. Each step has its own changes,
// and fails by itself.
//
// The outbox is the library's own code, so a change set holds the consumer's request, and every
// member serves that request again. In the place of `done` and `failed`, members take the next
// step. A list of the outbox's changes would have no bound: one lapsed lease may return thousands
// of messages.

import type { PlacedContext } from '../effects/outbox/message-id.ts';
import type { OutboxRequest } from '../effects/outbox/outbox-calls.ts';
import {
  type IdempotencyKey,
  type MachineCall,
  type MachineCallKind,
  type MachineReply,
  MIGRATE,
} from '../envelopes/envelopes.ts';
import { repliesIn } from './shared-call.ts';

/** The calls that become change sets. `migrate` fires the timers that are due. */
export const RECORDED_CALLS: readonly MachineCallKind[] = ['command', 'migrate', 'outbox'];

export interface ChangeSet {
  /** The last entry that had changed the machine when the call ran. */
  readonly base: number;
  /** The `context.index` of the first step. Each further step has the next number. */
  readonly index: number;
  /** The log time at which the call ran. */
  readonly timeMs: number;
  /** How far the time of day was ahead of the log time. */
  readonly aheadMs: number;
  /** The name of the caller's token, or else the ID of the member that has proposed the call. */
  readonly by: string;
  readonly steps: readonly RecordedStep[];
  /** Undefined for a request to the outbox, whose reply each member computes. */
  readonly reply: MachineReply | undefined;
  readonly outbox: RecordedRequest | undefined;
  /** If true, the reply is the list of the replies of all steps that are commands. */
  readonly isShared: boolean;
  /** Replaces the declarations in the machine's position. Only additions have it. */
  readonly declarations?: string | undefined;
}

export interface RecordedRequest {
  readonly request: OutboxRequest;
  readonly policies: readonly RecordedPolicy[];
}

export type StepKind = 'command' | 'timer' | 'done' | 'failed';

export interface RecordedStep {
  readonly kind: StepKind;
  readonly name: string;
  /**
   * The wrapped input, for the history. That of `done` and `failed` is the list of the message's
   * ID, key, wrapped input, and wrapped result or error. A long input is logged as its length.
   */
  readonly input: readonly [unknown] | number;
  /** The changes of the state, in the format of `../recorder`. */
  readonly rows: Uint8Array | undefined;
  readonly effects: readonly RecordedEffect[];
  /** What a timer, `done` or `failed` has thrown. The error of a command is in the reply. */
  readonly error: RecordedError | undefined;
}

export const SET_TIMER = 0;
export const DELETE_TIMER = 1;
export const ENQUEUE = 2;
/** The timer becomes a dead letter, with the error of the step. */
export const FAIL_TIMER = 3;
/** Like `SET_TIMER`, with a date in the place of a log time. */
export const SET_DATE = 4;
export const CANCEL_MESSAGE = 5;
/** Keeps the reply of the step for the repeats of its call. */
export const KEEP_REPLY = 6;

/** Timers and messages get their numbers in the order of these effects. */
export type RecordedEffect =
  | readonly [type: 0 | 4, dueMs: number, name: string, input: unknown, cause: string | undefined]
  | readonly [type: 1, timer: number]
  | readonly [
      type: 2,
      id: string,
      name: string,
      key: string | undefined,
      input: unknown,
      cause?: string,
    ]
  | readonly [type: 3, timer: number, cause: string]
  | readonly [type: 5, id: string]
  | readonly [type: 6, key: IdempotencyKey, ttlMs: number];

export type RecordedError = readonly [
  name: string,
  message: string,
  code: string | number | undefined,
  stack: string | undefined,
];

/** The settings that the leader's definition has for the messages with this name. */
export type RecordedPolicy = readonly [
  name: string,
  attempts: number,
  firstDelayMs: number,
  maxDelayMs: number,
  hasDone: boolean,
  hasFailed: boolean,
];

/** A longer input is not logged. */
export const MAX_LOGGED_INPUT_BYTES = 4096;

/** The most bytes that MessagePack takes for a number, or for the head of any other value. */
const NUMBER_BYTES = 9;
const HEAD_BYTES = 5;

/** The length of a wrapped value in MessagePack, or slightly more. */
export function encodedBytesOf(value: unknown): number {
  if (typeof value === 'string') return bytesOfText(value);
  if (typeof value !== 'object' || value === null) return NUMBER_BYTES;
  let bytes = HEAD_BYTES;
  if (Array.isArray(value)) for (const item of value) bytes += encodedBytesOf(item);
  else if (value instanceof Uint8Array) bytes += value.length;
  else {
    const fields = value as Record<string, unknown>;
    for (const key in fields) bytes += bytesOfText(key) + encodedBytesOf(fields[key]);
  }
  return bytes;
}

/** A loop counts a short text faster than a call of the runtime. */
function bytesOfText(text: string): number {
  let units = text.length > 24 ? 0x80 : 0;
  for (let at = 0; at < text.length && units < 0x80; at++) units |= text.charCodeAt(at);
  return HEAD_BYTES + (units < 0x80 ? text.length : Buffer.byteLength(text));
}

/** The `context.index` that the change set has used up last. One without steps takes one too. */
export function lastStepOf({ index, steps }: ChangeSet): number {
  return index + Math.max(steps.length - 1, 0);
}

/** A call without its input, under whose name the change set is counted. */
export function titleOfChanges({ isShared, steps }: ChangeSet): MachineCall {
  const last = steps.at(-1);
  return last?.kind === 'command' && !isShared ? [last.name, 1, undefined] : MIGRATE;
}

/** The reply of the step at this position, if that step is a command. Commands come last. */
export function replyOfStep(set: ChangeSet, at: number): MachineReply | undefined {
  const { isShared, reply, steps } = set;
  if (steps[at]?.kind !== 'command') return undefined;
  return isShared ? repliesIn(reply as MachineReply)?.at(at - steps.length) : reply;
}

/** The context of an entry, with the index of one of its steps. */
export function contextOfStep(entry: PlacedContext, index: number): PlacedContext {
  const { machineVersion, origin = '', session, term, timeMs, wallMs = timeMs } = entry;
  const random = () => entry.random();
  return { index, term, timeMs, wallMs, machineVersion, session, origin, random };
}
