// The draft of a plain object in a top-level field. Each of its keys is a row.
import type { ChangeCollector, TableDraft } from './change-collector.ts';
import { ABSENT, DraftRow } from './draft-row.ts';
import { FieldTraps } from './draft-traps.ts';
import { DraftRows } from './keyed-drafts.ts';
import type { Keyed } from './overlays.ts';
import { areSeparate, isCollection, rowsOf } from './separate-rows.ts';
import { type Fields, setField, shapeOf } from './shapes.ts';
import type { StateAccess } from './state-access.ts';

class ObjectRows extends DraftRows {
  /** A walk over the keys copies each row too, so these rows do not count towards the limit. */
  protected override read(_key: unknown, stored: object): DraftRow {
    return this.access.copy(stored);
  }

  /** A query may change the object, as it may change any row: only its own copy changes. */
  protected override checkWritable(): void {
    if (this.access.isQuery) this.access.checkOpen(this.field, null);
    else super.checkWritable();
  }
}

export class ObjectDraft extends FieldTraps implements TableDraft {
  readonly #access: StateAccess;

  constructor(access: StateAccess, field: string, base: Keyed, inherited: object | null) {
    super(new ObjectRows(access, field, base), inherited);
    this.#access = access;
  }

  /** An ordinary object with all rows. */
  copy(): object {
    const copy = Object.create(this.inherited);
    for (const [key, row] of this.rows.entries()) setField(copy, key as string, row);
    return copy;
  }

  /** An ordinary object can be frozen, so the function runs again with one. */
  override defineProperty(): never {
    this.#access.needsCopies = true;
    return super.defineProperty();
  }

  finish(changes: ChangeCollector): void {
    const { field, rows, shown } = this;
    const used = rows.used();
    const values = used.map(({ now }) => now);
    const shares = used.some(({ isChanged }) => isChanged) && !areSeparate(shown, values);
    // The collector refuses the rows of a collection that share an object.
    if (shares && !isCollection(this.#access.shape?.declaredValueOf(field as string), shown)) {
      return changes.addRow(null, 'record', field, new DraftRow(ABSENT, shown));
    }
    changes.claim(field, shown);
    rows.finishRows(changes, (row, key) => changes.addRow(field, 'object', key, row));
  }

  finishAs(changes: ChangeCollector, next: object): boolean {
    if (shapeOf(next) !== 'record' || Object.getPrototypeOf(next) !== this.inherited) return false;
    const values = rowsOf(next);
    if (values === undefined || !areSeparate(next, values)) return false;
    return this.rows.finishWith(changes, 'object', next, Object.entries(next as Fields));
  }
}
