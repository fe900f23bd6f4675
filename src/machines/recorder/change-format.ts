// The changes of one transaction as bytes. Logs and archives keep this format for ever, and it can
// be read without the machine's definition or its state.
//
// The bytes are a list of changes, in the order in which they apply. Each begins with one byte:
//
//   0  table        field       The next changes apply to this top-level field. Before the first
//                               `table`, and after one with null, they apply to the state itself.
//   1  put          key · row   Sets a field of the state, a key of a Map, or an index of an array
//                               up to its length. For a Set it adds the key, and row is undefined.
//   2  delete       key         Deletes a field of the state, or a key of a Map or a Set. From
//                               version 18 of the keys, both also apply to a plain object's keys.
//   3  clear                    Empties a Map, a Set or a LargeMap.
//   4  splice       at · removed · inserted
//                               Replaces items of an array by undefined ones, which later puts
//                               set. An array that is shorter than at + removed is padded first.
//   5  create       key · type  Sets a field of the state to an empty table: 0 is an array, 1 a
//                               Map, 2 a Set, and 3 a LargeMap.
//   6  putEntry     entry       Sets an entry of a LargeMap, without checking unique indexes.
//   7  deleteEntry  entry       Deletes an entry of a LargeMap. This entry ends after its key.
//   8  addIndex     definition  [name, fields, isUnique, nulls?]. It follows the entries' changes.
//   9  dropIndex    name        It precedes the changes to the entries.
//
// An entry has the bytes of ../large-map/entry-codec.ts. Every other argument is one value as in
// ../slices/tags.ts. The numbers of names and objects run through the whole list, but no two rows
// share an object.
import { frameError } from '../../lib/bytes.ts';
import { entryEnd } from '../values/large-map/entry-codec.ts';
import type { IndexDefinition } from '../values/large-map/index-options.ts';
import { type FlatRecord, flatKeys } from '../values/slices/flat-records.ts';
import { SliceReader } from '../values/slices/slice-reader.ts';
import { StateWalk } from '../values/slices/state-walk.ts';
import { LENGTH_BYTES } from '../values/slices/tags.ts';
import type { TableType } from './shapes.ts';

/** `field` names the table that changes, and is null for the state itself. */
export type RowChange = { readonly field: string | null } & (
  | { readonly kind: 'put'; readonly key: unknown; readonly row: unknown }
  | { readonly kind: 'delete'; readonly key: unknown }
  | { readonly kind: 'clear' }
  | {
      readonly kind: 'splice';
      readonly at: number;
      readonly removed: number;
      readonly inserted: number;
    }
  | { readonly kind: 'create'; readonly key: string; readonly shape: TableType }
  | { readonly kind: 'putEntry' | 'deleteEntry'; readonly entry: Buffer }
  | { readonly kind: 'addIndex'; readonly definition: IndexDefinition }
  | { readonly kind: 'dropIndex'; readonly name: string | null }
);

const KINDS = [
  'table',
  'put',
  'delete',
  'clear',
  'splice',
  'create',
  'putEntry',
  'deleteEntry',
  'addIndex',
  'dropIndex',
] as const;
export const TABLE = 0;
export const PUT = 1;
export const SPLICE = 4;
export const PUT_ENTRY = 6;
const SHAPES: readonly TableType[] = ['array', 'map', 'set', 'largeMap'];
/** The buffer of a longer list is not kept for the next one. */
const MAX_KEPT_BYTES = 64 * 1024;
const NO_BYTES = Buffer.alloc(0);

/** The walk of the last writer that has finished. */
let spareWalk: StateWalk | undefined;

export class ChangeWriter {
  readonly #walk: StateWalk = spareWalk ?? new StateWalk({ isValue: true });
  #field: string | null = null;

  constructor() {
    spareWalk = undefined;
  }

  get length(): number {
    return this.#walk.writer.length - LENGTH_BYTES;
  }

  /** A row must be a checked copy. */
  add(change: RowChange): void {
    const { writer } = this.#walk;
    if (change.field !== this.#field) {
      writer.tag(TABLE);
      this.#value(change.field);
      this.#field = change.field;
    }
    writer.tag(KINDS.indexOf(change.kind));
    switch (change.kind) {
      case 'put':
        this.#value(change.key);
        return this.#value(change.row);
      case 'delete':
        return this.#values(change.key);
      case 'clear':
        return;
      case 'splice':
        return this.#values(change.at, change.removed, change.inserted);
      case 'create':
        return this.#values(change.key, SHAPES.indexOf(change.shape));
      case 'addIndex':
        // Two maps may have one definition, which the bytes must not share.
        return this.#values(JSON.parse(JSON.stringify(change.definition)));
      case 'dropIndex':
        return this.#values(change.name);
      default:
        return writer.raw(change.entry);
    }
  }

  /** Returns the bytes. The writer must not be used afterwards. */
  finish(): Uint8Array {
    const walk = this.#walk;
    const bytes = Buffer.allocUnsafe(this.length);
    walk.writer.peek().copy(bytes, 0, LENGTH_BYTES, walk.writer.length);
    walk.reset();
    if (bytes.length <= MAX_KEPT_BYTES) spareWalk = walk;
    return bytes;
  }

  #values(...values: unknown[]): void {
    for (const value of values) this.#value(value);
  }

  /** Nothing reads the digest of this walk, so the most common values bypass that. */
  #value(value: unknown): void {
    const walk = this.#walk;
    if (typeof value === 'number') return walk.writer.number(value);
    if (typeof value === 'string') return void walk.writer.text(value);
    const keys = flatKeys(value);
    if (keys !== undefined) return walk.addFlat(value as FlatRecord, keys);
    walk.add(value);
    walk.finish();
  }
}

/** The rows are new objects, and the entries are views of `encoded`. Throws ERR_FRAME. */
export function decodeChanges(encoded: Uint8Array): RowChange[] {
  const reader = new ChangeReader();
  const changes: RowChange[] = [];
  for (reader.begin(encoded); reader.hasMore;) {
    const kind = reader.kind();
    if (kind === TABLE) reader.table();
    else changes.push(reader.change(kind));
  }
  return changes;
}

/** Reads one list of changes after another. Each method throws ERR_FRAME. */
export class ChangeReader {
  bytes: Buffer = NO_BYTES;
  /** The table of the next changes. */
  field: string | null = null;
  readonly #values = new SliceReader();
  #at = 0;

  get hasMore(): boolean {
    return this.#at < this.bytes.length;
  }

  get nextKind(): number | undefined {
    return this.bytes[this.#at];
  }

  begin(encoded: Uint8Array): void {
    this.bytes = Buffer.isBuffer(encoded)
      ? encoded
      : Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
    this.field = null;
    this.#values.reset();
    this.#at = 0;
  }

  /** Releases the bytes and the rows. */
  end(): void {
    this.begin(NO_BYTES);
  }

  kind(): number {
    return this.bytes[this.#at++] as number;
  }

  table(): void {
    this.field = this.#values.readName(this.bytes, this.#at) as string | null;
    this.#moveTo(this.#values.position);
  }

  value<T>(): T {
    const value = this.#values.readValue(this.bytes, this.#at);
    this.#moveTo(this.#values.position);
    return value as T;
  }

  /** Moves past an entry, and returns where that begins. */
  entry(): number {
    const start = this.#at;
    this.#moveTo(entryEnd(this.bytes, start));
    return start;
  }

  /** Reads the arguments of any kind but `TABLE`. */
  change(number: number): RowChange {
    const { field } = this;
    const kind = KINDS[number];
    switch (kind) {
      case 'put':
        return { kind, field, key: this.value(), row: this.value() };
      case 'delete':
        return { kind, field, key: this.value() };
      case 'clear':
        return { kind, field };
      case 'splice':
        return { kind, field, at: this.value(), removed: this.value(), inserted: this.value() };
      case 'create':
        return { kind, field, key: this.value(), shape: SHAPES[this.value<number>()] as TableType };
      case 'addIndex':
        return { kind, field, definition: this.value() };
      case 'dropIndex':
        return { kind, field, name: this.value() };
      case 'putEntry':
      case 'deleteEntry':
        return { kind, field, entry: this.bytes.subarray(this.entry(), this.#at) };
      default:
        throw frameError(`a change to a state has the unknown kind ${number}`);
    }
  }

  #moveTo(at: number): void {
    if (at > this.bytes.length) throw frameError('the changes to a state are truncated');
    this.#at = at;
  }
}
