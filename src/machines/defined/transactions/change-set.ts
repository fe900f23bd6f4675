// What the log holds for one call of a transactional machine. These lists are a stored format.
//
// A step is one run of a user's function. A call has several steps if timers fire before its
// command, if it ends several messages, or if it is a shared call. Each step has its own changes,
// and fails by itself.
//
// The outbox is the library's own code, so a change set holds the consumer's request, and every
// member serves that request again. In the place of `done` and `failed`, members take the next
// step. A list of the outbox's changes would have no bound: one lapsed lease may return thousands
// of messages.
import {
  type MachineCall,
  type MachineCallKind,
  type MachineReply,
  MIGRATE,
} from '../envelopes.ts';
import type { PlacedContext } from '../outbox/message-id.ts';
import type { OutboxRequest } from '../outbox/outbox-calls.ts';
import { repliesIn } from './shared-call.ts';

/** The calls that become change sets. `migrate` fires the timers that are due. */
export const RECORDED_CALLS: readonly MachineCallKind[] = ['command', 'migrate', 'outbox'];

export type LoggedChanges = readonly [
  /** The last entry that had changed the machine when the call ran. */
  base: number,
  /** The `context.index` of the first step. Each further step has the next number. */
  index: number,
  /** The log time at which the call ran, and how far the time of day was ahead of that. */
  timeMs: number,
  aheadMs: number,
  /** The name of the caller's token, or else the ID of the member that has proposed the call. */
  by: string,
  steps: readonly RecordedStep[],
  /** Undefined for a request to the outbox, whose reply each member computes. */
  reply: MachineReply | undefined,
  outbox?: readonly [request: OutboxRequest, policies: readonly RecordedPolicy[]] | undefined,
  /** The reply is then the list of the replies of all steps that are commands. */
  isShared?: true,
];

export const STEP_KINDS = ['command', 'timer', 'done', 'failed'] as const;

export type StepKind = (typeof STEP_KINDS)[number];

export type RecordedStep = readonly [
  /** Its position in `STEP_KINDS`. */
  kind: number,
  name: string,
  /**
   * The wrapped input, for the history. That of `done` and `failed` is the list of the message's
   * ID, key, wrapped input, and wrapped result or error. A long input is logged as its length.
   */
  input: readonly [unknown] | number,
  /** The changes of the state, in the format of `../recorder`. */
  rows: Uint8Array | undefined,
  effects: readonly RecordedEffect[],
  /** What a timer, `done` or `failed` has thrown. The error of a command is in the reply. */
  error?: RecordedError,
];

export const SET_TIMER = 0;
export const DELETE_TIMER = 1;
export const ENQUEUE = 2;

/** Timers and messages get their numbers in the order of these effects. */
export type RecordedEffect =
  | readonly [type: 0, dueMs: number, name: string, input: unknown, cause: string | undefined]
  | readonly [type: 1, timer: number]
  | readonly [type: 2, id: string, name: string, key: string | undefined, input: unknown];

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
  if (typeof value === 'string') return HEAD_BYTES + Buffer.byteLength(value);
  if (typeof value !== 'object' || value === null) return NUMBER_BYTES;
  if (value instanceof Uint8Array) return HEAD_BYTES + value.length;
  let bytes = HEAD_BYTES;
  if (Array.isArray(value)) for (const item of value) bytes += encodedBytesOf(item);
  else
    for (const key in value) bytes += encodedBytesOf(key) + encodedBytesOf(Reflect.get(value, key));
  return bytes;
}

/** The `context.index` that the change set has used up last. One without steps takes one too. */
export function lastStepOf([, index, , , , steps]: LoggedChanges): number {
  return index + Math.max(steps.length - 1, 0);
}

/** A call without its input, under whose name the change set is counted. */
export function titleOfChanges(set: LoggedChanges): MachineCall {
  const [kind = -1, name = ''] = set[5].at(-1) ?? [];
  return STEP_KINDS[kind] === 'command' && !isShared(set) ? [name, 1, undefined] : MIGRATE;
}

export function isShared(set: LoggedChanges): boolean {
  return set[8] === true;
}

/** The reply of the step at this position, if that step is a command. Commands come last. */
export function replyOfStep(set: LoggedChanges, at: number): MachineReply | undefined {
  const [, , , , , steps, reply] = set;
  if (STEP_KINDS[steps[at]?.[0] ?? -1] !== 'command') return undefined;
  return isShared(set) ? repliesIn(reply as MachineReply)?.at(at - steps.length) : reply;
}

/** The context of an entry, with the index of one of its steps. */
export function contextOfStep(entry: PlacedContext, index: number): PlacedContext {
  const { machineVersion, origin = '', session, term, timeMs, wallMs = timeMs } = entry;
  const random = () => entry.random();
  return { index, term, timeMs, wallMs, machineVersion, session, origin, random };
}
