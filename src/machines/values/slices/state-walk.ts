// Walks over a state: encodes it, hashes it, and estimates the memory that it takes once it is
// decoded.
//
// A part that cannot be encoded does not end the walk. Such a state must still be compared with
// those of other members, and held within its quota.
import { isArrayBuffer, isDate, isMap, isSet } from 'node:util/types';
import {
  classNameOf,
  instanceText,
  isDense,
  isReadOnly,
  pathText,
  propertyStep,
  refusalText,
  shownKey,
  strayKeyOf,
} from '../../../encoding/msgpackr/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { SmallMap } from '../../../lib/small-map.ts';
import { type FlatRecord, flatKeys, MAX_FLAT_BYTES, MAX_FLAT_FIELDS } from './flat-records.ts';
import { isWellFormed, SliceWriter } from './slice-writer.ts';
import { StateDigest } from './state-digest.ts';
import * as TAG from './tags.ts';
import type { EmbeddedMap, TableView, WalkOptions } from './walk-options.ts';

/** Marks the draft of a table, which a transaction uses in place of the table. */
export const DRAFT: unique symbol = Symbol('draft');

/** A slice ends after this many items or bytes, which take a few ms. */
const SLICE_ITEMS = 16_384;
const SLICE_BYTES = 1024 * 1024;
const MAX_NAMES = 4096;
/** Between two separate rows, the walk forgets its objects once it knows this many. */
const MAX_REMEMBERED = 1024;
/** A larger map blocks the event loop for too long when it grows. */
const NUMBERS_PER_MAP = 2 ** 20;

/** What V8 needs on 64-bit machines, with the spare room of its hash tables. */
const HEAP = { object: 56, table: 200, field: 8, entry: 48, slowField: 64, boxed: 16, view: 200 };
/** An object with more properties than this is a hash table. */
const FAST_FIELDS = 16;
/**
 * Keys cannot be listed in slices, and listing those that are not enumerable takes three times as
 * long. An object with more keys than this is not searched for them.
 */
const MANY_KEYS = 100_000;
/** Listing this many keys takes about 10 ms. */
const WIDE_KEYS = 30_000;
/** V8's `kMaxGap` and `kMaxUncheckedFastElementsLength`. */
const MAX_GAP = 1024;
const MAX_SLOTS = 5000;

/** An object whose contents are being written. */
interface OpenObject {
  readonly tag: number;
  readonly owner: object;
  readonly count: number;
  readonly keys: readonly string[] | undefined;
  readonly entries: Iterator<unknown> | undefined;
  readonly view: TableView | undefined;
  /** The number of items or pairs that were begun. */
  at: number;
  /** In a map: the present pair, and whether its value is still to be written. */
  pair: readonly [unknown, unknown] | undefined;
  isAtKey: boolean;
}

export class StateWalk {
  readonly writer: SliceWriter = new SliceWriter();
  readonly digest: StateDigest = new StateDigest();
  items = 0;
  heapBytes = 0;
  externalBytes = 0;
  skippedBytes = 0;
  hasReadOnly = false;
  hugeObject: string | undefined;
  wideObjects: Set<object> | undefined;
  readonly #options: WalkOptions;
  readonly #stack: OpenObject[] = [];
  #names = new SmallMap<string, number>();
  readonly #fullNumbers: Map<object, number>[] = [];
  #numbers = new Map<object, number>();
  #objects = 0;
  /** While a slice is interrupted: the number of items at which it ends. */
  #until: number | undefined;
  /** True if the present item of a collection may be written in one step, should it be flat. */
  #takesFlat = false;
  #fault: readonly [steps: readonly string[], what: string] | undefined;
  /** A huge object whose keys were just listed. The search for symbols has a slice of its own. */
  #listed: { readonly value: object; hasPaused: boolean } | undefined;

  constructor(options: WalkOptions) {
    this.#options = options;
  }

  /** Names the first part that cannot be encoded, by a path that begins with `root`. */
  faultText(root: () => string): string | undefined {
    return this.#fault && refusalText(root(), ...this.#fault);
  }

  get isWithinSlice(): boolean {
    return this.#until !== undefined;
  }

  /** Writes one slice, or stops within it after `most` items. Returns true at the state's end. */
  advance(maxBytes: number = SLICE_BYTES, most: number = SLICE_ITEMS): boolean {
    const stack = this.#stack;
    const until = this.#until ?? this.items + SLICE_ITEMS;
    const stopAt = this.items + most;
    this.#until = undefined;
    while (stack.length > 0) {
      const frame = stack[stack.length - 1] as OpenObject;
      if (this.#listed !== undefined) return this.#afterListing(this.#listed);
      if (frame.at === frame.count && !frame.isAtKey) {
        stack.pop();
        this.digest.end();
      } else if (this.items >= until || this.writer.length >= maxBytes) return false;
      else if (this.items >= stopAt) {
        this.#until = until;
        return false;
      } else {
        if (this.#numbers.size > MAX_REMEMBERED) this.#forgetRows(frame);
        // A slice ends at the same item with and without the shortcut for flat records.
        this.#takesFlat =
          this.#options.isPlain === true &&
          this.items + 2 * (MAX_FLAT_FIELDS + 1) < until &&
          this.writer.length + MAX_FLAT_BYTES < maxBytes &&
          frame.keys === undefined;
        this.#step(frame);
      }
    }
    return true;
  }

  /** Writes the rest as one slice. */
  finish(): void {
    while (!this.advance(Number.POSITIVE_INFINITY));
  }

  /** Forgets what was written, apart from the sizes. */
  reset(): void {
    this.writer.reset();
    this.digest.reset();
    this.#fault = undefined;
    if (this.#objects === 0) return;
    // `clear` would allocate the new tables in V8's old space, where garbage stays for long.
    if (this.#numbers.size > 0) this.#numbers = new Map();
    this.#names = new SmallMap();
    if (this.#stack.length > 0) this.#stack.length = 0;
    this.#objects = 0;
    this.#listed = undefined;
    this.wideObjects = undefined;
  }

  add(value: unknown): void {
    const { digest, writer } = this;
    this.items++;
    switch (typeof value) {
      case 'string':
        this.heapBytes += textBytes(value, writer.text(value));
        return digest.text(TAG.TEXT, value);
      case 'number':
        if ((value | 0) !== value) this.heapBytes += HEAP.boxed;
        digest.number(TAG.FLOAT, value);
        return writer.number(value);
      case 'bigint':
        this.heapBytes += 2 * HEAP.boxed + writer.text(value.toString(16), TAG.BIGINT) / 2;
        return digest.text(TAG.BIGINT, value.toString(16));
      case 'boolean':
        return this.#constant(value ? TAG.TRUE : TAG.FALSE);
      case 'object':
        return value === null ? this.#constant(TAG.NULL) : this.#object(value);
      default:
        if (value !== undefined) this.#refuse(`is a ${typeof value}`);
        this.#constant(TAG.UNDEFINED);
    }
  }

  /** Does what `add` and `finish` would, for a flat record that this walk meets only once. */
  addFlat(record: FlatRecord, keys: readonly string[]): void {
    this.items++;
    this.#objects++;
    this.#flat(record, keys);
  }

  #flat(record: FlatRecord, keys: readonly string[]): void {
    this.digest.begin(this.#objects - 1);
    this.heapBytes += recordBytes(TAG.RECORD, keys);
    this.#constant(TAG.RECORD);
    this.writer.count(keys.length);
    for (const key of keys) {
      this.#name(key);
      this.add(record[key]);
    }
    this.digest.end();
  }

  #constant(tag: number): void {
    this.writer.tag(tag);
    this.digest.word(tag);
  }

  #step(frame: OpenObject): void {
    const { entries, keys, owner, tag, view } = frame;
    if (frame.isAtKey) {
      frame.isAtKey = false;
      return this.add(frame.pair?.[1]);
    }
    const at = frame.at++;
    if (view !== undefined) return this.#stepInView(frame, view, at);
    if (keys !== undefined) return this.#property(owner, keys[at] as string);
    if (tag === TAG.ARRAY) return this.add((owner as readonly unknown[])[at]);
    const item: unknown = entries?.next().value;
    if (tag === TAG.SET) return this.add(item);
    frame.pair = item as readonly [unknown, unknown];
    frame.isAtKey = true;
    this.add(frame.pair[0]);
  }

  #stepInView(frame: OpenObject, { keys, rows }: TableView, at: number): void {
    if (frame.keys !== undefined) this.#name(frame.keys[at] as string);
    if (frame.tag !== TAG.MAP) return this.add(rows[at]);
    frame.pair = [keys?.[at], rows[at]];
    frame.isAtKey = true;
    this.add(frame.pair[0]);
  }

  /** Forgets the objects that the walk has met, if no later row can hold one of them. */
  #forgetRows({ keys }: OpenObject): void {
    const { hasSeparateRows, isPlain } = this.#options;
    if (isPlain && hasSeparateRows && keys === undefined && this.#isInTable)
      this.#numbers = new Map();
  }

  #property(owner: object, key: string): void {
    this.#name(key);
    const property = Object.getOwnPropertyDescriptor(owner, key) as PropertyDescriptor;
    if (property.writable === undefined) this.#refuse('is a getter or a setter');
    else if (property.enumerable !== true) this.#refuse('is a property that is not enumerable');
    this.add(property.value);
  }

  #name(key: string): void {
    this.items++;
    this.digest.text(TAG.TEXT, key);
    const known = this.#names.get(key);
    if (known !== undefined) return this.writer.counted(TAG.NAME, known);
    const isKept = this.#names.size < MAX_NAMES && isWellFormed(key);
    if (isKept) this.#names.add(key, this.#names.size);
    this.heapBytes += textBytes(key, this.writer.text(key, isKept ? TAG.NEW_NAME : TAG.TEXT));
  }

  #object(value: object): void {
    const keys = this.#takesFlat && !isReadOnly(value) ? flatKeys(value) : undefined;
    // Remembering each of a million rows takes longer than writing them.
    const isMetOnce =
      keys !== undefined && this.#options.hasSeparateRows === true && this.#isInTable;
    if (isMetOnce) this.#objects++;
    const known = isMetOnce ? undefined : this.#numberOf(value);
    if (known !== undefined) {
      this.digest.known(known);
      return this.writer.counted(TAG.KNOWN, known);
    }
    this.#options.visit?.(value, this.#stack.length);
    if (keys !== undefined) return this.#flat(value as FlatRecord, keys);
    this.digest.begin(this.#objects - 1);
    if (this.#options.isValue !== true && isReadOnly(value)) {
      this.hasReadOnly = true;
      this.heapBytes += HEAP.view;
      this.#constant(TAG.READ_ONLY);
    }
    const view = this.#stack.length < 2 ? this.#options.views?.get(value) : undefined;
    if (isPlainObject(value) && !Array.isArray(value)) {
      return this.#record(value, Object.getPrototypeOf(value) ? TAG.RECORD : TAG.DICTIONARY, view);
    }
    const name = classNameOf(value);
    const expect = (wanted: string | undefined) => {
      if (name === wanted && wanted !== undefined) return;
      this.#refuse(instanceText(value, name));
    };
    if (Array.isArray(value)) {
      expect('Array');
      const isSparse = view === undefined ? !isDense(value) : view.keys !== undefined;
      if (isSparse) return this.#record(value, TAG.SPARSE, view);
      const length = view?.size ?? value.length;
      this.heapBytes += HEAP.object + HEAP.field * length;
      this.#open(TAG.ARRAY, value, length, view);
    } else if (isMap(value) || isSet(value)) {
      expect(isMap(value) ? 'Map' : 'Set');
      const allowsGuards = this.#options.allowsGuards?.() ?? this.#options.isPlain;
      if (!(DRAFT in value)) this.#refuseProperty(strayKeyOf(value, allowsGuards));
      const { size } = view ?? value;
      this.heapBytes += HEAP.table + HEAP.entry * size;
      const entries = view === undefined ? value[Symbol.iterator]() : undefined;
      this.#open(isMap(value) ? TAG.MAP : TAG.SET, value, size, view, undefined, entries);
    } else if (isDate(value)) {
      expect('Date');
      this.#refuseProperty(strayKeyOf(value));
      this.heapBytes += 2 * HEAP.object;
      this.writer.double(TAG.DATE, value.getTime());
      this.digest.number(TAG.DATE, value.getTime());
      this.digest.end();
    } else if (isArrayBuffer(value) || ArrayBuffer.isView(value)) {
      expect(TAG.BINARIES.find((each) => each === name));
      this.#binary(value, Math.max(0, TAG.BINARIES.indexOf(name as string)));
    } else {
      const embedded = this.#options.embed?.(value);
      if (embedded !== undefined) return this.#embed(value, embedded);
      expect(undefined);
      this.#record(value, TAG.RECORD);
    }
  }

  /** True if the open collection is the state, or one of its fields. */
  get #isInTable(): boolean {
    const stack = this.#stack;
    return stack.length === 1 || (stack.length === 2 && stack[0]?.keys !== undefined);
  }

  #embed(value: object, { digest, externalBytes, heapBytes }: EmbeddedMap): void {
    this.#refuseProperty(Object.keys(value)[0]);
    this.heapBytes += heapBytes;
    this.externalBytes += externalBytes;
    this.skippedBytes += heapBytes + externalBytes;
    this.#constant(TAG.LARGE_MAP);
    for (const word of digest) this.digest.word(word);
    this.digest.end();
  }

  #record(value: object, tag: number, view?: TableView): void {
    const enumerable = (view?.keys as readonly string[] | undefined) ?? Object.keys(value);
    const isHuge = enumerable.length > MANY_KEYS;
    if (enumerable.length > WIDE_KEYS)
      this.wideObjects = (this.wideObjects ?? new Set()).add(value);
    if (isHuge) {
      this.hugeObject ??= pathText('state', this.#stack.map(stepOf));
      this.#listed = { value, hasPaused: false };
    } else this.#checkSymbols(value, this.#stack);
    const names = isHuge || view !== undefined ? enumerable : Object.getOwnPropertyNames(value);
    const keys = tag === TAG.SPARSE ? names.filter((key) => key !== 'length') : names;
    this.heapBytes += recordBytes(tag, keys);
    this.#open(tag, value, keys.length, view, keys);
  }

  #afterListing(listed: { readonly value: object; hasPaused: boolean }): false {
    if (listed.hasPaused) {
      this.#checkSymbols(listed.value, this.#stack.slice(0, -1));
      this.#listed = undefined;
    }
    listed.hasPaused = true;
    return false;
  }

  #checkSymbols(value: object, around: readonly OpenObject[]): void {
    const [symbol] = Object.getOwnPropertySymbols(value);
    if (symbol === undefined || this.#fault !== undefined) return;
    this.#fault = [[...around.map(stepOf), propertyStep(symbol)], 'has a symbol as its key'];
  }

  #open(
    tag: number,
    owner: object,
    count: number,
    view: TableView | undefined,
    keys?: readonly string[],
    entries?: Iterator<unknown>,
  ): void {
    this.#constant(tag);
    if (tag === TAG.SPARSE) {
      const length = view?.size ?? (owner as readonly unknown[]).length;
      this.writer.count(length);
      this.digest.word(length);
    }
    this.writer.count(count);
    if (count === 0) return this.digest.end();
    this.#stack.push({
      tag,
      owner,
      count,
      keys,
      entries,
      view,
      at: 0,
      pair: undefined,
      isAtKey: false,
    });
  }

  #binary(value: ArrayBuffer | ArrayBufferView, kind: number): void {
    const bytes = ArrayBuffer.isView(value)
      ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
      : new Uint8Array(value);
    this.heapBytes += HEAP.view;
    this.externalBytes += bytes.length;
    this.writer.counted(TAG.BINARY, kind);
    this.writer.bytes(bytes);
    this.digest.number(TAG.BINARY, kind);
    this.digest.bytes(bytes);
    this.digest.end();
  }

  /** Returns the number of an object that was met before. A new one gets its number. */
  #numberOf(value: object): number | undefined {
    let known = this.#numbers.get(value);
    for (let at = 0; known === undefined && at < this.#fullNumbers.length; at++) {
      known = this.#fullNumbers[at]?.get(value);
    }
    if (known !== undefined) return known;
    if (this.#numbers.size === NUMBERS_PER_MAP) {
      this.#fullNumbers.push(this.#numbers);
      this.#numbers = new Map();
    }
    this.#numbers.set(value, this.#objects++);
    return undefined;
  }

  #refuseProperty(key: string | symbol | undefined): void {
    if (key !== undefined) this.#refuse(`has the property ${shownKey(key)} besides its contents`);
  }

  #refuse(what: string): void {
    this.#fault ??= [this.#stack.map(stepOf), what];
  }
}

function stepOf({ at, isAtKey, keys, pair, tag }: OpenObject): string {
  if (keys !== undefined) return propertyStep(keys[at - 1] as string);
  if (tag === TAG.ARRAY) return `[${at - 1}]`;
  if (tag === TAG.SET) return `.values()[${at - 1}]`;
  return isAtKey ? `.keys()[${at - 1}]` : `.get(${shownKey(pair?.[0])})`;
}

/** Each use of a text counts, because decoding makes a copy for each. */
function textBytes({ length }: string, encodedBytes: number): number {
  return 24 + (encodedBytes === length ? length : 2 * length);
}

function recordBytes(tag: number, keys: readonly string[]): number {
  const isFast = tag === TAG.RECORD && keys.length <= FAST_FIELDS;
  const fieldBytes = isFast ? HEAP.field : HEAP.slowField;
  return HEAP.object + keys.length * fieldBytes + HEAP.field * slotsOf(keys);
}

/** V8 keeps properties with small whole numbers as keys in an array, however few they are. */
function slotsOf(keys: readonly string[]): number {
  let slots = 0;
  // Such keys come first, in ascending order.
  for (const key of keys) {
    const index = key.charCodeAt(0) <= 0x39 ? Number(key) : Number.NaN;
    if (!Number.isInteger(index)) break;
    if (index >= slots + MAX_GAP || slots > MAX_SLOTS) return 0;
    if (index >= slots) slots = Math.ceil(1.5 * (index + 1)) + 16;
  }
  return slots;
}
