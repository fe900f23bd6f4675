// How an error from a command or a query reaches its caller, who may be on another member.
import { isNativeError } from 'node:util/types';
import { isObject } from '../../lib/check-arguments.ts';
import { uniqueIndexIn } from '../values/large-map/duplicate-error.ts';
import { type MachineReply, THREW } from './envelopes.ts';
import { constraintIn } from './violation-error.ts';

/**
 * An error that a command or a query of a defined machine has thrown, with its `name`, `message`
 * and `code`. The command has changed nothing. Failures of the cluster, such as timeouts, are
 * `CoxswainError`s instead.
 *
 * A refusal by coxswain itself within a command, such as a duplicate in a unique index, is a
 * `MachineError` too. Its `name` is `CoxswainError`, but it is no instance of that class.
 *
 * @category Defined machines
 */
export class MachineError extends Error {
  /** The `code` of the thrown error, if that was a string or a number. */
  readonly code: string | number | undefined;
  /** The name of the unique index of a `LargeMap`, if the command has tried to break one. */
  declare readonly uniqueIndex?: string;
  /** The field in `constraints`, or the name in `invariants`, that has refused the changes. */
  declare readonly constraint?: string;
  /** A copy of the thrown error's `data`, of up to 16 KiB. */
  declare readonly data?: unknown;

  constructor(name: string, message: string, code?: string | number, data?: unknown) {
    super(message);
    this.name = name;
    this.code = code;
    if (data !== undefined) this.data = data;
    const uniqueIndex = uniqueIndexIn(code, message);
    if (uniqueIndex !== undefined) this.uniqueIndex = uniqueIndex;
    const constraint = constraintIn(code, message);
    if (constraint !== undefined) this.constraint = constraint;
  }
}

/** Longer texts are cut, so that a reply always fits into a message and a session. */
const MAX_TEXT_LENGTH = 4096;
const MAX_CAUSES = 8;
const NO_MEMORY = 'ERR_MEMORY_ALLOCATION_FAILED';
/** The engine's whole messages, because any other error may quote what a customer has typed. */
const EXHAUSTED: readonly RegExp[] = [
  /^Maximum call stack size exceeded\.?$/,
  /^Array buffer allocation failed$/,
  /^WebAssembly\.\w+\(\): could not allocate memory$/,
];
const REGEXP_OVERFLOW =
  /^Invalid regular expression: \/.*: (?:Stack overflow|Maximum call stack size exceeded)$/s;
/** JavaScript and Node.js throw errors with these names, and reword them in some releases. */
const BUILT_IN = /^(Type|Range|Syntax|Reference|URI|Eval|Aggregate|Assertion|DataClone)Error$/;
const NOT_STORED = 'a session does not store the message of a built-in error; throw an Error';

/**
 * True for a stack overflow or a failed allocation, also as the cause of another error. Other
 * members may have had more room and finished the command. An error does not count if the wrapped
 * `input` contains its message or code, since a customer can type that text too.
 */
export function isExhaustion(thrown: unknown, input?: unknown): boolean {
  let error = thrown;
  for (let count = 0; count < MAX_CAUSES && isNativeError(error); count++) {
    const words = wordsOfExhaustion(error);
    if (words !== undefined && !hasText(input, words)) return true;
    error = error.cause;
  }
  return false;
}

function wordsOfExhaustion(error: Error): string | undefined {
  const { message, name } = error;
  if (Reflect.get(error, 'code') === NO_MEMORY) return NO_MEMORY;
  if (name === 'RangeError' && EXHAUSTED.some((text) => text.test(message))) return message;
  return name === 'SyntaxError' && REGEXP_OVERFLOW.test(message) ? message : undefined;
}

function hasText(wrapped: unknown, text: string): boolean {
  if (typeof wrapped === 'string') return wrapped.includes(text);
  if (wrapped instanceof Uint8Array) return Buffer.from(wrapped).includes(text);
  return isObject(wrapped) && Object.values(wrapped).some((each) => hasText(each, text));
}

/** True for the names of errors whose messages may differ between versions of Node.js. */
export function isBuiltInError(name: string): boolean {
  return BUILT_IN.test(name);
}

/** A reply that `isStored` must be the same on members with different versions of Node.js. */
export function replyToError(thrown: unknown, isStored: boolean): MachineReply {
  if (!isObject(thrown)) return [THREW, 'Error', clip(String(thrown)), undefined];
  const { code, message, name } = thrown as Readonly<Record<string, unknown>>;
  const ownName = typeof name === 'string' ? clip(name) : 'Error';
  const ownCode =
    typeof code === 'string' ? clip(code) : typeof code === 'number' ? code : undefined;
  if (isStored && BUILT_IN.test(ownName)) return [THREW, ownName, NOT_STORED, ownCode];
  return [THREW, ownName, typeof message === 'string' ? clip(message) : '', ownCode];
}

/** The default codec refuses half a surrogate pair. */
function clip(text: string): string {
  return text.slice(0, MAX_TEXT_LENGTH).replace(/\p{Surrogate}/gu, '\uFFFD');
}
