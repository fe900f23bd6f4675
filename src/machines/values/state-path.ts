// The path of a value in a state, such as `bookings/4711/seat`.
//
// A step is a key, with `~0` for `~` and `~1` for `/` as in a JSON Pointer (RFC 6901). Maps and
// sets have other keys too, for which there are three more forms:
//
//   ~=12   the key in typed JSON
//   ~#3    the value at this position, if its key is an object
//   ~^3    that key
import { clip } from '../../lib/clip.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';

/** A path that is only turned into text when somebody needs it. */
export interface PathNode {
  readonly parent: PathNode | string;
  readonly key: unknown;
  readonly position: number;
  readonly isKey?: boolean;
}

export type LazyPath = PathNode | string;

/** Such a key would not survive a terminal or UTF-8. */
const NEEDS_QUOTES = /^$|[\p{Cc}\p{Surrogate}]/u;
const MAX_SHOWN = 300;

export function stepsOf(path: string): readonly string[] {
  return path.split('/').filter((step) => step !== '');
}

/** Refuses a path from a request that lacks a key between two slashes. */
export function requireSteps(path: string): void {
  if (path.includes('//')) throw emptyStep(path);
}

export function emptyStep(path: string): Error {
  const advice = 'is a key missing? The empty key is written as ~=""';
  return invalidArgument(`the path ${titleOfPath(path)} has an empty step; ${advice}`);
}

export function unescapeStep(step: string): string {
  return step.replaceAll('~1', '/').replaceAll('~0', '~');
}

/** With `from`, only the steps after that. */
export function textOfPath(path: LazyPath, from: LazyPath = ''): string {
  const steps: string[] = [];
  let node = path;
  for (; node !== from && typeof node !== 'string'; node = node.parent)
    steps.push(textOfStep(node));
  if (node !== from && node !== '') steps.push(node as string);
  return steps.reverse().join('/');
}

/** How a message names the value. */
export function titleOfPath(path: LazyPath): string {
  return clip(textOfPath(path), MAX_SHOWN) || 'the state';
}

/** Typed JSON for anything but an object. */
export function primitiveJson(value: unknown): string {
  if (value === undefined) return '{"$undefined":true}';
  if (typeof value === 'bigint') return `{"$bigint":"${value}"}`;
  if (Object.is(value, -0)) return '{"$number":"-0"}';
  if (typeof value === 'number' && !Number.isFinite(value)) return `{"$number":"${value}"}`;
  return JSON.stringify(value);
}

export function isPrimitive(value: unknown): boolean {
  return value === null || !['object', 'function', 'symbol'].includes(typeof value);
}

export function textOfStep({ isKey, key, position }: PathNode): string {
  if (!isPrimitive(key)) return `~${isKey === true ? '^' : '#'}${position}`;
  const isPlain = typeof key === 'string' && !NEEDS_QUOTES.test(key);
  const text = (isPlain ? key : primitiveJson(key)).replaceAll('~', '~0').replaceAll('/', '~1');
  return isPlain ? text : `~=${text}`;
}
