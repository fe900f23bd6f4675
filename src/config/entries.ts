// Maps the values in a file to keys with contents, and back.
//
// Nested names are joined with dots, so an object never becomes a value by itself. Three markers
// express what that rule cannot: `{ $value }` is one JSON value, and `{ $text, $type }` and
// `{ $base64, $type }` are contents of any type, byte for byte.
import { isUtf8 } from 'node:buffer';
import { MAX_KEY_BYTES } from '../kv/internal.ts';
import { encodeUtf8 } from '../lib/encodings.ts';
import type { JsonValue } from '../versions/index.ts';
import { checkKeyCount, type FileLimits, sizeText } from './file-limits.ts';
import type { Warn } from './formats/format.ts';
import { isSameJson } from './same-json.ts';
import type { Steps } from './slices.ts';
import { LineError, MAX_DEPTH, quoted, type Tree, type TreeField, type TreeMap } from './tree.ts';

export interface StoredContent {
  readonly content: Uint8Array;
  readonly contentType?: string;
}

export interface FileEntry {
  readonly line: number;
  readonly stored: StoredContent;
  /** True if the file gives the bytes, not a value. */
  readonly isVerbatim: boolean;
  /** True if the value has a number that is stored with other digits than the file has. */
  readonly isRespelt?: boolean;
}

export const JSON_TYPE = 'application/json';
export const MARKERS: readonly string[] = ['$value', '$text', '$base64'];

const DOTTED =
  'a nested name has a dot, which matters only because a nested export would split it; to keep ' +
  'such names, wrap the map that has them in $value';

export interface EntryOptions {
  readonly prefix: string;
  readonly limits: FileLimits;
  readonly warn: Warn;
}

export function* entriesOf(
  root: Tree,
  { limits, prefix, warn }: EntryOptions,
  firstLine = 1,
): Steps<Map<string, FileEntry>> {
  if (root.kind !== 'map') {
    const found = root.kind === 'list' ? 'a list' : 'a single value';
    throw new LineError(firstLine, `the file must have names with values, but it has ${found}`);
  }
  const entries = new Map<string, FileEntry>();
  let length = 0;
  function* addAll(start: string, { fields }: TreeMap): Steps {
    for (const [name, field] of fields) {
      const { line, tree } = field;
      const key = start + name;
      yield;
      const isMap = tree.kind === 'map' && hasKeys(tree);
      if ((isMap || start !== prefix) && willBeSplit(name, fields)) warn(DOTTED, key);
      if (isMap) {
        yield* addAll(`${key}.`, tree);
        continue;
      }
      // A long name is repeated in every key below it, and a Map is slow with very long ones.
      if (key.length > MAX_KEY_BYTES) {
        const rule = `a key is a text of 1 to ${MAX_KEY_BYTES} bytes`;
        throw new LineError(line, `the key ${quoted(key)} is too long: ${rule}`);
      }
      length += key.length;
      if (length > limits.expandedBytes) {
        throw new LineError(line, `the keys take over ${sizeText(limits.expandedBytes)}`);
      }
      const first = entries.get(key);
      const entry = yield* entryOf(field);
      if (first !== undefined && !isSameContent(first.stored, entry.stored)) {
        const message = `line ${first.line} also results in the key ${quoted(key)}`;
        throw new LineError(line, `${message}; remove one of the two`);
      }
      checkKeyCount(entries.set(key, entry).size, limits);
    }
  }
  yield* addAll(prefix, root);
  return entries;
}

export function isSameContent(one: StoredContent, other: StoredContent): boolean {
  return one.contentType === other.contentType && Buffer.compare(one.content, other.content) === 0;
}

/** A nested export keeps `log.level` whole if it stands beside a value called `log`. */
function willBeSplit(name: string, siblings: TreeMap['fields']): boolean {
  const dot = separatorsIn(name).at(-1);
  if (dot === undefined) return false;
  const sibling = siblings.get(name.slice(0, dot));
  return sibling === undefined || hasKeys(sibling.tree);
}

/** True for a map whose fields become keys. Any other tree is one value. */
function hasKeys(tree: Tree): boolean {
  return tree.kind === 'map' && tree.fields.size > 0 && markerOf(tree) === undefined;
}

function markerOf({ fields }: TreeMap): string | undefined {
  return MARKERS.find((name) => fields.has(name));
}

function* entryOf({ line, tree }: TreeField): Steps<FileEntry> {
  let isRespelt = false;
  const onRespelt = () => {
    isRespelt = true;
  };
  const json = (text: string): FileEntry => {
    const content = encodeUtf8(text);
    return { line, stored: { content, contentType: JSON_TYPE }, isVerbatim: false, isRespelt };
  };
  const marker = tree.kind === 'map' ? markerOf(tree) : undefined;
  if (tree.kind !== 'map' || marker === undefined) return json(yield* jsonText(tree, onRespelt));
  const isExtra = (name: string) => name !== marker && (marker === '$value' || name !== '$type');
  const extra = [...tree.fields.keys()].find(isExtra);
  if (extra !== undefined) {
    throw new LineError(line, `${marker} stands for a whole value, so remove ${quoted(extra)}`);
  }
  const value = tree.fields.get(marker)?.tree as Tree;
  const type = tree.fields.get('$type')?.tree;
  if (marker === '$value') return json(yield* jsonText(value, onRespelt));
  const textOf = (part: Tree): string => {
    if (part.kind === 'leaf' && typeof part.value === 'string') return part.value;
    throw new LineError(line, `${marker} and $type must be strings`);
  };
  const typed = type === undefined ? {} : { contentType: textOf(type) };
  const content = bytesOf(textOf(value), marker === '$text' ? 'utf8' : 'base64', line);
  return { line, stored: { content, ...typed }, isVerbatim: true };
}

/** Fields keep the order of the file, which an object would not do for names such as `404`. */
function* jsonText(tree: Tree, onRespelt: () => void): Steps<string> {
  yield;
  if (tree.kind === 'leaf') {
    if (tree.isRespelt) onRespelt();
    return JSON.stringify(tree.value);
  }
  const parts: string[] = [];
  if (tree.kind === 'list')
    for (const item of tree.items) parts.push(yield* jsonText(item, onRespelt));
  else
    for (const [name, field] of tree.fields)
      parts.push(`${JSON.stringify(name)}:${yield* jsonText(field.tree, onRespelt)}`);
  return tree.kind === 'list' ? `[${parts.join()}]` : `{${parts.join()}}`;
}

/** `Buffer.from` skips or replaces what it cannot convert. */
function bytesOf(text: string, encoding: 'utf8' | 'base64', line: number): Uint8Array {
  const bytes = Buffer.from(text, encoding);
  const expected = encoding === 'base64' ? text.replace(/\s/g, '') : text;
  if (bytes.toString(encoding) === expected) return bytes;
  throw new LineError(line, `the value is not valid ${encoding === 'utf8' ? 'Unicode' : encoding}`);
}

/** Returns the value that `entriesOf` turns into the same bytes and the same type. */
export function fileValueOf({ content, contentType }: StoredContent): JsonValue {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
  const value = contentType === JSON_TYPE ? exactValue(bytes) : undefined;
  if (value !== undefined) {
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
    return isObject ? { $value: value } : value;
  }
  const body = isUtf8(bytes) ? { $text: bytes.toString() } : { $base64: bytes.toString('base64') };
  return contentType === undefined ? body : { $type: contentType, ...body };
}

/** Undefined if parsing would change the bytes, as it does to a long number or to white space. */
function exactValue(bytes: Buffer): JsonValue | undefined {
  const text = bytes.toString();
  const isExact = (value: unknown) => bytes.equals(Buffer.from(JSON.stringify(value)));
  try {
    const value = JSON.parse(text) as JsonValue;
    // The file and the marker add two levels.
    if (!fitsDepth(value, MAX_DEPTH - 2)) return undefined;
    if (isExact(value)) return value;
    const sorted = JSON.parse(text, withSortedFields) as JsonValue;
    return isExact(sorted) ? sorted : undefined;
  } catch {
    return undefined;
  }
}

/** `jsonValues` puts `10` before `9`. Only a proxy lists such names in that order. */
function withSortedFields(_name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return new Proxy(value, { ownKeys: (target) => Object.keys(target).sort() });
}

export function fitsDepth(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return true;
  return depth > 0 && Object.values(value).every((inner) => fitsDepth(inner, depth - 1));
}

/**
 * The JSON value in a result of `fileValueOf`, where JSON in an unusual spelling comes as its text.
 * Undefined for other types, and for a number that parsing would round.
 */
export function jsonIn(value: JsonValue): JsonValue | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const { $text, $type, $value } = value as { $text?: string; $type?: string; $value?: JsonValue };
  if ($type !== JSON_TYPE || $text === undefined) return $value;
  const bytes = encodeUtf8($text);
  return isSameJson(bytes, bytes) ? (JSON.parse($text) as JsonValue) : undefined;
}

/**
 * The places of the dots at which a nested export may split a name. Brackets protect their dots, as
 * in Spring. So does an open bracket, because keys with the same beginning must be split alike.
 */
export function separatorsIn(name: string): readonly number[] {
  if (!name.includes('.')) return [];
  const found = Array.from(name.matchAll(/\[[^\]]*|\./g));
  return found.filter(([text]) => text === '.').map(({ index }) => index);
}
