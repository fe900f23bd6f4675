// The uncommitted writes of one turn to its LargeMaps.
//
// An overlay would need a second implementation of unique indexes, ranges and cursors. So a
// LargeMap is changed in place, and the journal undoes that. A write waits until something could
// read it, so most writes to a map without a unique index are never made and never undone.
import { CoxswainError } from '../../errors.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import { hashOfKey } from '../values/large-map/sequence-index.ts';
import { requireStackRoom } from '../values/stack-room.ts';
import { changeStore } from './apply-rows.ts';
import type { RowChange } from './change-format.ts';
import { StateDamaged } from './refusals.ts';

export class StoreJournal {
  readonly #writes: (readonly [store: EntryStore, change: RowChange])[] = [];
  /** One for each write that was made. The other writes are waiting. */
  readonly #undos: (() => void)[] = [];
  /** The hashes of the keys of the waiting writes. */
  #waiting: Set<number> | undefined;
  /** By how many entries the waiting writes before `#counted` would change each map. */
  readonly #growth = new Map<EntryStore, number>();
  #counted = 0;
  #hasDropped = false;
  #damage: StateDamaged | undefined;

  get length(): number {
    return this.#writes.length;
  }

  /** Only `addIndex` can throw a `CoxswainError`, and it then has no effect. */
  write(store: EntryStore, change: RowChange): void {
    this.#writes.push([store, change]);
    if (!('entry' in change)) return this.flush();
    this.#waiting = (this.#waiting ?? new Set<number>()).add(hashOfKey(change.entry, 0));
  }

  /** Makes the waiting writes, if one of them may have a key with this hash. */
  flushFor(hash: number): void {
    if (this.#waiting?.has(hash)) this.flush();
  }

  /** Commands often derive a key from the size, which should not make them write. */
  sizeOf(store: EntryStore): number {
    this.checkIntact();
    const made = this.#undos.length;
    // Two waiting writes may have one key.
    if (this.#hasDropped || this.#waiting?.size !== this.#writes.length - made) this.flush();
    for (let at = Math.max(this.#counted, this.#undos.length); at < this.#writes.length; at++) {
      const [written, change] = this.#writes[at] as readonly [EntryStore, RowChange];
      const before = 'entry' in change && written.find(change.entry, 0) !== undefined ? 1 : 0;
      const after = change.kind === 'putEntry' ? 1 : 0;
      this.#growth.set(written, (this.#growth.get(written) ?? 0) + after - before);
      this.#counted = at + 1;
    }
    return store.size + (this.#growth.get(store) ?? 0);
  }

  flush(): void {
    this.checkIntact();
    if (this.#undos.length === this.#writes.length) return;
    requireStackRoom();
    this.#waiting = undefined;
    this.#hasDropped = false;
    this.#forgetCounts();
    for (const [store, change] of this.#writes.slice(this.#undos.length)) {
      try {
        this.#undos.push('entry' in change ? store.undoOfEntry(change.entry) : store.undoOfWhole());
        changeStore(store, change);
      } catch (error) {
        if (change.kind === 'addIndex' && error instanceof CoxswainError) throw error;
        this.damage(error);
      }
    }
  }

  /** Keeps only the first `length` writes. Throws `StateDamaged`, also for an earlier damage. */
  undoTo(length: number): void {
    this.checkIntact();
    try {
      while (this.#undos.length > length) this.#undos.pop()?.();
    } catch (error) {
      this.damage(error);
    }
    // The hashes of the dropped writes stay, so the number of hashes no longer proves anything.
    if (length < this.#writes.length) this.#hasDropped = true;
    this.#writes.length = length;
    this.#forgetCounts();
  }

  damage(cause: unknown): never {
    this.#damage ??= new StateDamaged(cause);
    throw this.#damage;
  }

  checkIntact(): void {
    if (this.#damage !== undefined) throw this.#damage;
  }

  #forgetCounts(): void {
    if (this.#counted === 0) return;
    this.#counted = 0;
    this.#growth.clear();
  }
}
