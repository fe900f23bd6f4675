// One row that a transaction has read or written. The user's code gets an ordinary deep copy, and
// a comparison at the end tells whether the copy has changed.
import { isDense } from '../../encoding/msgpackr/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import type { Copies } from './copies.ts';
import { bytesIn, type Fields, itemsOf, shapeOf } from './shapes.ts';

/** What a new row was before, and what a hole in an array is now. */
export const ABSENT: unique symbol = Symbol('absent');

export class DraftRow {
  /** The stored value, which nothing changes. */
  readonly was: unknown;
  /** The value that the user's code sees. */
  now: unknown;
  /** The copy that `now` was at first. Undefined unless the stored value was copied. */
  readonly copy: object | undefined;
  /** Exists if that copy may consist of several objects. */
  readonly copies: Copies | undefined;

  constructor(was: unknown, now: unknown, copy?: object, copies?: Copies) {
    this.was = was;
    this.now = now;
    this.copy = copy;
    this.copies = copies;
  }

  /** The same stored row with another value. */
  with(now: unknown): DraftRow {
    return new DraftRow(this.was, now, this.copy, this.copies);
  }

  /** Compares each object with its copy, one level deep, so a cycle needs no care. */
  get isChanged(): boolean {
    const { copy, copies, now, was } = this;
    if (copy === undefined) return !this.#isSame(was, now);
    if (now !== copy) return true;
    if (copies === undefined) return !this.#hasSameParts(was as object, copy);
    const { pairs } = copies;
    for (let at = 0; at < pairs.length; at += 2) {
      if (!this.#hasSameParts(pairs[at] as object, pairs[at + 1] as object)) return true;
    }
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
    if (shape === 'array') return this.#hasSameItems(was as unknown[], now as unknown[]);
    if (Reflect.ownKeys(now).length > 0) return false;
    if (shape === 'date') return Object.is((was as Date).getTime(), (now as Date).getTime());
    return this.#hasSameEntries(was as Map<unknown, unknown>, now as Map<unknown, unknown>);
  }

  #hasSameItems(was: readonly unknown[], now: readonly unknown[]): boolean {
    if (was.length !== now.length) return false;
    if (itemsOf(was) === undefined || !isDense(now)) return this.#hasSameFields(was, now);
    for (let at = 0; at < was.length; at++) if (!this.#isSame(was[at], now[at])) return false;
    return true;
  }

  #hasSameFields(was: object, now: object): boolean {
    const keys = Object.keys(was);
    let count = 0;
    for (const key in now) {
      // The loop also meets what a program has added to a prototype.
      if (key !== keys[count] && !Object.hasOwn(now, key)) continue;
      if (key !== keys[count++]) return false;
      if (!this.#isSame((was as Fields)[key], (now as Fields)[key])) return false;
    }
    return (
      count === keys.length &&
      // A hidden property counts as a change, so that it is refused and not dropped.
      Object.getOwnPropertyNames(now).length === count + (Array.isArray(now) ? 1 : 0) &&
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
