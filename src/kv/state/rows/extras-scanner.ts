// Finds the fields in the extras of a row, without creating objects or strings. A start hashes
// every row, and on a device that has been used, most rows have extras.
//
// It knows only the usual extras, with ASCII texts. For any others, the caller decodes the version.
import { LIFETIME_FIELDS } from './extras.ts';
import type { RowCursor } from './row.ts';

/** The first bytes of MessagePack's values. The fixed ones have a length in their low bits. */
const [FIXED_MAP, FIXED_ARRAY, FIXED_TEXT, TRUE] = [0x80, 0x90, 0xa0, 0xc3];
const [FLOAT64, UINT8, UINT16, UINT32] = [0xcb, 0xcc, 0xcd, 0xce];
const [TEXT8, TEXT16, MAP16] = [0xd9, 0xda, 0xde];
/** The result of reading something unexpected. */
const UNUSUAL = -1;

/** A text in the row's slab, and a value: a revision, or another text. */
export interface ScannedText {
  from: number;
  end: number;
  revision: number;
  valueFrom: number;
  valueEnd: number;
}

/** A list that keeps its entries for the next row. */
export class ScannedTexts {
  readonly #all: ScannedText[] = [];
  length = 0;

  at(index: number): ScannedText {
    return this.#all[index] as ScannedText;
  }

  add(): ScannedText {
    if (this.length === this.#all.length) this.#all.push(newText());
    return this.at(this.length++);
  }

  /** Moves the last entry to its place in the order of the texts. */
  sortIn(bytes: Uint8Array): void {
    const all = this.#all;
    const last = this.at(this.length - 1);
    let at = this.length - 1;
    for (; at > 0 && isAfter(bytes, this.at(at - 1), last); at--) all[at] = this.at(at - 1);
    all[at] = last;
  }
}

export class ExtrasScanner {
  /** Empty if the head has the parents. */
  readonly parents: ScannedTexts = new ScannedTexts();
  /** Sorted, and empty if the head has the whole stamp. */
  readonly ctx: ScannedTexts = new ScannedTexts();
  /** Sorted. */
  readonly labels: ScannedTexts = new ScannedTexts();
  readonly dot: ScannedText = newText();
  readonly hlc: ScannedText = newText();
  isSettled = false;
  rolledBackTo = 0;
  /** The values of `LIFETIME_FIELDS`, with 0 for a missing one. Empty for a permanent version. */
  readonly lifetime: number[] = [];
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = new DataView(this.#bytes.buffer);
  #at = 0;
  #end = 0;

  /** Returns false if the extras are unusual. The fields are then meaningless. */
  scan(row: RowCursor): boolean {
    this.parents.length = this.ctx.length = this.labels.length = this.rolledBackTo = 0;
    this.isSettled = false;
    if (this.lifetime.length > 0) this.lifetime.length = 0;
    if (row.isPlain) return true;
    this.#bytes = row.slab.bytes;
    this.#view = row.slab.view;
    this.#at = row.extrasAt;
    this.#end = row.extrasEnd;
    let left = this.#mapSize();
    while (left > 0 && this.#field()) left--;
    return left === 0 && this.#at === this.#end;
  }

  #field(): boolean {
    if (this.#isKey('parents')) {
      const count = this.#next() - FIXED_ARRAY;
      if (count <= 0 || count >= 16) return false;
      for (let left = count; left > 0; left--) if (!this.#dot(this.parents.add())) return false;
      return true;
    }
    if (this.#isKey('stamp')) return this.#stamp();
    if (this.#isKey('labels')) return this.#map(this.labels);
    if (this.#isKey('rolledBackTo')) {
      this.rolledBackTo = this.#number();
      return this.rolledBackTo !== UNUSUAL;
    }
    if (!this.#isKey('settled')) return this.#lifetime();
    this.isSettled = this.#next() === TRUE;
    return this.isSettled;
  }

  #lifetime(): boolean {
    const at = LIFETIME_FIELDS.findIndex((field) => this.#isKey(field));
    if (at < 0) return false;
    while (this.lifetime.length < LIFETIME_FIELDS.length) this.lifetime.push(0);
    this.lifetime[at] = this.#number();
    return this.lifetime[at] !== UNUSUAL;
  }

  #stamp(): boolean {
    if (this.#mapSize() !== 3) return false;
    let found = 0;
    for (let at = 0; at < 3; at++) {
      if (this.#isKey('dot')) found += this.#dot(this.dot) ? 1 : 0;
      else if (this.#isKey('ctx')) found += this.#map(this.ctx) && this.ctx.length > 0 ? 1 : 0;
      else if (this.#isKey('hlc')) found += this.#text(this.hlc) ? 1 : 0;
      if (found <= at) return false;
    }
    return true;
  }

  #dot(dot: ScannedText): boolean {
    if (this.#mapSize() !== 2) return false;
    const isSiteFirst = this.#isKey('site');
    if ((isSiteFirst && !this.#text(dot)) || !this.#isKey('revision')) return false;
    dot.revision = this.#number();
    return dot.revision !== UNUSUAL && (isSiteFirst || (this.#isKey('site') && this.#text(dot)));
  }

  /** The values of `ctx` are numbers, and those of `labels` are texts. */
  #map(entries: ScannedTexts): boolean {
    const size = this.#mapSize();
    for (let left = size; left > 0; left--) {
      const entry = entries.add();
      if (!this.#text(entry)) return false;
      if (entries === this.ctx) {
        entry.revision = this.#number();
        if (entry.revision === UNUSUAL) return false;
      } else {
        entry.valueFrom = this.#skipText();
        entry.valueEnd = this.#at;
        if (entry.valueFrom === UNUSUAL) return false;
      }
      entries.sortIn(this.#bytes);
    }
    return size !== UNUSUAL;
  }

  /** Skips the next value if it is this short text. */
  #isKey(key: string): boolean {
    const bytes = this.#bytes;
    const from = this.#at + 1;
    if (bytes[this.#at] !== FIXED_TEXT + key.length) return false;
    for (let at = 0; at < key.length; at++)
      if (bytes[from + at] !== key.charCodeAt(at)) return false;
    this.#at = from + key.length;
    return true;
  }

  #text(entry: ScannedText): boolean {
    entry.from = this.#skipText();
    entry.end = this.#at;
    return entry.from !== UNUSUAL;
  }

  /** Returns where the characters begin. */
  #skipText(): number {
    const first = this.#next();
    const isFixed = first >= FIXED_TEXT && first < FIXED_TEXT + 32;
    if (!isFixed && first !== TEXT8 && first !== TEXT16) return UNUSUAL;
    const length = isFixed ? first - FIXED_TEXT : this.#whole(first === TEXT8 ? 1 : 2);
    const bytes = this.#bytes;
    const from = this.#at;
    if (length === UNUSUAL || from + length > this.#end) return UNUSUAL;
    let bits = 0;
    for (let at = from; at < from + length; at++) bits |= bytes[at] as number;
    this.#at = from + length;
    return bits < 0x80 ? from : UNUSUAL;
  }

  #mapSize(): number {
    const first = this.#next();
    if (first === MAP16) return this.#whole(2);
    return first >= FIXED_MAP && first < FIXED_ARRAY ? first - FIXED_MAP : UNUSUAL;
  }

  #number(): number {
    const first = this.#next();
    if (first < FIXED_MAP) return first;
    if (first === UINT8 || first === UINT16) return this.#whole(first === UINT8 ? 1 : 2);
    if (first === UINT32) return this.#whole(4);
    if (first !== FLOAT64 || this.#at + 8 > this.#end) return UNUSUAL;
    this.#at += 8;
    return this.#view.getFloat64(this.#at - 8);
  }

  /** Reads a big-endian number of this many bytes. */
  #whole(length: number): number {
    if (this.#at + length > this.#end) return UNUSUAL;
    let number = 0;
    for (let left = length; left > 0; left--) number = number * 256 + this.#next();
    return number;
  }

  #next(): number {
    return this.#at < this.#end ? (this.#bytes[this.#at++] as number) : UNUSUAL;
  }
}

function newText(): ScannedText {
  return { from: 0, end: 0, revision: 0, valueFrom: 0, valueEnd: 0 };
}

function isAfter(bytes: Uint8Array, one: ScannedText, other: ScannedText): boolean {
  const length = Math.min(one.end - one.from, other.end - other.from);
  for (let at = 0; at < length; at++) {
    const difference = (bytes[one.from + at] as number) - (bytes[other.from + at] as number);
    if (difference !== 0) return difference > 0;
  }
  return one.end - one.from > length;
}
