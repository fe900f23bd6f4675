// Copies the key and single fields of an entry into a sort key. It skips over the bytes of the
// other fields, because decoding a whole value would cost more than the rest of a `set`.
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { SliceReader } from '../slices/slice-reader.ts';
import * as TAG from '../slices/tags.ts';
import { decodeEntryValue, keyEnd } from './entry-codec.ts';
import { isIndexValue, type SortKey } from './sort-key.ts';

/** The name of a field, also as UTF-8. */
export interface FieldName {
  readonly text: string;
  readonly bytes: Uint8Array;
}

export function writeKey(key: SortKey, entry: Buffer, start: number): void {
  writeItem(key, entry, start + TAG.LENGTH_BYTES);
}

/** Returns false if the value of the entry has no such field that can be indexed. */
export function writeField(key: SortKey, entry: Buffer, start: number, name: FieldName): boolean {
  let at = keyEnd(entry, start);
  const tag = entry[at++];
  if (tag !== TAG.RECORD && tag !== TAG.DICTIONARY) return false;
  /** True once a reference to an earlier name or object may have hidden the field. */
  let isUnsure = false;
  let left = countAt(entry, at);
  for (at = countEnd(entry, at); left > 0; left--) {
    const valueAt = itemEnd(entry, at);
    if (entry[at] !== TAG.NEW_NAME) isUnsure = true;
    else if (isNamed(entry, countEnd(entry, at + 1), valueAt, name.bytes)) {
      if (entry[valueAt] !== TAG.KNOWN) return writeItem(key, entry, valueAt);
      isUnsure = true;
      break;
    }
    at = itemEnd(entry, valueAt);
  }
  if (!isUnsure) return false;
  const value = decodeEntryValue(entry, start, false);
  return isPlainObject(value) && writeValue(key, value[name.text]);
}

function isNamed(bytes: Buffer, start: number, end: number, name: Uint8Array): boolean {
  if (end - start !== name.length) return false;
  for (let at = 0; at < name.length; at++) if (bytes[start + at] !== name[at]) return false;
  return true;
}

function writeItem(key: SortKey, bytes: Buffer, at: number): boolean {
  const tag = bytes[at] as number;
  if (tag === TAG.WHOLE) return writeValue(key, countAt(bytes, at + 1));
  if (tag === TAG.FLOAT) return writeValue(key, bytes.readDoubleBE(at + 1));
  if (tag === TAG.DATE) return writeValue(key, new Date(bytes.readDoubleBE(at + 1)));
  if (tag > TAG.BIGINT) return false;
  const end = itemEnd(bytes, at);
  if (tag === TAG.TEXT && key.ascii(bytes, countEnd(bytes, at + 1), end)) return true;
  return writeValue(key, new SliceReader().read(bytes, at, end));
}

function writeValue(key: SortKey, value: unknown): boolean {
  if (!isIndexValue(value)) return false;
  key.value(value);
  return true;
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
