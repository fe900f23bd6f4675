// Random choices from a seed. The search has its own generator, so that it shares no code with the
// library that it judges.

export class Dice {
  #state: number;

  /** Equal numbers give equal draws. */
  constructor(...seeds: readonly number[]) {
    this.#state = 0;
    for (const seed of seeds) this.#state = this.#next() ^ seed ^ Math.floor(seed / 2 ** 32);
  }

  /** SplitMix32. */
  #next(): number {
    this.#state = (this.#state + 0x9e3779b9) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return (mixed ^ (mixed >>> 15)) >>> 0;
  }

  below(limit: number): number {
    return Math.floor((this.#next() / 2 ** 32) * limit);
  }

  chance(probability: number): boolean {
    return this.#next() / 2 ** 32 < probability;
  }

  pick<T>(items: readonly T[]): T {
    const item = items[this.below(items.length)];
    if (item === undefined) throw new Error('there is nothing to pick from');
    return item;
  }

  /** Up to `count` different items, in random order. */
  sample<T>(items: readonly T[], count: number): readonly T[] {
    const ranked = items.map((item) => ({ item, rank: this.#next() }));
    ranked.sort((one, other) => one.rank - other.rank);
    return ranked.slice(0, count).map(({ item }) => item);
  }

  weighted<T extends string>(weights: Readonly<Record<T, number>>): T {
    const names = Object.keys(weights) as T[];
    return this.pick(names.flatMap((name) => Array<T>(weights[name]).fill(name)));
  }
}
