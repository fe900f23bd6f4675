// Gives the rows of one table the fields from the option `defaults`. Only plain objects get them.
import { isPlainObject } from '../../lib/check-arguments.ts';
import {
  copyEntry,
  decodeEntryValue,
  decodeKey,
  encodeEntry,
} from '../values/large-map/entry-codec.ts';
import { type FieldName, lacksField, namesOf } from '../values/large-map/field-reader.ts';
import type { IndexDefinition } from '../values/large-map/index-options.ts';
import { copyOf, queryCopy } from './copy.ts';
import { type Fields, setField } from './shapes.ts';

export class RowFiller {
  /** An entry of a `LargeMap` whose row has only the defaults. */
  readonly bareEntry: Buffer;
  readonly #values: Fields;
  readonly #names: readonly FieldName[];

  constructor(values: Fields) {
    this.bareEntry = copyEntry(encodeEntry('', values), 0);
    this.#values = values;
    this.#names = Object.keys(values).flatMap(namesOf);
  }

  get fields(): readonly string[] {
    return Object.keys(this.#values);
  }

  /** Returns a filler for each field. */
  split(): RowFiller[] {
    return Object.entries(this.#values).map(([name, value]) => new RowFiller({ [name]: value }));
  }

  isLackingIn(row: unknown): boolean {
    return isPlainObject(row) && this.#names.some(({ text }) => !Object.hasOwn(row, text));
  }

  isLackingInEntry(bytes: Buffer, start: number): boolean {
    return lacksField(bytes, start, this.#names);
  }

  /** Returns the row itself, or a copy with the fields that it lacks. The row must be checked. */
  row<R>(row: R): R {
    return this.isLackingIn(row) ? (this.#fill(queryCopy(row as object)) as R) : row;
  }

  /** Returns a new entry of a `LargeMap`, or undefined if this one lacks nothing. */
  entry(bytes: Buffer, start: number): Buffer | undefined {
    if (!this.isLackingInEntry(bytes, start)) return undefined;
    const row = this.#fill(decodeEntryValue(bytes, start, false));
    return copyEntry(encodeEntry(decodeKey(bytes, start), row), 0);
  }

  /** True if the index has one of the fields, or a part of one. */
  feeds([, fields]: IndexDefinition): boolean {
    return fields.some((field) => Object.hasOwn(this.#values, [field].flat()[0] as string));
  }

  #fill(row: unknown): unknown {
    for (const { text } of this.#names) {
      if (Object.hasOwn(row as object, text)) continue;
      setField(row as object, text, copyOf(this.#values[text], text));
    }
    return row;
  }
}
