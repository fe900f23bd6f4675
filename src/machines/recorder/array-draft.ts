// The draft of a top-level array. `shift`, `pop`, `unshift` and `splice` are logged as splices, so
// they read and log only the rows that they remove or insert.
import { refusedWrite } from '../values/large-map/index-scope.ts';
import { DRAFT } from '../values/slices/state-walk.ts';
import { keptIndexes } from './array-differences.ts';
import { ARRAY_WALKS, type WalkedList } from './array-walks.ts';
import { type ChangeCollector, checkTable, type TableDraft } from './change-collector.ts';
import type { RowChange } from './change-format.ts';
import { ABSENT, DraftRow } from './draft-row.ts';
import { DraftTraps } from './draft-traps.ts';
import { type List, ListOverlay } from './overlays.ts';
import { holes } from './refusals.ts';
import { indexIn, pathOfTable, shapeOf } from './shapes.ts';
import { needsCopy, type StateAccess } from './state-access.ts';

/** An array may have holes until the command ends. A wider gap is refused at once. */
const MAX_GAP = 100_000;

interface Shown {
  readonly [DRAFT]: ArrayDraft;
  readonly length: number;
}

/** The generic methods of `Array` would move every row, and so read and log them all. */
const METHODS = {
  __proto__: null,
  ...ARRAY_WALKS,
  splice(this: Shown, ...given: unknown[]): unknown[] {
    const { length } = this;
    const [start, wanted] = [given[0], given[1]].map((each) => Math.trunc(each as number) || 0) as [
      number,
      number,
    ];
    const at = start < 0 ? Math.max(0, length + start) : Math.min(start, length);
    const count = given.length === 1 ? length - at : Math.max(0, Math.min(wanted, length - at));
    return this[DRAFT].splice(at, count, given.slice(2));
  },
  shift(this: Shown): unknown {
    return this[DRAFT].splice(0, Math.min(1, this.length), [])[0];
  },
  pop(this: Shown): unknown {
    const count = Math.min(1, this.length);
    return this[DRAFT].splice(this.length - count, count, [])[0];
  },
  unshift(this: Shown, ...items: unknown[]): number {
    this[DRAFT].splice(0, 0, items);
    return this.length;
  },
};

export class ArrayDraft extends DraftTraps implements TableDraft, WalkedList {
  readonly #access: StateAccess;
  readonly #base: List;
  readonly #items: ListOverlay;
  /** A row that is appended needs no splice, so the pushes between two shifts do not part them. */
  readonly #splices: (RowChange & { kind: 'splice' })[] = [];
  /** The rows that a command has read. `sort` moves their copies to other slots. */
  readonly #copied: DraftRow[] = [];
  /** What the base holds for each of those rows. `was` differs if the row has got defaults. */
  readonly #stored: object[] = [];
  #hadHoles = false;
  #isSorted = false;

  constructor(access: StateAccess, field: string | null, base: List) {
    super(field, Array.prototype);
    this.#access = access;
    this.#base = base;
    this.#items = new ListOverlay(base);
  }

  get(_: object, key: string | symbol): unknown {
    if (key === 'length') return this.length;
    const index = indexIn(key);
    if (index >= 0) return this.rowAt(index);
    if (key === DRAFT) return this;
    if (key === 'sort') this.#isSorted = true;
    return Reflect.get(METHODS, key) ?? Reflect.get(Array.prototype, key);
  }

  set(_: object, key: string | symbol, value: unknown): boolean {
    this.#access.checkWritable(this.field);
    const { length } = this.#items;
    const index = indexIn(key === 'length' ? String(value) : key);
    if (index < 0 || index > length + MAX_GAP) throw refusedWrite(holes(pathOfTable(this.field)));
    for (let at = length; at < index; at++) this.#write(at, ABSENT);
    if (key !== 'length') this.#write(index, value);
    else if (index < length) this.#replace(index, length - index, []);
    return true;
  }

  deleteProperty(_: object, key: string | symbol): boolean {
    this.#access.checkWritable(this.field);
    if (key !== 'length' && this.owns(key)) this.#write(indexIn(key), ABSENT);
    return key !== 'length';
  }

  override has(target: object, key: string | symbol): boolean {
    // The mark spares a copy its search for holes, which is slow through a proxy.
    return key === DRAFT ? !this.#hadHoles : super.has(target, key);
  }

  ownKeys(): string[] {
    const keys = Array.from({ length: this.length }, (_, index) => String(index));
    return [...keys.filter((key) => this.owns(key)), 'length'];
  }

  get length(): number {
    this.#access.checkOpen(this.field);
    return this.#items.length;
  }

  hasRow(index: number): boolean {
    return index < this.length && !(this.#hadHoles && this.#isHole(index));
  }

  rowAt(index: number): unknown {
    return index < this.length ? this.#read(index) : undefined;
  }

  /** Returns the rows that it has removed. */
  splice(at: number, count: number, inserted: readonly unknown[]): unknown[] {
    this.#access.checkWritable(this.field);
    const removed: unknown[] = new Array(count);
    for (let offset = 0; offset < count; offset++) {
      if (!this.#isHole(at + offset)) removed[offset] = this.#read(at + offset);
    }
    if (count + inserted.length > 0) this.#replace(at, count, inserted);
    return removed;
  }

  finish(changes: ChangeCollector): void {
    // `sort` writes every slot, although most rows may keep their order.
    if (this.#isSorted && !this.#hadHoles) {
      const slots = Array.from({ length: this.#items.length }, (_, at) => this.#items.at(at));
      const items = slots.map((slot) => (slot instanceof DraftRow ? slot.now : slot));
      if (this.#addDifferences(changes, this.shown, items)) return;
    }
    changes.claim(this.field, this.shown);
    for (const splice of this.#splices) changes.add(splice);
    this.#items.forEachOwn((slot, index) => {
      if (!(slot instanceof DraftRow)) return;
      if (slot.now === ABSENT) throw holes(pathOfTable(this.field));
      changes.addRow(this.field, 'array', index, slot);
    });
  }

  finishAs(changes: ChangeCollector, next: object): boolean {
    if (shapeOf(next) !== 'array') return false;
    checkTable(pathOfTable(this.field), 'array', next);
    return this.#addDifferences(changes, next, [...(next as unknown[])]);
  }

  #addDifferences(changes: ChangeCollector, table: object, items: readonly unknown[]): boolean {
    const read = new Map<unknown, number>(this.#copied.map(({ copy }, at) => [copy, at]));
    const placeOf = (item: unknown) => read.get(item) ?? this.#copied.length;
    const kept = keptIndexes(
      this.#base,
      items.map((item) => this.#stored[placeOf(item)] ?? item),
    );
    if (kept.every((index) => index < 0)) return false;
    changes.claim(this.field, table);
    this.#addSplices(changes, kept);
    for (const [at, item] of items.entries()) {
      const isNew = (kept[at] as number) < 0;
      const row = isNew ? new DraftRow(ABSENT, item) : this.#copied[placeOf(item)]?.with(item);
      if (row !== undefined) changes.addRow(this.field, 'array', at, row);
    }
    return true;
  }

  /** Between two rows that stay, new rows overwrite old ones, and a splice makes up the rest. */
  #addSplices(changes: ChangeCollector, kept: Int32Array): void {
    for (let end = 0, start = 0, from = 0; end <= kept.length; end++) {
      const to = kept[end] ?? this.#base.length;
      if (to < 0) continue;
      const common = Math.min(to - from, end - start);
      const [at, removed, inserted] = [start + common, to - from - common, end - start - common];
      if (removed + inserted > 0) {
        changes.add({ kind: 'splice', field: this.field, at, removed, inserted });
      }
      [start, from] = [end + 1, to + 1];
    }
  }

  protected owns(key: string | symbol): boolean {
    const index = indexIn(key);
    return index >= 0 ? this.hasRow(index) : key === 'length';
  }

  #isHole(index: number): boolean {
    const slot = this.#items.at(index);
    return slot instanceof DraftRow && slot.now === ABSENT;
  }

  #read(index: number): unknown {
    let slot = this.#items.at(index);
    if (needsCopy(slot)) {
      const row = this.#access.read(this.field, slot);
      if (!this.#access.isQuery) {
        this.#copied.push(row);
        this.#stored.push(slot);
      }
      this.#items.set(index, row);
      slot = row;
    }
    if (!(slot instanceof DraftRow)) return slot;
    return slot.now === ABSENT ? undefined : this.#access.show(slot);
  }

  #write(index: number, value: unknown): void {
    if (value === ABSENT) this.#hadHoles = true;
    const slot = index < this.#items.length ? this.#items.at(index) : ABSENT;
    if (slot instanceof DraftRow) slot.now = value;
    else this.#items.set(index, new DraftRow(slot, value));
  }

  #replace(at: number, count: number, rows: readonly unknown[]): void {
    const { field } = this;
    this.#access.beginWrite(field);
    this.#items.reshape(at, count, rows.length);
    for (const [offset, row] of rows.entries())
      this.#items.set(at + offset, new DraftRow(ABSENT, row));
    const last = this.#splices.at(-1);
    const continues = last?.at === at && last.inserted === 0;
    if (continues) this.#splices.pop();
    const removed = continues ? last.removed + count : count;
    this.#splices.push({ kind: 'splice', field, at, removed, inserted: rows.length });
    this.#access.endWrite();
  }
}
