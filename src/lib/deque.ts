// A queue that can also drop items from its end. It is a ring that grows when it is full and never
// shrinks.

export class Deque<T> {
  /** Only this class changes it. A getter would be a call in every turn of a member. */
  length = 0;
  #ring: (T | undefined)[];
  #head = 0;

  /** `room` is a power of two. */
  constructor(room = 16) {
    this.#ring = new Array<T | undefined>(room);
  }

  push(item: T): void {
    if (this.length === this.#ring.length) this.#grow();
    this.#ring[(this.#head + this.length) & (this.#ring.length - 1)] = item;
    this.length++;
  }

  /** The item that is `place` places behind the first; undefined past the end. */
  at(place: number): T | undefined {
    if (place < 0 || place >= this.length) return undefined;
    return this.#ring[(this.#head + place) & (this.#ring.length - 1)];
  }

  shift(): T | undefined {
    if (this.length === 0) return undefined;
    const item = this.#ring[this.#head];
    this.#ring[this.#head] = undefined;
    this.#head = (this.#head + 1) & (this.#ring.length - 1);
    this.length--;
    return item;
  }

  /** Removes the first `count` items. */
  drop(count: number): void {
    const dropped = Math.min(count, this.length);
    for (let place = 0; place < dropped; place++) this.#clear(place);
    this.#head = (this.#head + dropped) & (this.#ring.length - 1);
    this.length -= dropped;
  }

  /** Removes and returns everything from `place` on. */
  cut(place: number): T[] {
    const from = Math.max(place, 0);
    const items = this.slice(from, this.length);
    for (let at = from; at < this.length; at++) this.#clear(at);
    this.length = Math.min(from, this.length);
    return items;
  }

  /** A copy of the items [from, until), counted from the first. */
  slice(from: number, until: number): T[] {
    const count = Math.max(0, Math.min(until, this.length) - from);
    const items = new Array<T>(count);
    for (let at = 0; at < count; at++) items[at] = this.at(from + at) as T;
    return items;
  }

  /** Removes and returns everything. */
  clear(): T[] {
    return this.cut(0);
  }

  #clear(place: number): void {
    this.#ring[(this.#head + place) & (this.#ring.length - 1)] = undefined;
  }

  #grow(): void {
    const ring = this.#ring;
    const bigger = new Array<T | undefined>(ring.length * 2);
    for (let place = 0; place < ring.length; place++) {
      bigger[place] = ring[(this.#head + place) & (ring.length - 1)];
    }
    this.#ring = bigger;
    this.#head = 0;
  }
}
