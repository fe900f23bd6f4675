// Notices that the user's code has changed an object, at a fraction of the cost of encoding it.
import { isReadOnly } from '../../encoding/msgpackr/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { DRAFT } from '../values/slices/state-walk.ts';
import { bytesIn, type Fields, shapeOf } from './shapes.ts';

const END = Symbol('end');

export class WatchedValue {
  readonly #parts: readonly unknown[];

  constructor(value: unknown) {
    this.#parts = partsIn(value);
  }

  get isChanged(): boolean {
    const old = this.#parts;
    const parts = partsIn(old[0]);
    if (parts.length !== old.length) return true;
    for (let at = 1; at < old.length; at++) if (!Object.is(parts[at], old[at])) return true;
    return false;
  }
}

/** Lists a value, and then all keys and values within it. It enters no table or read-only value. */
export function partsIn(value: unknown): readonly unknown[] {
  const parts = [value];
  let seen: Set<object> | undefined;
  for (let at = 0; at < parts.length; at++) {
    const part = parts[at];
    if (!isObject(part) || DRAFT in part || isReadOnly(part) || seen?.has(part)) continue;
    // Most rows are flat, and need no set.
    if (at > 0) seen = (seen ?? new Set<object>()).add(part);
    addParts(parts, part);
    parts.push(END);
  }
  return parts;
}

function addParts(parts: unknown[], owner: object): void {
  const shape = shapeOf(owner);
  if (shape === 'record') for (const key in owner) parts.push(key, (owner as Fields)[key]);
  else if (shape === 'array') for (const item of Object.values(owner)) parts.push(item);
  else if (shape === 'date') parts.push(String((owner as Date).getTime()));
  else if (shape === 'binary') parts.push(Buffer.from(bytesIn(owner)).toString('latin1'));
  else if (shape === 'map' || shape === 'set') {
    for (const [key, item] of (owner as Map<unknown, unknown>).entries()) parts.push(key, item);
  }
}
