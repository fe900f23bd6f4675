// Cells of a sketch. A cell is the sum of all elements that are in it, so elements can be added and
// removed in any order, and the difference of two sketches is the sketch of the difference.

/** The parts of an element that a cell adds up. See `ElementHash`. */
export interface Item {
  readonly weightLow: number;
  readonly weightHigh: number;
  readonly productLow: number;
  readonly productHigh: number;
  readonly check: number;
}

/** Words of a cell in memory: those of `Item`, and the number of elements. */
const WORDS = 6;
const COUNT = 5;

/**
 * The bytes of a cell in a message. Of the number of elements, one byte is enough: it only tells
 * whose the last element in a cell is.
 */
export const CELL_BYTES = 21;

export class Cells {
  readonly length: number;
  readonly #words: Int32Array;

  constructor(length: number, words: Int32Array = new Int32Array(length * WORDS)) {
    this.length = length;
    this.#words = words;
  }

  /** Adds up single bits, so adding an item again removes it. Only the number has a sign. */
  change(at: number, item: Item, count: number): void {
    const words = this.#words;
    const first = at * WORDS;
    // `?? 0` is for the compiler: every cell exists.
    words[first] = (words[first] ?? 0) ^ item.weightLow;
    words[first + 1] = (words[first + 1] ?? 0) ^ item.weightHigh;
    words[first + 2] = (words[first + 2] ?? 0) ^ item.productLow;
    words[first + 3] = (words[first + 3] ?? 0) ^ item.productHigh;
    words[first + 4] = (words[first + 4] ?? 0) ^ item.check;
    words[first + COUNT] = (words[first + COUNT] ?? 0) + count;
  }

  /** The sum of all items in a cell. It is that of one item if there is only one. */
  sumAt(at: number): Item {
    const words = this.#words;
    const first = at * WORDS;
    return {
      weightLow: words[first] ?? 0,
      weightHigh: words[first + 1] ?? 0,
      productLow: words[first + 2] ?? 0,
      productHigh: words[first + 3] ?? 0,
      check: words[first + 4] ?? 0,
    };
  }

  /** One of the 64 bits of the weight in a cell. */
  weightBitAt(at: number, bit: number): number {
    return ((this.#words[at * WORDS + (bit >> 5)] ?? 0) >> (bit & 31)) & 1;
  }

  /** Between -128 and 127, which is all that a message tells. */
  countAt(at: number): number {
    return ((this.#words[at * WORDS + COUNT] ?? 0) << 24) >> 24;
  }

  isEmpty(): boolean {
    return this.#words.every((word, at) => (at % WORDS === COUNT ? word & 0xff : word) === 0);
  }

  copyFrom(other: Cells): void {
    this.#words.set(other.#words);
  }

  /** Adds all elements of other cells. */
  addAll(other: Cells): void {
    const words = this.#words;
    for (let at = 0; at < words.length; at++) {
      const own = words[at] ?? 0;
      const theirs = other.#words[at] ?? 0;
      words[at] = at % WORDS === COUNT ? own + theirs : own ^ theirs;
    }
  }

  encode(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array((to - from) * CELL_BYTES);
    const view = new DataView(bytes.buffer);
    for (let at = from; at < to; at++) {
      const first = (at - from) * CELL_BYTES;
      for (let word = 0; word < COUNT; word++) {
        view.setInt32(first + 4 * word, this.#words[at * WORDS + word] ?? 0);
      }
      view.setInt8(first + 4 * COUNT, this.countAt(at));
    }
    return bytes;
  }

  /** The first of these cells, without the elements that are in `bytes` as well. */
  without(bytes: Uint8Array): Cells {
    const length = bytes.length / CELL_BYTES;
    const words = this.#words.slice(0, length * WORDS);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    for (let at = 0; at < length; at++) {
      const first = at * CELL_BYTES;
      for (let word = 0; word < COUNT; word++) {
        const place = at * WORDS + word;
        words[place] = (words[place] ?? 0) ^ view.getInt32(first + 4 * word);
      }
      const place = at * WORDS + COUNT;
      words[place] = (words[place] ?? 0) - view.getInt8(first + 4 * COUNT);
    }
    return new Cells(length, words);
  }
}
