// The commands and results of a defined machine. They are plain values, so the default codec
// carries them, also inside the commands of a combined machine.
import { decodeValue, encodeValue } from '../msgpackr/index.ts';

/**
 * A call of a defined machine as it is logged. It carries the version that added the command, so
 * that a member which does not know the name refuses it exactly when the others do.
 *
 * @category Defined machines
 */
export type MachineCall = readonly [name: string, since: number, input: unknown];

/**
 * The result of a `MachineCall` as it travels back, and as a session stores it.
 *
 * @category Defined machines
 */
export type MachineReply =
  | readonly [kind: 0, value: unknown]
  | readonly [kind: 1, name: string, message: string, code: string | number | undefined]
  | readonly [kind: 2, reason: string, message: string];

/** The function returned a value. */
export const RETURNED = 0;
/** The function threw an error. */
export const THREW = 1;
/** The library refused the call, or its result. */
export const REFUSED = 2;

export function isCall(value: unknown): value is MachineCall {
  if (!Array.isArray(value) || value.length !== 3) return false;
  return typeof value[0] === 'string' && Number.isSafeInteger(value[1]);
}

/** Returns a plain value that shares nothing with `value`. Throws `UnsupportedValue`. */
export function wrap(value: unknown, root: string): unknown {
  return encodeValue(value, root);
}

export function unwrap(wrapped: unknown): unknown {
  return wrapped instanceof Uint8Array ? decodeValue(wrapped) : wrapped;
}
