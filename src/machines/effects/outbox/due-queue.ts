// A priority queue for items that mostly arrive in order, as the messages of a backlog do.
//
// Such items wait in a list, so that taking the first of them needs no comparisons. Only an item
// that belongs before the end of the list goes into a heap.
import { DueHeap, type HeapItem } from '../../values/due-heap.ts';

/** The field `at` of an item in the list is the complement of its position. */
export class DueQueue<T extends HeapItem> {
  readonly #isBefore: (one: T, other: T) => boolean;
  readonly #heap: DueHeap<T>;
  /** In order. A deleted item leaves a hole, but there is none at `#head` or at the end. */
  #list: (T | undefined)[] = [];
  #head = 0;
  #listed = 0;

  constructor(isBefore: (one: T, other: T) => boolean) {
    this.#isBefore = isBefore;
    this.#heap = new DueHeap(isBefore);
  }

  get size(): number {
    return this.#heap.size + this.#listed;
  }

  get first(): T | undefined {
    const top = this.#heap.first;
    const front = this.#list[this.#head];
    return front === undefined || (top !== undefined && this.#isBefore(top, front)) ? top : front;
  }

  add(item: T): void {
    const last = this.#list.at(-1);
    if (last === undefined || this.#isBefore(last, item)) this.#append(item);
    else this.#heap.add(item);
  }

  /** The item must be in this queue. */
  delete(item: T): void {
    if (item.at >= 0) return this.#heap.delete(item);
    const list = this.#list;
    list[~item.at] = undefined;
    if (2 * --this.#listed < list.length) return this.#closeHoles();
    while (list.at(-1) === undefined) list.pop();
    while (list[this.#head] === undefined) this.#head++;
  }

  #append(item: T): void {
    item.at = ~(this.#list.push(item) - 1);
    this.#listed++;
  }

  #closeHoles(): void {
    const list = this.#list;
    this.#list = [];
    this.#head = 0;
    this.#listed = 0;
    for (const item of list) if (item !== undefined) this.#append(item);
  }
}
