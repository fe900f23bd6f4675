// What has happened lately, in twenty parts of equal length. The oldest part is forgotten as a
// whole, so the memory that it takes does not depend on how much happens.

interface WindowBucket<T> {
  readonly number: number;
  readonly value: T;
}

const PARTS = 20;

export class TimeWindow<T> {
  readonly #partMs: number;
  readonly #create: () => T;
  #parts: readonly WindowBucket<T>[] = [];

  /** `create` makes an empty part. */
  constructor(windowMs: number, create: () => T) {
    this.#partMs = windowMs / PARTS;
    this.#create = create;
  }

  /** The part of this moment, to be changed. */
  current(nowMs: number): T {
    const number = Math.floor(nowMs / this.#partMs);
    const last = this.#parts.at(-1);
    if (last?.number === number) return last.value;
    const part = { number, value: this.#create() };
    this.#parts = [...this.#since(number), part];
    return part.value;
  }

  /** All parts that belong to the window now, the oldest first. */
  parts(nowMs: number): readonly T[] {
    return this.#since(Math.floor(nowMs / this.#partMs)).map(({ value }) => value);
  }

  #since(number: number): readonly WindowBucket<T>[] {
    return this.#parts.filter((part) => part.number > number - PARTS);
  }
}
