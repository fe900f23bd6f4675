// The `data` of an error that a machine has thrown, on its way to the caller.
//
// The wrapped data is a fifth item in the reply. Releases up to 0.5.0 store and forward that item,
// and read only the first four. So no version is needed.
import { isObject } from '../../lib/check-arguments.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { type MachineReply, withErrorData, wrap } from '../envelopes/envelopes.ts';
import { copyOf } from '../recorder/index.ts';
import { encodedBytesOf } from './change-set.ts';

/** The log and the caller's session store the reply. */
const MAX_DATA_BYTES = 16 * 1024;

export interface ThrowingCall {
  readonly name: string;
  readonly error: unknown;
  readonly warn: (kind: string, message: string) => void;
}

const copies = new WeakMap<object, unknown>();

/**
 * Copies the data for `addErrorData`, and returns the error. The data may contain a table, which
 * can only be read until the command or query has ended.
 */
export function keepErrorData(error: unknown): unknown {
  if (!isObject(error)) return error;
  try {
    copies.set(error, copyOfData(error));
  } catch {
    // `addErrorData` tries again, and warns of the failure.
    copies.delete(error);
  }
  return error;
}

function copyOfData(error: object): unknown {
  return copyOf(Reflect.get(error, 'data'), 'data');
}

/** Returns the same reply if the error has no data, or if that data has to be dropped. */
export function addErrorData(
  reply: MachineReply,
  { error, name, warn }: ThrowingCall,
  roomBytes: number = MAX_DATA_BYTES,
): MachineReply {
  let reason: string;
  try {
    const data: unknown = isObject(error) ? (copies.get(error) ?? copyOfData(error)) : undefined;
    if (data === undefined) return reply;
    const wrapped = wrap(data, 'data');
    const maxBytes = Math.max(0, Math.min(roomBytes, MAX_DATA_BYTES));
    if (encodedBytesOf(wrapped) <= maxBytes) return withErrorData(reply, wrapped);
    reason = `the data takes more than ${maxBytes} bytes`;
  } catch (cause) {
    reason = messageOf(cause);
  }
  warn(`error data ${name}`, `an error from '${name}' is sent without its data: ${reason}`);
  return reply;
}
