// Turns a key and its version into what cells add up, and finds the key again in a cell.
//
// In the paper, cells add up the elements themselves. A key with another version on each side is
// then two elements, and takes twice the cells. Here the key alone chooses the cells, and the
// version gives it a weight w. A cell adds up w, w·key and w·hash(key) in a finite field. Two
// versions of a key therefore add up to one element with the sum of their weights, and a division
// yields the key. All hashes depend on the seed, so nobody who lacks it can choose elements that
// are hard to tell apart.
import { CellWalk } from './cell-walk.ts';
import type { Item } from './cells.ts';
import { Field } from './field.ts';
import { Halves } from './halves.ts';
import { KeyedHash } from './keyed-hash.ts';

/** Holds one element at a time, and is the `Item` of that one. */
export class ElementHash implements Item {
  weightLow = 0;
  weightHigh = 0;
  productLow = 0;
  productHigh = 0;
  check = 0;
  readonly walk: CellWalk = new CellWalk();
  readonly #hash: KeyedHash;
  readonly #field = new Field();
  readonly #key = new Halves();
  readonly #version = new Halves();

  constructor(seed: bigint) {
    this.#hash = new KeyedHash(seed);
  }

  /** Becomes a key with one version, or with the sum of two. Puts `walk` at the first cell. */
  set(key: bigint, version: bigint, other?: bigint): this {
    this.#key.whole = key;
    this.weightLow = 0;
    this.weightHigh = 0;
    this.#addWeight(version);
    if (other !== undefined) this.#addWeight(other);
    const { high, low } = this.#key;
    const product = this.#field.multiply(this.weightLow, this.weightHigh, low, high);
    this.productLow = product.low;
    this.productHigh = product.high;
    this.check = this.#begin(low, high, this);
    return this;
  }

  /** Returns the key if `sum` has exactly one, and then puts `walk` at the first cell. */
  keyIn(sum: Item): bigint | undefined {
    const { productHigh, productLow, weightHigh, weightLow } = sum;
    if ((weightLow | weightHigh) === 0) return undefined;
    const { high, low } = this.#field.divide(productLow, productHigh, weightLow, weightHigh);
    return this.#begin(low, high, sum) === sum.check ? this.#key.join(low, high) : undefined;
  }

  #addWeight(version: bigint): void {
    this.#version.whole = version;
    const hash = this.#hash.word(this.#key.low).word(this.#key.high);
    const { high, low } = hash.word(this.#version.low).word(this.#version.high).end();
    this.weightLow ^= low;
    this.weightHigh ^= high;
  }

  /** Begins the walk of a key, and returns its check for this weight. */
  #begin(keyLow: number, keyHigh: number, { weightHigh, weightLow }: Item): number {
    const { high, low } = this.#hash.word(keyLow).word(keyHigh).end();
    this.walk.begin(low, high);
    return this.#field.multiply(weightLow, weightHigh, low, high).low;
  }
}
