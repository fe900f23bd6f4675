// One row that a transaction has read or written. The user's code gets an ordinary deep copy, and
// a comparison at the end tells whether the copy has changed.
import { isDense } from '../../encoding/msgpackr/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import type { Copies } from './copy.ts';
import { bytesIn, type Fields, shapeOf } from './shapes.ts';

/** What a new row was before, and what a hole in an array is now. */
export const ABSENT: unique symbol = Symbol('absent');

export class DraftRow {
  /** The stored value, which nothing changes. */
  readonly was: unknown;
  /** The value that the user's code sees. */
  now: unknown;
  /** Undefined unless the stored value was copied. */
  readonly copies: Copies | undefined;
  /** In place of `copies`, if the stored value is a single object. */
  readonly onlyCopy: object | undefined;

  constructor(was: unknown, now: unknown, copies?: Copies, onlyCopy?: object) {
    this.was = was;
    this.now = now;
    this.copies = copies;
    this.onlyCopy = onlyCopy;
  }

  /** The same stored row with another value. */
  with(now: unknown): DraftRow {
    return new DraftRow(this.was, now, this.copies, this.onlyCopy);
  }

  /** Compares each object with its copy, one level deep, so a cycle needs no care. */
  get isChanged(): boolean {
    const { onlyCopy } = this;
    if (onlyCopy !== undefined) {
      return this.now !== onlyCopy || !this.#hasSameParts(this.was as object, onlyCopy);
    }
    if (!this.#isSame(this.was, this.now)) return true;
    for (const [was, now] of this.copies ?? []) if (!this.#hasSameParts(was, now)) return true;
    return false;
  }

  #isSame(was: unknown, now: unknown): boolean {
    return isObject(was) ? isObject(now) && this.copies?.get(was) === now : Object.is(was, now);
  }

  #hasSameParts(was: object, now: object): boolean {
    const shape = shapeOf(was);
    if (shape !== shapeOf(now)) return false;
    if (shape === 'record') return this.#hasSameFields(was, now);
    if (shape === 'binary') return Buffer.compare(bytesIn(was), bytesIn(now)) === 0;
    if (shape === 'array') {
      const [old, items] = [was as unknown[], now as unknown[]];
      if (old.length !== items.length) return false;
      if (!isDense(old) || !isDense(items)) return this.#hasSameFields(old, items);
      return old.every((item, at) => this.#isSame(item, items[at]));
    }
    if (Reflect.ownKeys(now).length > 0) return false;
    if (shape === 'date') return Object.is((was as Date).getTime(), (now as Date).getTime());
    return this.#hasSameEntries(was as Map<unknown, unknown>, now as Map<unknown, unknown>);
  }

  #hasSameFields(was: object, now: object): boolean {
    const [old, keys] = [Object.keys(was), Object.keys(now)];
    return (
      old.length === keys.length &&
      old.every(
        (key, at) => key === keys[at] && this.#isSame((was as Fields)[key], (now as Fields)[key]),
      ) &&
      // A hidden property counts as a change, so that it is refused and not dropped.
      Object.getOwnPropertyNames(now).length === keys.length + (Array.isArray(now) ? 1 : 0) &&
      Object.getOwnPropertySymbols(now).length === 0 &&
      (Object.getPrototypeOf(was) === null) === (Object.getPrototypeOf(now) === null)
    );
  }

  #hasSameEntries(was: Map<unknown, unknown>, now: Map<unknown, unknown>): boolean {
    if (was.size !== now.size) return false;
    const entries = now.entries();
    for (const [key, item] of was.entries()) {
      const entry = entries.next().value as [unknown, unknown];
      if (!this.#isSame(key, entry[0]) || !this.#isSame(item, entry[1])) return false;
    }
    return true;
  }
}
