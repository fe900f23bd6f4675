// Notes which rows are written after an outline was taken.
//
// A trial checks the live rows of a kept table against the outline's other fields, which are older.
// A later row may refer to a counter or a key that those fields lack, so the trial must skip that
// row. The leader has checked it anyway.
import { decodeKey } from '../large-map/entry-codec.ts';
import type { RowChange } from '../recorder/change-format.ts';

export class LaterWrites {
  /** False once the trial has no further use for writes. */
  isOpen = true;
  /** By field. The key of an item in an array is its present index. */
  readonly #keys = new Map<string | null, Set<unknown>>();

  note(change: RowChange): void {
    const keys = this.#keys.get(change.field) ?? new Set();
    this.#keys.set(change.field, keys);
    if (change.kind === 'put') keys.add(change.key);
    else if (change.kind === 'putEntry') keys.add(decodeKey(change.entry, 0));
    else if (change.kind === 'splice' && change.inserted !== change.removed) {
      const { at, inserted, removed } = change;
      const left = [...(keys as Set<number>)].filter((key) => key < at || key >= at + removed);
      const moved = left.map((key) => (key < at ? key : key + inserted - removed));
      this.#keys.set(change.field, new Set(moved));
    }
  }

  has(field: string, key: unknown): boolean {
    return this.#keys.get(field)?.has(key) === true;
  }
}
