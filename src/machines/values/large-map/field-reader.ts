// Copies the key and single fields of an entry into a sort key. It skips over the bytes of the
// other fields, because decoding a whole value would cost more than the rest of a `set`.
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { SliceReader } from '../slices/slice-reader.ts';
import * as TAG from '../slices/tags.ts';
import { decodeEntryValue, keyEnd } from './entry-codec.ts';
import type { IndexedField } from './index-options.ts';
import { isIndexValue, type SortKey } from './sort-key.ts';

/** The name of a field, also as UTF-8. */
export interface FieldName {
  readonly text: string;
  readonly bytes: Uint8Array;
}

/**
 * A field is `missing` if it is null too, and `unordered` if it holds an object but no `Date`. A
 * nested field is `unreachable` if its path leads through a list, a `Set` or a `Map`.
 */
export type FieldResult = 'written' | 'missing' | 'unordered' | 'unreachable';

/** The results of `findField` other than a position. */
const ABSENT = -1;
const HIDDEN = -2;

const COLLECTIONS: readonly unknown[] = [TAG.ARRAY, TAG.SPARSE, TAG.SET, TAG.MAP];

export function namesOf(field: IndexedField): readonly FieldName[] {
  return [field].flat().map((text) => ({ text, bytes: Buffer.from(text) }));
}

export function writeKey(key: SortKey, entry: Buffer, start: number): void {
  writeItem(key, entry, start + TAG.LENGTH_BYTES);
}

/** Writes the field to which these names lead in the value of the entry. */
export function writeField(
  key: SortKey,
  entry: Buffer,
  start: number,
  names: readonly FieldName[],
): FieldResult {
  let at = keyEnd(entry, start);
  for (const name of names) {
    const fieldAt = findField(entry, at, name);
    if (fieldAt === HIDDEN) return writeDecoded(key, decodeEntryValue(entry, start, false), names);
    if (fieldAt === ABSENT) {
      return name !== names[0] && COLLECTIONS.includes(entry[at]) ? 'unreachable' : 'missing';
    }
    at = fieldAt;
  }
  return writeItem(key, entry, at);
}

/** True if the value of the entry is a plain object that lacks one of these top-level fields. */
export function lacksField(entry: Buffer, start: number, names: readonly FieldName[]): boolean {
  const at = keyEnd(entry, start);
  if (entry[at] !== TAG.RECORD && entry[at] !== TAG.DICTIONARY) return false;
  return names.some((name) => {
    const found = findField(entry, at, name);
    if (found !== HIDDEN) return found === ABSENT;
    return !Object.hasOwn(decodeEntryValue(entry, start, false) as object, name.text);
  });
}

/**
 * Returns the position of a field's value in the object at `start`. The field is `HIDDEN` if a
 * reference to an earlier name or object may stand for it.
 */
function findField(entry: Buffer, start: number, name: FieldName): number {
  if (entry[start] !== TAG.RECORD && entry[start] !== TAG.DICTIONARY) return ABSENT;
  let result = ABSENT;
  let at = countEnd(entry, start + 1);
  for (let left = countAt(entry, start + 1); left > 0; left--) {
    const valueAt = itemEnd(entry, at);
    if (entry[at] !== TAG.NEW_NAME) result = HIDDEN;
    else if (isNamed(entry, countEnd(entry, at + 1), valueAt, name.bytes)) {
      return entry[valueAt] === TAG.KNOWN ? HIDDEN : valueAt;
    }
    at = itemEnd(entry, valueAt);
  }
  return result;
}

function writeDecoded(key: SortKey, root: unknown, names: readonly FieldName[]): FieldResult {
  let value = root;
  for (const { text } of names) {
    if (Array.isArray(value) || value instanceof Set || value instanceof Map) return 'unreachable';
    value = isPlainObject(value) && Object.hasOwn(value, text) ? value[text] : null;
  }
  return writeValue(key, value);
}

function isNamed(bytes: Buffer, start: number, end: number, name: Uint8Array): boolean {
  if (end - start !== name.length) return false;
  for (let at = 0; at < name.length; at++) if (bytes[start + at] !== name[at]) return false;
  return true;
}

function writeItem(key: SortKey, bytes: Buffer, at: number): FieldResult {
  const tag = bytes[at] as number;
  if (tag === TAG.WHOLE) return writeValue(key, countAt(bytes, at + 1));
  if (tag === TAG.FLOAT) return writeValue(key, bytes.readDoubleBE(at + 1));
  if (tag === TAG.DATE) return writeValue(key, new Date(bytes.readDoubleBE(at + 1)));
  if (tag > TAG.BIGINT) return 'unordered';
  const end = itemEnd(bytes, at);
  if (tag === TAG.TEXT && key.ascii(bytes, countEnd(bytes, at + 1), end)) return 'written';
  return writeValue(key, new SliceReader().read(bytes, at, end));
}

function writeValue(key: SortKey, value: unknown): FieldResult {
  if (value === undefined || value === null) return 'missing';
  if (!isIndexValue(value)) return 'unordered';
  key.value(value);
  return 'written';
}

/** Returns the end of an item, with all that it contains. */
function itemEnd(bytes: Buffer, start: number): number {
  let at = start;
  for (let left = 1; left > 0; left--) {
    const tag = bytes[at++] as number;
    if (tag <= TAG.TRUE) continue;
    if (tag === TAG.FLOAT || tag === TAG.DATE) {
      at += 8;
      continue;
    }
    if (tag === TAG.SPARSE || tag === TAG.BINARY) at = countEnd(bytes, at);
    const count = countAt(bytes, at);
    at = countEnd(bytes, at);
    if (tag === TAG.BINARY || (tag >= TAG.TEXT && tag <= TAG.NEW_NAME)) at += count;
    else if (tag >= TAG.MAP) left += 2 * count;
    else if (tag >= TAG.ARRAY) left += count;
  }
  return at;
}

function countAt(bytes: Buffer, start: number): number {
  let count = 0;
  for (let at = start, shift = 0; ; shift += 7) {
    const byte = bytes[at++] ?? 0;
    count |= (byte & 0x7f) << shift;
    if (byte < 0x80) return count >>> 0;
  }
}

function countEnd(bytes: Buffer, start: number): number {
  let at = start;
  while ((bytes[at++] ?? 0) >= 0x80);
  return at;
}
