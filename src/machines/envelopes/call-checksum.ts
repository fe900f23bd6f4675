// The checksum that tells a repeat from another call with the same idempotency key.
//
// Records store it, so it must be the same in every release. It ignores what two encoders of one
// request may do differently: the order of fields, and fields that are undefined.
import { hash } from 'node:crypto';
import { isAnyArrayBuffer, isDate, isMap, isSet } from 'node:util/types';
import { inputOfCall, type MachineCall, nameOfCall, unwrap } from './envelopes.ts';

/** A longer text is replaced by its hash, so that the cost stays linear in the input. */
const MAX_TEXT_LENGTH = 256;

/** The first 48 bits of a SHA-256 of the command's name and input. */
export function checksumOfInput(call: MachineCall): number {
  const wrapped = inputOfCall(call);
  const input = wrapped instanceof Uint8Array ? unwrap(wrapped) : wrapped;
  const text = JSON.stringify(nameOfCall(call)) + textOf(input, new Map());
  return Number.parseInt(hash('sha256', text, 'hex').slice(0, 12), 16);
}

/** An input may hold one object many times, or hold itself. */
function textOf(value: unknown, known: Map<object, string>): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return `${value}`;
  let text = known.get(value);
  if (text !== undefined) return text;
  known.set(value, '^');
  text = textOfObject(value, known);
  if (text.length > MAX_TEXT_LENGTH) text = `#${hash('sha256', text, 'base64url')}`;
  known.set(value, text);
  return text;
}

function textOfObject(value: object, known: Map<object, string>): string {
  if (Object.getPrototypeOf(value) !== Object.prototype) {
    if (isDate(value)) return `date(${value.getTime()})`;
    if (isMap(value)) return `map${textOf([...value], known)}`;
    if (isSet(value)) return `set${textOf([...value], known)}`;
    if (isAnyArrayBuffer(value)) return textOf(new Uint8Array(value), known);
    if (ArrayBuffer.isView(value)) return `bytes(${hash('sha256', value as Uint8Array, 'hex')})`;
  }
  let text = Array.isArray(value) ? `${value.length}{` : '{';
  for (const field of Object.keys(value).sort()) {
    const item: unknown = Reflect.get(value, field);
    if (item !== undefined) text += `${JSON.stringify(field)}:${textOf(item, known)},`;
  }
  return `${text}}`;
}
