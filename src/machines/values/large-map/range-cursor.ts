// The cursors of `range`. A cursor names a position in an index: a record without its sequence
// number, which differs between members.
//
// The problem: a position holds the indexed values and the key, so it may be too long for a URL.
//
// The rule: the cursor of a long position is abridged. It has the head of the position, and a hash
// by which the rest is found again in the index. The entry may be deleted by then, so the cursor
// also names the entry that followed. If both are gone, the range continues with the first record
// that has this head: it may then repeat entries, but it skips none.
//
//   whole      mark . position
//   abridged   mark . head . [isReverse, the last entry, the next entry if it has this head]
import { createHash } from 'node:crypto';
import { wrongArgument } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { encodeKey } from './entry-codec.ts';
import type { EntryStore } from './entry-store.ts';
import { type IndexDefinition, titleOf } from './index-options.ts';
import { indexScope } from './index-scope.ts';
import type { MapIndex } from './map-index.ts';
import { SortKey } from './sort-key.ts';

export interface PositionedEntry {
  readonly key: string;
  readonly position: Buffer;
}

/**
 * An entry in an abridged cursor. Its position is `length` bytes with this hash, followed by the
 * key. A long key is a part of the hashed bytes instead.
 */
type HashedEntry = readonly [length: number, hash: string, key?: string];
type Abridgement = readonly [isReverse: boolean, last: HashedEntry, next?: HashedEntry];

const MAX_WHOLE_BYTES = 2048;
const HEAD_BYTES = 512;
const MAX_KEY_BYTES = 512;
const CURSOR = /^([\w-]{8})\.([\w-]*)(?:\.([\w-]+))?$/;
/** Sorts after every continuation of some bytes, even if those end within a value. */
const BEYOND = /* @__PURE__ */ Buffer.alloc(16, 0xff);
const KEY = /* @__PURE__ */ new SortKey();

/** `next` returns the entry that follows `last` in the range. */
export function cursorOf(
  definition: IndexDefinition,
  last: PositionedEntry,
  next: () => PositionedEntry,
  isReverse: boolean,
): string {
  const write = (...parts: Buffer[]) =>
    [markOf(definition), ...parts.map((part) => part.toString('base64url'))].join('.');
  const isShort = last.position.length <= MAX_WHOLE_BYTES;
  if (isShort || indexScope()?.supports('abridgedCursors') === false) return write(last.position);
  const head = last.position.subarray(0, HEAD_BYTES);
  const entries = [last, next()].filter(({ position }) => startsWith(position, head));
  return write(head, Buffer.from(JSON.stringify([isReverse, ...entries.map(hashedEntryOf)])));
}

/**
 * Returns the bytes from which a range continues, or before which a reverse range continues.
 * Undefined for the cursor of a range that has read nothing. Throws ERR_INVALID_OPTION.
 */
export function boundOfCursor(
  store: EntryStore,
  index: MapIndex,
  cursor: string,
  isReverse: boolean,
): Buffer | undefined {
  const malformed = () =>
    asBadCursor(wrongArgument('LargeMap: range: cursor', cursor, 'the cursor of a range'));
  const [, mark, start, rest] = CURSOR.exec(cursor) ?? [];
  if (start === undefined) throw malformed();
  if (rest !== undefined && indexScope()?.accepts('abridgedCursors') === false) throw malformed();
  if (mark !== markOf(index.definition)) {
    const message = `the cursor is from another index, and not from ${titleOf(index.name)}`;
    throw asBadCursor(invalidArgument(`LargeMap: range: ${message}`));
  }
  const head = Buffer.from(start, 'base64url');
  if (rest === undefined) return head.length === 0 ? undefined : pass(head, isReverse);
  const abridgement = parseAbridgement(rest);
  if (abridgement === undefined) throw malformed();

  const [wasReverse, last, next] = abridgement;
  const byKey = (wanted: HashedEntry | undefined, key: string | undefined) => {
    const place = key === undefined ? undefined : store.find(encodeKey(key), 0);
    return wanted && place && recover(wanted, index.positionOf(place.page, place.slot));
  };
  const toLast = (found: Buffer | undefined) => found && pass(found, isReverse);
  const toNext = (found: Buffer | undefined) => found && pass(found, !wasReverse);
  const toHead = (isAtEnd: boolean) => (isAtEnd ? Buffer.concat([head, BEYOND]) : head);
  return (
    toLast(byKey(last, last[2]) ?? byKey(last, next?.[2])) ??
    toNext(byKey(next, next?.[2])) ??
    toLast(search(index, head, last)) ??
    (next === undefined ? toHead(!wasReverse) : toNext(search(index, head, next))) ??
    toHead(isReverse)
  );
}

/** A cursor comes from a caller, and no schema can check it. The data tells that from a bug. */
function asBadCursor(error: Error): Error {
  return Object.assign(error, { data: { option: 'cursor' } });
}

/** Returns the bound that leaves the record at this position behind. */
function pass(position: Buffer, isReverse: boolean): Buffer {
  return isReverse ? position : KEY.reset().raw(position).beyond().copy();
}

function hashedEntryOf({ key, position }: PositionedEntry): HashedEntry {
  if (Buffer.byteLength(JSON.stringify(key)) > MAX_KEY_BYTES) {
    return [position.length, hashOf(position)];
  }
  const length = position.length - KEY.reset().value(key).length;
  return [length, hashOf(position.subarray(0, length)), key];
}

/** Returns the position of the entry, if `record` begins with its hashed bytes. */
function recover([length, hash, key]: HashedEntry, record: Buffer | undefined): Buffer | undefined {
  const start = record?.subarray(0, length);
  if (start?.length !== length || hashOf(start) !== hash) return undefined;
  KEY.reset().raw(start);
  return (key === undefined ? KEY : KEY.value(key)).copy();
}

/** Looks among the records with this head, and tries only one of those that begin alike. */
function search({ tree }: MapIndex, head: Buffer, wanted: HashedEntry): Buffer | undefined {
  for (let from = head; ;) {
    const record = tree.firstFrom(from);
    if (record === undefined || !startsWith(record, head)) return undefined;
    const position = recover(wanted, record);
    if (position !== undefined) return position;
    from = Buffer.concat([record.subarray(0, Math.max(wanted[0], head.length)), BEYOND]);
  }
}

function parseAbridgement(text: string): Abridgement | undefined {
  const isEntry = (entry: unknown) =>
    Array.isArray(entry) &&
    Number.isSafeInteger(entry[0]) &&
    entry.slice(1).every((part) => typeof part === 'string');
  try {
    const [isReverse, last, next] = JSON.parse(Buffer.from(text, 'base64url').toString());
    const isValid = isEntry(last) && (next === undefined || isEntry(next));
    return isValid ? [isReverse === true, last, next] : undefined;
  } catch {
    return undefined;
  }
}

function startsWith(bytes: Buffer, head: Buffer): boolean {
  return head.equals(bytes.subarray(0, head.length));
}

function hashOf(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('base64url').slice(0, 22);
}

function markOf([name, fields, , ...nulls]: IndexDefinition): string {
  return hashOf(Buffer.from(JSON.stringify([name, fields, ...nulls]))).slice(0, 8);
}
