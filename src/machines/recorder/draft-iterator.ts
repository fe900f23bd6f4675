// The iterator of a draft. Like those of Map and Array, it does not end when a loop is left early.

/** What the function of an iterator returns behind the last item. */
export const END: unique symbol = Symbol('end');

export class DraftIterator<T> implements IterableIterator<T> {
  readonly #nextItem: () => T | typeof END;

  constructor(nextItem: () => T | typeof END) {
    this.#nextItem = nextItem;
  }

  next(): IteratorResult<T> {
    const item = this.#nextItem();
    const done = item === END;
    // V8 need not allocate a result that is created in a single place.
    return { value: done ? undefined : item, done } as IteratorResult<T>;
  }

  [Symbol.iterator](): this {
    return this;
  }

  // It gets the helpers of iterators, such as `map`.
  static {
    Object.setPrototypeOf(DraftIterator.prototype, Iterator.prototype);
  }
}
