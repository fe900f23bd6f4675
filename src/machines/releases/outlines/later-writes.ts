// Notes which rows are written after an outline was taken.
//
// A trial checks the live rows of a kept table against the outline's other fields, which are older.
// A later row may refer to a counter or a key that those fields lack, so the trial must skip that
// row. The leader has checked it only against the earlier state, so the start of the version checks
// it against the migrated one. If the notes are incomplete, the start checks all rows.

import type { RowChange } from '../../recorder/change-format.ts';
import type { ChangePosition } from '../../state/change-position.ts';
import { decodeKey } from '../../values/large-map/entry-codec.ts';

/** A start may never follow, so only this many changes are noted after the trial. */
const MAX_WORK = 200_000;
/** After the trial, an array is no longer watched if a splice would have to move more keys. */
const MAX_MOVED = 500;

export class LaterWrites {
  /** False once the trial has ended. */
  isOpen = true;
  readonly #fields: Set<string | null>;
  /** A snapshot or a repair replaces this object. */
  readonly #position: ChangePosition | undefined;
  /** The entry up to which all writes are noted. A patch leaves it behind. */
  #head: number | undefined;
  #work = 0;
  /** By field. The key of an item in an array is its present index. */
  readonly #keys = new Map<string | null, Set<unknown>>();

  constructor(fields: readonly string[], position: ChangePosition | undefined) {
    this.#fields = new Set(fields);
    this.#position = position;
    this.#head = position?.head;
  }

  get wantsChanges(): boolean {
    return this.#fields.size > 0 && this.#work < MAX_WORK;
  }

  /** Call it for each change set. */
  advance(base: number, index: number): void {
    if (this.#head === base) this.#head = index;
  }

  isCompleteAt(position: ChangePosition | undefined): boolean {
    return position === this.#position && position?.head === this.#head;
  }

  note(change: RowChange): void {
    if (!this.isOpen) this.#work++;
    if (!this.#fields.has(change.field)) return;
    const keys = this.#keys.get(change.field) ?? new Set();
    this.#keys.set(change.field, keys);
    if (change.kind === 'put') keys.add(change.key);
    else if (change.kind === 'putEntry') keys.add(decodeKey(change.entry, 0));
    else if (change.kind === 'splice' && change.inserted !== change.removed) {
      const { at, inserted, removed } = change;
      if (!this.isOpen && keys.size > MAX_MOVED) this.#fields.delete(change.field);
      const left = [...(keys as Set<number>)].filter((key) => key < at || key >= at + removed);
      const moved = left.map((key) => (key < at ? key : key + inserted - removed));
      this.#keys.set(change.field, new Set(moved));
    }
  }

  /** The keys may include those of deleted rows. Undefined if the field is not watched. */
  keysOf(field: string): Iterable<unknown> | undefined {
    return this.#fields.has(field) ? (this.#keys.get(field) ?? []) : undefined;
  }

  has(field: string, key: unknown): boolean {
    return this.#keys.get(field)?.has(key) === true;
  }
}
