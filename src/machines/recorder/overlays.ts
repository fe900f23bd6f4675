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

/** Where one walk over a `KeyedOverlay` is. */
export class KeyCursor {
  key: unknown;
  /** The position of the next key in the base. */
  position = 0;
  /** True if no walk has met the key before. */
  isFirstVisit = false;
  /** At a first visit, the value in the base. Undefined if only a lookup can tell. */
  stored: unknown;
  /** Exists once the walk has left the base. */
  added: Iterator<unknown> | undefined;
}

/** The keys of a base that the walks have met so far. */
class MetKeys {
  readonly keys: unknown[] = [];
  /** The keys before this position are deleted, so a queue stays linear. */
  first = 0;
  readonly restOfKeys: Iterator<unknown>;
  /** A real Map gives its values faster in order than by key. */
  readonly restOfValues: Iterator<unknown> | undefined;

  constructor(base: Keyed) {
    this.restOfKeys = base.keys();
    this.restOfValues = base instanceof Map ? base.values() : undefined;
  }
}

export class KeyedOverlay implements Keyed {
  isCleared = false;
  /** The keys of the base that were deleted. */
  deleted: Set<unknown> | undefined;
  /** The entries that follow those of the base. */
  added: Map<unknown, unknown> | undefined;
  readonly #base: Keyed;
  /** The values of keys that keep their place in the base. */
  #replaced: Map<unknown, unknown> | undefined;
  /**
   * More of those, from walks: each key is followed by its value. Hashing these keys would take
   * much of the time of a walk, so that waits until somebody asks for a key.
   */
  #walked: unknown[] | undefined;
  #listed: MetKeys | undefined;

  constructor(base: Keyed) {
    this.#base = base;
  }

  get size(): number {
    const left = this.isCleared ? 0 : this.#base.size - (this.deleted?.size ?? 0);
    return left + (this.added?.size ?? 0);
  }

  get replaced(): Map<unknown, unknown> | undefined {
    const walked = this.#walked;
    if (walked === undefined) return this.#replaced;
    this.#replaced ??= new Map();
    for (let at = 0; at < walked.length; at += 2) this.#replaced.set(walked[at], walked[at + 1]);
    this.#walked = undefined;
    return this.#replaced;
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
    this.#replaced = (this.replaced ?? new Map()).set(key, value);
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
    this.#replaced = undefined;
    this.#walked = undefined;
    this.added?.clear();
  }

  *keys(): Generator<unknown, undefined, undefined> {
    for (const cursor = new KeyCursor(); this.advance(cursor);) yield cursor.key;
  }

  /** Returns false behind the last key. Like the iterator of a Map, it sees all changes. */
  advance(cursor: KeyCursor): boolean {
    this.#listed ??= new MetKeys(this.#base);
    const listed = this.#listed;
    while (cursor.added === undefined && !this.isCleared) {
      const at = Math.max(cursor.position, listed.first);
      cursor.isFirstVisit = at === listed.keys.length;
      if (cursor.isFirstVisit) {
        const { done, value } = listed.restOfKeys.next();
        if (done === true) break;
        listed.keys.push(value);
        cursor.stored = listed.restOfValues?.next().value;
      }
      cursor.position = at + 1;
      cursor.key = listed.keys[at];
      if (!this.#isGone(cursor.key)) return true;
      if (at === listed.first) listed.first++;
    }
    cursor.added ??= (this.added ?? []).keys();
    const { done, value } = cursor.added.next();
    cursor.isFirstVisit = false;
    cursor.key = value;
    return done !== true;
  }

  /** Like `get`, for the key to which the cursor has just advanced. */
  getAt({ isFirstVisit, key, stored }: KeyCursor): unknown {
    if (!isFirstVisit) return this.get(key);
    return this.#replaced?.has(key) ? this.#replaced.get(key) : (stored ?? this.#base.get?.(key));
  }

  /** Like `replace`, if `getAt` has just returned the value of the base. */
  replaceAt({ key }: KeyCursor, value: unknown): void {
    this.#walked ??= [];
    this.#walked.push(key, value);
  }

  /** Visits the values that were set, first those of the keys that keep their places. */
  forEachOwn(visit: (value: unknown, key: unknown) => void): void {
    this.#replaced?.forEach(visit);
    const walked = this.#walked ?? [];
    for (let at = 0; at < walked.length; at += 2) visit(walked[at + 1], walked[at]);
    this.added?.forEach(visit);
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
  /** What was set in place of the first items of the base, as by a walk. */
  readonly #leading: unknown[] = [];
  /** The other items that were set, by their index in the base. None directly follows those. */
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
    else if (inBase < this.#to) this.#replace(inBase, value);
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
    const visitInWindow = (item: unknown, inBase: number) => {
      const isInWindow = inBase >= this.#from && inBase < this.#to;
      if (isInWindow) visit(item, this.#head.length + inBase - this.#from);
    };
    this.#leading.forEach(visitInWindow);
    this.#replaced.forEach(visitInWindow);
    for (const [at, item] of this.#tail.entries()) visit(item, this.#tailStart + at);
  }

  get #tailStart(): number {
    return this.#head.length + this.#to - this.#from;
  }

  #replace(inBase: number, value: unknown): void {
    const leading = this.#leading;
    const replaced = this.#replaced;
    if (inBase > leading.length) return void replaced.set(inBase, value);
    leading[inBase] = value;
    while (replaced.size > 0 && replaced.has(leading.length)) {
      leading.push(replaced.get(leading.length));
      replaced.delete(leading.length - 1);
    }
  }

  #inWindow(inBase: number): unknown {
    if (inBase < this.#leading.length) return this.#leading[inBase];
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
