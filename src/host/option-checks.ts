// Checks for nested options, whose errors show a refused list or object with its contents. That
// needs `node:util`, which `lib/check-arguments.ts` may not import. The wording is the same.

import { inspect } from 'node:util';
import type { Member } from '../contracts/index.ts';
import type { CoxswainError } from '../errors.ts';
import {
  isObject,
  isPlainObject,
  withMethods,
  withoutCredentials,
} from '../lib/check-arguments.ts';
import { clip } from '../lib/clip.ts';
import { invalidArgument } from '../lib/error-helpers.ts';

/** An error shows at most this many characters of the refused value. */
const MAX_SHOWN = 200;
const HALF_PAIR = /\p{Surrogate}/u;
const SECRET_NAME = /secret|token|password|passphrase/i;
const HIDDEN = '(not shown)';

export function invalidOption(name: string, value: unknown, accepted: string): CoxswainError {
  const shown = inspect(withoutSecrets(value, 2), {
    depth: 1,
    breakLength: Infinity,
    compact: true,
    maxArrayLength: 5,
    maxStringLength: 80,
  });
  const clipped = clip(shown, MAX_SHOWN);
  return invalidArgument(`${name} is ${clipped}; accepted: ${accepted}`);
}

/** Returns a copy for an error to show, down to `depth` levels of lists and objects. */
function withoutSecrets(value: unknown, depth: number): unknown {
  if (typeof value === 'string') return withoutCredentials(value);
  if (value instanceof URL) return { href: withoutCredentials(value.href) };
  if (depth === 0) return value;
  if (Array.isArray(value)) return value.map((item) => withoutSecrets(item, depth - 1));
  if (!isPlainObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => {
    return [name, SECRET_NAME.test(name) ? HIDDEN : withoutSecrets(field, depth - 1)];
  });
  return Object.fromEntries(fields);
}

export function checkObject(name: string, value: unknown): void {
  if (!isObject(value)) throw invalidOption(name, value, 'an object');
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
  const { accepted, accepts } = withMethods(...methods);
  if (!accepts(value)) throw invalidOption(name, value, accepted);
}

/** Throws ERR_INVALID_OPTION unless `member` is an { id, address }. */
export function checkMember(name: string, member: Member): void {
  checkObject(name, member);
  checkText(`${name}.id`, member.id, 255);
  checkText(`${name}.address`, member.address, 1024);
}
