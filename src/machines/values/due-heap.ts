// A binary heap that is ordered by due time, and from which any item can be deleted.

export interface HeapItem {
  readonly id: number;
  /** It must not change while the item is in a heap. */
  readonly dueMs: number;
  /** Its place in the heap. */
  at: number;
}

export class DueHeap<T extends HeapItem> {
  readonly #heap: T[] = [];
  readonly #isBefore: (one: T, other: T) => boolean;

  /** By default, the id orders items with equal due times. */
  constructor(isBefore: (one: T, other: T) => boolean = isDueBefore) {
    this.#isBefore = isBefore;
  }

  get size(): number {
    return this.#heap.length;
  }

  get first(): T | undefined {
    return this.#heap[0];
  }

  /** The items, in no useful order. */
  copy(): T[] {
    return this.#heap.slice();
  }

  add(node: T): void {
    this.#place(node, this.#rise(node, this.#heap.push(node) - 1));
  }

  /** The item must be in this heap. */
  delete(node: T): void {
    const last = this.#heap.pop() as T;
    if (last !== node) this.#place(last, this.#sink(last, this.#rise(last, node.at)));
  }

  /** Moves later parents down into the gap at `from`. Returns where the gap is then. */
  #rise(node: T, from: number): number {
    let at = from;
    while (at > 0) {
      const parent = this.#heap[(at - 1) >> 1] as T;
      if (this.#isBefore(parent, node)) break;
      this.#place(parent, at);
      at = (at - 1) >> 1;
    }
    return at;
  }

  /** Moves earlier children up into the gap at `from`. Returns where the gap is then. */
  #sink(node: T, from: number): number {
    const heap = this.#heap;
    let at = from;
    while (2 * at + 1 < heap.length) {
      const left = heap[2 * at + 1] as T;
      const right = heap[2 * at + 2] ?? left;
      const child = this.#isBefore(right, left) ? right : left;
      if (this.#isBefore(node, child)) break;
      const next = child.at;
      this.#place(child, at);
      at = next;
    }
    return at;
  }

  #place(node: T, at: number): void {
    this.#heap[at] = node;
    node.at = at;
  }
}

export function isDueBefore(one: HeapItem, other: HeapItem): boolean {
  return one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.id < other.id);
}
