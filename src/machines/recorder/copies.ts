// The objects of one value, each with its copy. Most rows have only a few objects, and creating a
// `Map` for each row would take most of the time of a walk.

/** Searching this many objects is faster than creating a `Map`. */
const MAX_SEARCHED = 24;

export class Copies {
  /** Each object, followed by its copy, in the order in which they were added. */
  readonly pairs: object[] = [];
  #index: Map<object, object> | undefined;

  get(original: object): object | undefined {
    if (this.#index !== undefined) return this.#index.get(original);
    const { pairs } = this;
    for (let at = 0; at < pairs.length; at += 2) if (pairs[at] === original) return pairs[at + 1];
    return undefined;
  }

  /** The original must be new. */
  add(original: object, copy: object): void {
    const { pairs } = this;
    if (pairs.push(original, copy) <= 2 * MAX_SEARCHED) return;
    this.#index ??= new Map();
    for (let at = 2 * this.#index.size; at < pairs.length; at += 2) {
      this.#index.set(pairs[at] as object, pairs[at + 1] as object);
    }
  }
}
