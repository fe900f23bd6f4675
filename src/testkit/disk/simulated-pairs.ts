// The contents of a LevelDB: sorted pairs, and the latest changes, which a power cut can undo.
import type { Pair } from '../../level/index.ts';
import type { Random } from '../simulator/index.ts';

interface Undo {
  readonly key: Uint8Array;
  readonly before: Uint8Array | undefined;
}

export class SimulatedPairs {
  #pairs: Pair[];
  /** How to undo what is not durable. The last change is the last one. */
  #undos: Undo[] = [];
  /** What LevelDB reports as left out, and how many more times it does so when it is opened. */
  readonly #dropped: string | undefined;
  #saysDropped = 2;

  constructor(pairs: readonly Pair[] = [], dropped?: string) {
    this.#pairs = [...pairs];
    this.#dropped = dropped;
  }

  open(): string | undefined {
    return this.#saysDropped-- > 0 ? this.#dropped : undefined;
  }

  /** The pairs in ascending order; all of them, unless a range is given. */
  read(from?: Uint8Array, until?: Uint8Array): readonly Pair[] {
    const first = from === undefined ? 0 : this.#placeOf(from);
    const end = until === undefined ? this.#pairs.length : this.#placeOf(until);
    return this.#pairs.slice(first, end);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const pair = this.#pairs[this.#placeOf(key)];
    return pair !== undefined && Buffer.compare(pair[0], key) === 0 ? pair[1] : undefined;
  }

  /** Everything before it becomes durable, too: it is all in one log. */
  write(pairs: readonly Pair[], isDurable: boolean): void {
    for (const [key, value] of pairs) {
      this.#undos.push({ key, before: this.get(key) });
      this.#put(Uint8Array.from(key), Uint8Array.from(value));
    }
    if (isDurable) this.#undos = [];
  }

  clear(from: Uint8Array, until: Uint8Array): void {
    const gone = this.read(from, until);
    for (const [key, before] of gone) this.#undos.push({ key, before });
    this.#pairs.splice(this.#placeOf(from), gone.length);
  }

  cutPower(random: Random): void {
    const kept = random.integer(0, this.#undos.length);
    for (const { before, key } of this.#undos.splice(kept).reverse()) this.#put(key, before);
    this.#undos = [];
  }

  #put(key: Uint8Array, value: Uint8Array | undefined): void {
    const place = this.#placeOf(key);
    const isThere = this.get(key) !== undefined;
    this.#pairs.splice(
      place,
      isThere ? 1 : 0,
      ...(value === undefined ? [] : [[key, value] as const]),
    );
  }

  /** The index of the first pair whose key is not below `key`. */
  #placeOf(key: Uint8Array): number {
    let low = 0;
    let high = this.#pairs.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (Buffer.compare((this.#pairs[middle] as Pair)[0], key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
