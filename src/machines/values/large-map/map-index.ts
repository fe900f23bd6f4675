// One order of the entries of a `LargeMap`. Each entry that has its first field has one record:
//
//   the fields · the key · the sequence number, by which the store finds the entry
//
// Without the option `nulls`, a later field that is missing sorts last, and equals no other value.
// Records follow from the entries, so snapshots and digests have only the definition.
import type { CoxswainError } from '../../../errors.ts';
import { duplicateError } from './duplicate-error.ts';
import { decodeKey } from './entry-codec.ts';
import { type FieldName, lacksField, namesOf, writeField, writeKey } from './field-reader.ts';
import type { IndexDefinition } from './index-options.ts';
import { follows } from './index-scope.ts';
import type { Page } from './page.ts';
import { RecordTree } from './record-tree.ts';
import { SkippedEntries } from './skipped-entries.ts';
import { compareBytes, SEQUENCE_BYTES, SortKey } from './sort-key.ts';

/** What an index needs from its `EntryStore`. */
export interface IndexedEntries {
  readonly size: number;
  readonly pages: readonly Page[];
  from(sequence: number): { readonly page: Page; readonly slot: number } | undefined;
}

/** All indexes share these, since there may be many. */
const OLD = /* @__PURE__ */ new SortKey();
const NEW = /* @__PURE__ */ new SortKey();

export class MapIndex {
  readonly definition: IndexDefinition;
  readonly name: string | null;
  readonly isUnique: boolean;
  /** An entry whose fields stand in for those that a row lacks. No stored index has one. */
  readonly defaults: Buffer | undefined;
  tree: RecordTree = new RecordTree();
  skipped: SkippedEntries;
  /** The number of pages whose entries it has, or undefined once it is built. */
  builtPages: number | undefined = 0;
  readonly #fields: readonly (readonly FieldName[])[];
  readonly #entries: IndexedEntries;

  constructor(definition: IndexDefinition, entries: IndexedEntries, defaults?: Buffer) {
    const [name, fields, isUnique] = definition;
    this.definition = definition;
    this.defaults = defaults;
    this.name = name;
    this.isUnique = isUnique;
    this.#fields = fields.map(namesOf);
    this.skipped = new SkippedEntries(definition);
    this.#entries = entries;
  }

  get fillsLaterFields(): boolean {
    return this.#fields.length > 1 && this.definition[3] === undefined;
  }

  /** Adds the entries of some more pages. Throws ERR_CONDITION at a duplicate. */
  build(pageCount: number): void {
    const { pages } = this.#entries;
    const from = this.builtPages ?? pages.length;
    const until = Math.min(pages.length, from + pageCount);
    for (const page of pages.slice(from, until)) {
      for (let slot = 0; slot < page.count; slot++) {
        const start = page.startOf(slot);
        const holder = this.isUnique ? this.holderOf(page.bytes, start) : undefined;
        if (holder !== undefined) throw this.duplicateError(holder, decodeKey(page.bytes, start));
        this.add(page.bytes, start, page.sequenceAt(slot));
      }
    }
    this.builtPages = until === pages.length ? undefined : until;
  }

  /** Ends the build with the records of a prepared index. */
  adopt({ skipped, tree }: MapIndex): void {
    this.tree = tree;
    this.skipped = skipped;
    this.builtPages = undefined;
  }

  /** Empties the index and ends its build. The old tree stays intact, for an undo. */
  clear(): void {
    const { version } = this.tree;
    this.tree = new RecordTree();
    this.tree.version = version + 1;
    this.builtPages = undefined;
  }

  /** Throws ERR_CONDITION if another entry than `own` has the fields of the one in `source`. */
  check(source: Buffer, start: number, own: number | undefined): void {
    const sequence = this.holderOf(source, start);
    if (sequence === undefined || sequence === own) return;
    const key = decodeKey(source, start);
    // The writer may have no right to see the other entry.
    if (follows('privateDuplicates')) throw duplicateError(this.definition, key, undefined);
    throw this.duplicateError(sequence, key);
  }

  /** Like `check`, but an entry that keeps the fields of `old` passes, even as a duplicate. */
  checkChange(source: Buffer, start: number, old: ReturnType<IndexedEntries['from']>): void {
    const isNew = this.hasNewFields(source, start, old?.page.bytes, old?.page.startOf(old.slot));
    if (isNew) this.check(source, start, undefined);
  }

  /** True if the entry in `source` can be a duplicate, and the one in `old` has other fields. */
  hasNewFields(source: Buffer, start: number, old?: Buffer, oldStart: number = 0): boolean {
    if (!this.#writeFields(NEW, source, start, true)) return false;
    return !(old && this.#writeFields(OLD, old, oldStart, true) && OLD.equals(NEW));
  }

  /** True if two entries have the same value in one of the fields. Null is no value. */
  sharesField(one: Buffer, other: Buffer): boolean {
    return this.#fields.some(
      (field) =>
        writeField(OLD.reset(), one, 0, field) === 'written' &&
        writeField(NEW.reset(), other, 0, field) === 'written' &&
        OLD.equals(NEW),
    );
  }

  /** The sequence number of the first entry that has the fields of the one in `source`. */
  holderOf(source: Buffer, start: number): number | undefined {
    if (!this.#writeFields(NEW, source, start, true)) return;
    const { leaf: at, slot } = this.tree.seek(NEW.bytes, NEW.length);
    const leaf = this.tree.leaves[at];
    if (leaf === undefined) return;
    const from = leaf.startOf(slot);
    const end = leaf.startOf(slot + 1);
    const fieldsEnd = Math.min(end, from + NEW.length);
    if (compareBytes(leaf.bytes, from, fieldsEnd, NEW.bytes, NEW.length) !== 0) return;
    return leaf.bytes.readUIntBE(end - SEQUENCE_BYTES, SEQUENCE_BYTES);
  }

  add(source: Buffer, start: number, sequence: number): void {
    if (!this.#writeFields(NEW, source, start)) return this.skipped.note(source, start);
    writeKey(NEW, source, start);
    this.tree.insert(NEW.sequence(sequence).bytes, NEW.length);
  }

  remove(page: Page, slot: number): void {
    if (this.#writeFields(OLD, page.bytes, page.startOf(slot))) this.#removeOld(page, slot);
  }

  /** Call it before the entry in this slot is replaced by the one in `source`. */
  replace(page: Page, slot: number, source: Buffer, start: number): void {
    if (this.name === null) return;
    const had = this.#writeFields(OLD, page.bytes, page.startOf(slot));
    const has = this.#writeFields(NEW, source, start);
    if (had && has && OLD.equals(NEW)) return;
    if (had) this.#removeOld(page, slot);
    if (!has) return this.skipped.note(source, start);
    writeKey(NEW, source, start);
    this.tree.insert(NEW.sequence(page.sequenceAt(slot)).bytes, NEW.length);
  }

  /** Returns the record of an entry without its sequence number, if the index has the entry. */
  positionOf(page: Page, slot: number): Buffer | undefined {
    if (!this.#writeFields(OLD, page.bytes, page.startOf(slot))) return undefined;
    writeKey(OLD, page.bytes, page.startOf(slot));
    return OLD.copy();
  }

  #removeOld(page: Page, slot: number): void {
    writeKey(OLD, page.bytes, page.startOf(slot));
    this.tree.remove(OLD.sequence(page.sequenceAt(slot)).bytes, OLD.length);
  }

  #writeFields(key: SortKey, source: Buffer, start: number, needsAll: boolean = false): boolean {
    key.reset();
    for (const field of this.#fields) {
      const result =
        this.defaults !== undefined && lacksField(source, start, field.slice(0, 1))
          ? writeField(key, this.defaults, 0, field)
          : writeField(key, source, start, field);
      const nulls = this.definition[3];
      if (result === 'missing' && nulls !== undefined) key.none(nulls);
      else if (result === 'written') continue;
      else if (result !== 'missing' || needsAll || field === this.#fields[0]) return false;
      else key.none('last');
    }
    return true;
  }

  /** The error for `key`, whose fields are those of the entry with this sequence number. */
  duplicateError(sequence: number, key: string): CoxswainError {
    const place = this.#entries.from(sequence);
    const other = place && decodeKey(place.page.bytes, place.page.startOf(place.slot));
    return duplicateError(this.definition, key, other);
  }
}
