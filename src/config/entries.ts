// Maps the values in a file to keys with contents, and back.
//
// Nested names are joined with dots, so an object never becomes a value by itself. Three markers
// express what that rule cannot: `{ $value }` is one JSON value, and `{ $text, $type }` and
// `{ $base64, $type }` are contents of any type, byte for byte.
import { isUtf8 } from 'node:buffer';
import { canonicalBytes, type JsonValue } from '../versions/index.ts';
import {
  LineError,
  MAX_DEPTH,
  MAX_FILE_BYTES,
  plainValue,
  quoted,
  type Tree,
  type TreeField,
  type TreeMap,
} from './tree.ts';

export interface StoredContent {
  readonly content: Uint8Array;
  readonly contentType?: string;
}

export interface FileEntry {
  readonly line: number;
  readonly stored: StoredContent;
}

const JSON_TYPE = 'application/json';
const MARKERS: readonly string[] = ['$value', '$text', '$base64'];

export function entriesOf(root: Tree, prefix: string): ReadonlyMap<string, FileEntry> {
  if (root.kind !== 'map') {
    const found = root.kind === 'list' ? 'a list' : 'a single value';
    throw new LineError(1, `the file must have names with values, but it has ${found}`);
  }
  const entries = new Map<string, FileEntry>();
  let length = 0;
  const add = (key: string, field: TreeField): void => {
    const { line, tree } = field;
    if (tree.kind === 'map' && tree.fields.size > 0 && markerOf(tree) === undefined) {
      for (const [name, inner] of tree.fields) add(`${key}.${name}`, inner);
      return;
    }
    // A long name is repeated in every key below it.
    length += key.length;
    if (length > MAX_FILE_BYTES) throw new LineError(line, 'the keys take over 64 MiB');
    const first = entries.get(key);
    if (first !== undefined) {
      const message = `line ${first.line} also results in the key ${quoted(key)}`;
      throw new LineError(line, `${message}; remove one of the two`);
    }
    entries.set(key, { line, stored: contentOf(field) });
  };
  for (const [name, field] of root.fields) add(prefix + name, field);
  return entries;
}

function markerOf({ fields }: TreeMap): string | undefined {
  return MARKERS.find((name) => fields.has(name));
}

function contentOf({ line, tree }: TreeField): StoredContent {
  const marker = tree.kind === 'map' ? markerOf(tree) : undefined;
  if (marker === undefined) return jsonContent(plainValue(tree));
  const { [marker]: value = null, ...others } = plainValue(tree) as Record<string, JsonValue>;
  const extra = Object.keys(others).find((name) => marker === '$value' || name !== '$type');
  if (extra !== undefined) {
    throw new LineError(line, `${marker} stands for a whole value, so remove ${quoted(extra)}`);
  }
  if (marker === '$value') return jsonContent(value);
  const { $type: contentType } = others;
  if (typeof value !== 'string' || (contentType !== undefined && typeof contentType !== 'string')) {
    throw new LineError(line, `${marker} and $type must be strings`);
  }
  const content = bytesOf(value, marker === '$text' ? 'utf8' : 'base64', line);
  return contentType === undefined ? { content } : { content, contentType };
}

/** `Buffer.from` skips or replaces what it cannot convert. */
function bytesOf(text: string, encoding: 'utf8' | 'base64', line: number): Uint8Array {
  const bytes = Buffer.from(text, encoding);
  const expected = encoding === 'base64' ? text.replace(/\s/g, '') : text;
  if (bytes.toString(encoding) === expected) return bytes;
  throw new LineError(line, `the value is not valid ${encoding === 'utf8' ? 'Unicode' : encoding}`);
}

function jsonContent(value: JsonValue): StoredContent {
  return { content: canonicalBytes(value), contentType: JSON_TYPE };
}

/** Returns the value that `entriesOf` turns into the same bytes and the same type. */
export function fileValueOf({ content, contentType }: StoredContent): JsonValue {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
  const value = contentType === JSON_TYPE ? canonicalValue(bytes) : undefined;
  if (value !== undefined) {
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
    return isObject ? { $value: value } : value;
  }
  const body = isUtf8(bytes) ? { $text: bytes.toString() } : { $base64: bytes.toString('base64') };
  return contentType === undefined ? body : { $type: contentType, ...body };
}

/** Undefined if parsing would change the bytes, as it does to a long number or to white space. */
function canonicalValue(bytes: Buffer): JsonValue | undefined {
  try {
    const value = JSON.parse(bytes.toString()) as JsonValue;
    // The file and the marker add two levels.
    return fitsDepth(value, MAX_DEPTH - 2) && bytes.equals(canonicalBytes(value))
      ? value
      : undefined;
  } catch {
    return undefined;
  }
}

function fitsDepth(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return true;
  return depth > 0 && Object.values(value).every((inner) => fitsDepth(inner, depth - 1));
}
