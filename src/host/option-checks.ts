// Checks that many options need. Each error names the option, its value and what is accepted.
import { inspect } from 'node:util';
import type { Member } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';

/** An error shows at most this many characters of the refused value. */
const MAX_SHOWN = 200;
const HALF_PAIR = /\p{Surrogate}/u;

export function invalidOption(name: string, value: unknown, accepted: string): CoxswainError {
  const shown = inspect(value, {
    depth: 1,
    breakLength: Infinity,
    compact: true,
    maxArrayLength: 5,
    maxStringLength: 80,
  });
  const clipped = shown.length > MAX_SHOWN ? `${shown.slice(0, MAX_SHOWN)}…` : shown;
  return new CoxswainError('ERR_INVALID_OPTION', `${name} is ${clipped}; accepted: ${accepted}`, {
    outcome: 'not-applied',
  });
}

export function checkObject(name: string, value: unknown): void {
  if (typeof value !== 'object' || value === null) throw invalidOption(name, value, 'an object');
}

export function checkText(name: string, value: unknown, maxBytes: number): void {
  const accepted = `a string of 1 to ${maxBytes} bytes, of whole characters`;
  if (typeof value !== 'string' || value === '') throw invalidOption(name, value, accepted);
  if (Buffer.byteLength(value) <= maxBytes && !HALF_PAIR.test(value)) return;
  throw invalidOption(name, value, accepted);
}

export function checkInteger(name: string, value: unknown, least: number, most: number): void {
  if (Number.isInteger(value) && (value as number) >= least && (value as number) <= most) return;
  throw invalidOption(name, value, `a whole number from ${least} to ${most}`);
}

export function checkBoolean(name: string, value: unknown): void {
  if (typeof value !== 'boolean') throw invalidOption(name, value, 'true or false');
}

export function checkFunctions(name: string, value: unknown, methods: readonly string[]): void {
  checkObject(name, value);
  const missing = methods.filter(
    (method) => typeof Reflect.get(value as object, method) !== 'function',
  );
  if (missing.length > 0) {
    throw invalidOption(name, value, `an object with the methods ${methods.join(', ')}`);
  }
}

/** Throws if `value` has an unknown property. The error shows its name after `prefix`. */
export function checkKnown(prefix: string, value: object, known: readonly string[]): void {
  for (const name of Object.keys(value)) {
    if (known.includes(name)) continue;
    const path = prefix.endsWith('.') ? prefix : '';
    const accepted = `the options ${known.map((each) => path + each).join(', ')}`;
    throw invalidOption(prefix + name, Reflect.get(value, name), accepted);
  }
}

/** Throws ERR_INVALID_OPTION unless `member` is an { id, address }. */
export function checkMember(name: string, member: Member): void {
  checkObject(name, member);
  checkText(`${name}.id`, member.id, 255);
  checkText(`${name}.address`, member.address, 1024);
}
