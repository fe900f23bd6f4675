// Changes that lie over a table, while the table stays as it is. Dropping an overlay undoes its
// changes, and no change costs more than it would in the table itself.
//
// There are two layers: the uncommitted changes of a turn lie over the state, and the rows of one
// transaction lie over those. A base must not change while an overlay is in use.
import type { Fields } from './shapes.ts';

/** A Map, a Set, or the fields of the state. */
export interface Keyed {
  readonly size: number;
  has(key: unknown): boolean;
  /** A Set has none. */
  get?(key: unknown): unknown;
  keys(): Iterator<unknown>;
}

export interface List {
  readonly length: number;
  at(index: number): unknown;
}

export class KeyedFields implements Keyed {
  readonly #fields: Fields;

  constructor(fields: object) {
    this.#fields = fields as Fields;
  }

  get size(): number {
    return Object.keys(this.#fields).length;
  }

  has(key: unknown): boolean {
    return Object.hasOwn(this.#fields, key as string);
  }

  get(key: unknown): unknown {
    return this.has(key) ? this.#fields[key as string] : undefined;
  }

  keys(): Iterator<unknown> {
    return Object.keys(this.#fields).values();
  }
}

export class KeyedOverlay implements Keyed {
  isCleared = false;
  /** The keys of the base that were deleted. */
  deleted: Set<unknown> | undefined;
  /** The values of keys that keep their place in the base. */
  replaced: Map<unknown, unknown> | undefined;
  /** The entries that follow those of the base. */
  added: Map<unknown, unknown> | undefined;
  readonly #base: Keyed;
  /** The keys of the base so far. Those before `first` are deleted, so a queue stays linear. */
  #listed:
    | { readonly keys: unknown[]; readonly rest: Iterator<unknown>; first: number }
    | undefined;

  constructor(base: Keyed) {
    this.#base = base;
  }

  get size(): number {
    const left = this.isCleared ? 0 : this.#base.size - (this.deleted?.size ?? 0);
    return left + (this.added?.size ?? 0);
  }

  has(key: unknown): boolean {
    return this.#isInBase(key) || this.added?.has(key) === true;
  }

  get(key: unknown): unknown {
    if (this.added?.has(key)) return this.added.get(key);
    if (this.#isGone(key)) return undefined;
    return this.replaced?.has(key) ? this.replaced.get(key) : this.#base.get?.(key);
  }

  set(key: unknown, value: unknown): void {
    if (this.#isInBase(key)) this.replace(key, value);
    else this.added = (this.added ?? new Map()).set(key, value);
  }

  /** Like `set`, for a key whose value `get` has just found in the base. */
  replace(key: unknown, value: unknown): void {
    this.replaced = (this.replaced ?? new Map()).set(key, value);
  }

  delete(key: unknown): boolean {
    if (!this.#isInBase(key)) return this.added?.delete(key) === true;
    this.replaced?.delete(key);
    this.deleted = (this.deleted ?? new Set()).add(key);
    return true;
  }

  clear(): void {
    this.isCleared = this.#base.size > 0;
    this.deleted = undefined;
    this.replaced = undefined;
    this.added?.clear();
  }

  /** Like the iterator of a Map, it sees the changes that are made while it runs. */
  *keys(): Generator<unknown, undefined, undefined> {
    this.#listed ??= { keys: [], rest: this.#base.keys(), first: 0 };
    const listed = this.#listed;
    for (let at = listed.first; !this.isCleared; at++) {
      if (at === listed.keys.length) {
        const { done, value } = listed.rest.next();
        if (done === true) break;
        listed.keys.push(value);
      }
      if (!this.#isGone(listed.keys[at])) yield listed.keys[at];
      else if (at === listed.first) listed.first++;
    }
    yield* this.added?.keys() ?? [];
  }

  #isGone(key: unknown): boolean {
    return this.isCleared || this.deleted?.has(key) === true;
  }

  #isInBase(key: unknown): boolean {
    return !this.#isGone(key) && this.#base.has(key);
  }
}

/** The items are `head`, a window of the base, and `tail`. Changes at the ends copy nothing. */
export class ListOverlay implements List {
  readonly #base: List;
  readonly #head: unknown[] = [];
  #from = 0;
  #to: number;
  #tail: unknown[] = [];
  /** By their index in the base. */
  readonly #replaced = new Map<number, unknown>();

  constructor(base: List) {
    this.#base = base;
    this.#to = base.length;
  }

  get length(): number {
    return this.#tailStart + this.#tail.length;
  }

  at(index: number): unknown {
    if (index < this.#head.length) return this.#head[index];
    const inBase = this.#from + index - this.#head.length;
    return inBase < this.#to ? this.#inWindow(inBase) : this.#tail[inBase - this.#to];
  }

  /** `index` is at most the length. */
  set(index: number, value: unknown): void {
    const inBase = this.#from + index - this.#head.length;
    if (index < this.#head.length) this.#head[index] = value;
    else if (inBase < this.#to) this.#replaced.set(inBase, value);
    else this.#tail[inBase - this.#to] = value;
  }

  /** Like `reshape`. Within the window, it moves the shorter side out of the window. */
  reshape(at: number, removed: number, inserted: number): void {
    const [head, tailStart, end] = [this.#head, this.#tailStart, at + removed];
    if (at >= tailStart) return reshape(this.#tail, at - tailStart, removed, inserted);
    if (end <= head.length) return reshape(head, at, removed, inserted);
    const first = this.#from + Math.max(0, at - head.length);
    const after = Math.min(this.#to, this.#from + end - head.length);
    if (end > tailStart) reshape(this.#tail, 0, end - tailStart, 0);
    if (first - this.#from <= this.#to - after) {
      while (this.#from < first) head.push(this.#inWindow(this.#from++));
      this.#from = after;
      reshape(head, at, head.length - at, inserted);
    } else {
      const moved: unknown[] = new Array(inserted).fill(undefined);
      for (let index = after; index < this.#to; index++) moved.push(this.#inWindow(index));
      if (moved.length > 0) this.#tail = moved.concat(this.#tail);
      this.#to = first;
    }
  }

  /** Visits the items that were set or moved. Those of the tail come last, in order. */
  forEachOwn(visit: (item: unknown, index: number) => void): void {
    this.#head.forEach(visit);
    for (const [inBase, item] of this.#replaced) {
      const isInWindow = inBase >= this.#from && inBase < this.#to;
      if (isInWindow) visit(item, this.#head.length + inBase - this.#from);
    }
    for (const [at, item] of this.#tail.entries()) visit(item, this.#tailStart + at);
  }

  get #tailStart(): number {
    return this.#head.length + this.#to - this.#from;
  }

  #inWindow(inBase: number): unknown {
    const isReplaced = this.#replaced.size > 0 && this.#replaced.has(inBase);
    return isReplaced ? this.#replaced.get(inBase) : this.#base.at(inBase);
  }
}

/** More arguments in one call could overflow the stack. */
const MAX_SPREAD = 4096;

/** Replaces `removed` items by `inserted` undefined ones. A short array is padded first. */
export function reshape(items: unknown[], at: number, removed: number, inserted: number): void {
  while (items.length < at + removed) items.push(undefined);
  // V8 shifts most arrays without moving their items.
  if (at === 0 && removed === 1) items.shift();
  else if (removed > 0) items.splice(at, removed);
  for (let left = inserted; left > 0; left -= MAX_SPREAD) {
    items.splice(at, 0, ...new Array(Math.min(left, MAX_SPREAD)));
  }
}
