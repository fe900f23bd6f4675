// Shows the value at a path: whole if it is short, and a page of its parts. Each call does a
// bounded amount of work, so a page may end early, or be empty and still have a next one.
import { CoxswainError } from '../../errors.ts';
import { clip, textStart } from '../../lib/clip.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { decodeKey } from '../values/large-map/entry-codec.ts';
import type { EntryPlace, EntryStore } from '../values/large-map/entry-store.ts';
import type { IndexedField } from '../values/large-map/index-options.ts';
import { IndexRange } from '../values/large-map/index-range.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import type { RangeOptions } from '../values/large-map/range-bounds.ts';
import {
  isPrimitive,
  type LazyPath,
  type PathNode,
  primitiveJson,
  requireSteps,
  textOfPath,
  titleOfPath,
} from '../values/state-path.ts';
import { bytesIn, fieldOf, isContainer, typeOf } from '../values/value-types.ts';
import {
  followPath,
  lengthAt,
  MAX_DECODED_BYTES,
  missingPath,
  TOO_LONG,
  valueAt,
} from './follow-path.ts';
import { guardOf, type ItemGuard } from './item-guard.ts';
import { MAX_VALUE_LENGTH, MAX_VALUE_PARTS } from './patch-calls.ts';
import { NotWhole, TypedJsonWriter } from './typed-json-writer.ts';

/** @internal */
export interface PageRequest {
  readonly path: string;
  readonly limit: number;
  readonly cursor?: string | undefined;
  readonly prefix?: string | undefined;
  /** The other options of `range`, for a `LargeMap`. */
  readonly range?: RangeOptions | undefined;
}

/** @internal */
export interface ShownValue {
  readonly path?: string | undefined;
  readonly type: string;
  /** Parts, characters or bytes. */
  readonly size?: number | undefined;
  /** Typed JSON. Without it, `partial` says why. */
  readonly value?: string | undefined;
  readonly partial?: string | undefined;
  /** The first characters of a long string. */
  readonly start?: string | undefined;
  /** If the path has a position: identifies the item there, for a patch. */
  readonly guard?: string | undefined;
}

/** @internal */
export interface StatePage extends ShownValue {
  readonly sorted?: boolean;
  readonly indexes?: readonly {
    name: string;
    fields: readonly IndexedField[];
    unique: boolean;
    nulls?: string;
  }[];
  readonly entries?: readonly (ShownValue & { readonly key: string })[];
  /** A piece of a long string, or of long bytes in base64. */
  readonly piece?: string;
  readonly next?: string | undefined;
}

/** A part of a container. That of a `LargeMap` is decoded only if it is shown. */
type Part = readonly [key: unknown, value: unknown, place?: EntryPlace];

const ENTRY_LENGTH = 2048;
const MAX_KEY_LENGTH = 2000;
const START_LENGTH = 200;
/** A multiple of 3, so that the pieces in base64 can be joined. */
const PIECE_LENGTH = 48 * 1024;
/** In keys that are listed or searched. Decoding or writing 8 bytes counts as one. */
const MAX_WORK = 20_000;
const UNLISTED =
  'has too many keys to list them without a pause; read one by its key, or export it';

/** `unlisted` has the objects whose keys take long to list. Throws a `CoxswainError`. */
export function pageOf(
  state: unknown,
  request: PageRequest,
  unlisted: ReadonlySet<object> | undefined,
): StatePage {
  requireSteps(request.path);
  const chain = followPath(state, request.path);
  const last = chain.at(-1);
  if (last?.exists === false) throw missingPath(last);
  return new PageReader(request, unlisted, guardOf(chain)).read(
    last ? last.value : state,
    last ?? '',
  );
}

/** Typed JSON for a list of timers or messages. */
export function briefly(value: unknown): ShownValue {
  return new PageReader({ path: '', limit: 0 }, undefined, guardOf([])).show(
    value,
    '',
    ENTRY_LENGTH,
  );
}

class PageReader {
  readonly #request: PageRequest;
  readonly #unlisted: ReadonlySet<object> | undefined;
  readonly #keys = new Map<object, readonly string[]>();
  readonly #guard: ItemGuard;
  #work = 0;

  constructor(request: PageRequest, unlisted: ReadonlySet<object> | undefined, guard: ItemGuard) {
    this.#guard = guard;
    this.#request = request;
    this.#unlisted = unlisted;
  }

  read(value: unknown, at: LazyPath): StatePage {
    const { cursor, prefix, range } = this.#request;
    const guard = this.#guard.text || undefined;
    const shown = { ...this.show(value, at, MAX_VALUE_LENGTH), path: textOfPath(at), guard };
    this.#work = 0;
    const store = shown.type === 'LargeMap' ? LargeMap.storeOf(value as object) : undefined;
    if (store !== undefined) return { ...shown, ...this.#ofLargeMap(store, at) };
    if (range !== undefined) throw invalidArgument(`${titleOfPath(at)} is not a LargeMap`);
    if (!isContainer(shown.type)) {
      if (prefix !== undefined) throw invalidArgument(`${titleOfPath(at)} has no keys to search`);
      return shown.value === undefined ? { ...shown, ...pieceOf(value, offsetIn(cursor)) } : shown;
    }
    if (shown.size === undefined) return { ...shown, partial: `${titleOfPath(at)} ${UNLISTED}` };
    return {
      ...shown,
      ...this.#list(this.#partsOf(value as object, offsetIn(cursor)), at, value as object),
    };
  }

  show(value: unknown, at: LazyPath, maxLength: number): ShownValue {
    const type = typeOf(value);
    const size = this.#sizeOf(value, type);
    const options = { maxLength, maxParts: MAX_VALUE_PARTS, keysOf: this.#keysOf };
    const json = new TypedJsonWriter(options).write(value, at);
    this.#work += (json instanceof NotWhole ? ENTRY_LENGTH : json.length) / 8;
    if (!(json instanceof NotWhole)) return { type, size, value: json };
    const start = typeof value === 'string' ? textStart(value, START_LENGTH) : undefined;
    return { type, size, partial: `${titleOfPath(json.path)} ${json.why}`, start };
  }

  #ofLargeMap(store: EntryStore, at: LazyPath): Partial<StatePage> {
    const { cursor, prefix, range } = this.#request;
    const definitions = store.indexes?.definitions ?? [];
    const sorted = definitions.some(([name]) => name === null);
    const indexes = definitions.flatMap(([name, fields, unique, nulls]) =>
      name === null ? [] : { name, fields, unique, ...(nulls && { nulls }) },
    );
    if (!sorted && range === undefined) {
      return { sorted, indexes, ...this.#list(placesFrom(store, offsetIn(cursor)), at, store) };
    }
    const options = { ...range, ...(prefix !== undefined && { prefix }), cursor };
    const found = new IndexRange(store, options, (place) => [keyAt(place), place]);
    const entries = [];
    for (const [key, place] of found) {
      entries.push(this.#entry([key, undefined, place], at, 0, store));
      if (entries.length === this.#request.limit || this.#work > MAX_WORK) break;
    }
    return { sorted, indexes, entries, next: found.cursor };
  }

  #list(
    parts: Iterable<Part>,
    at: LazyPath,
    container: object,
  ): Pick<StatePage, 'entries' | 'next'> {
    const { cursor, limit, prefix = '' } = this.#request;
    const entries = [];
    const first = offsetIn(cursor);
    let position = first;
    for (const part of parts) {
      const isFull = entries.length === limit || this.#work++ > MAX_WORK;
      if (isFull && position > first) return { entries, next: String(position) };
      const [key] = part;
      const isFound = prefix === '' || (isPrimitive(key) && String(key).startsWith(prefix));
      if (isFound) entries.push(this.#entry(part, at, position, container));
      position++;
    }
    return { entries };
  }

  #entry([key, given, place]: Part, parent: LazyPath, position: number, container: object) {
    const isLong = typeof key === 'string' && key.length > MAX_KEY_LENGTH;
    const at: PathNode = { parent, key: isLong ? clip(key, START_LENGTH) : key, position };
    const { text, work } = guardOf([{ container, key, value: given }], this.#guard);
    this.#work += work;
    const path = isLong ? undefined : textOfPath(at);
    const named = { key: this.#label(at.key), path, guard: text || undefined };
    const bytes = place === undefined ? 0 : lengthAt(place);
    if (bytes > MAX_DECODED_BYTES) {
      return { ...named, type: 'unread', size: bytes, partial: `${titleOfPath(at)} ${TOO_LONG}` };
    }
    this.#work += bytes / 8;
    return { ...named, ...this.show(place ? valueAt(place) : given, at, ENTRY_LENGTH) };
  }

  #label(key: unknown): string {
    if (typeof key === 'string') return key;
    if (isPrimitive(key)) return clip(primitiveJson(key), START_LENGTH);
    const { type, value } = this.show(key, '', START_LENGTH);
    return value ?? `(${type})`;
  }

  *#partsOf(container: object, from: number): Generator<Part, void> {
    const type = typeOf(container);
    if (type === 'Map' || type === 'Set') {
      const map = container as ReadonlyMap<unknown, unknown>;
      // Unlike a pair, a key costs no allocation.
      const keys = map.keys();
      for (let at = Math.min(from, map.size); at > 0; at--) keys.next();
      for (const key of keys) yield [key, type === 'Map' ? map.get(key) : key];
    } else if (Array.isArray(container)) {
      for (let at = from; at < container.length; at++) yield [`${at}`, fieldOf(container, `${at}`)];
    } else {
      for (const key of this.#keysOf(container)?.slice(from) ?? []) {
        yield [key, fieldOf(container, key)];
      }
    }
  }

  #sizeOf(value: unknown, type: string): number | undefined {
    if (type === 'string' || type === 'array') return (value as string).length;
    if (type === 'object' || type === 'dictionary') return this.#keysOf(value as object)?.length;
    return isContainer(type) ? (value as Set<unknown>).size : bytesIn(value)?.length;
  }

  readonly #keysOf = (owner: object): readonly string[] | undefined => {
    if (this.#unlisted?.has(owner) === true) return undefined;
    const known = this.#keys.get(owner);
    if (known !== undefined) return known;
    const keys = Object.keys(owner);
    this.#work += keys.length;
    this.#keys.set(owner, keys);
    return keys;
  };
}

function* placesFrom({ pages }: EntryStore, from: number): Generator<Part, void> {
  let skipped = from;
  for (const [at, page] of pages.entries()) {
    for (let slot = skipped; slot < page.count; slot++) {
      const place = { page, at, slot };
      yield [keyAt(place), undefined, place];
    }
    skipped = Math.max(0, skipped - page.count);
  }
}

function keyAt({ page, slot }: EntryPlace): string {
  return decodeKey(page.bytes, page.startOf(slot));
}

function pieceOf(value: unknown, from: number): Pick<StatePage, 'next' | 'piece'> {
  const whole = typeof value === 'string' ? value : bytesIn(value);
  if (whole === undefined) return {};
  const piece =
    typeof whole === 'string'
      ? textStart(whole.slice(from, from + PIECE_LENGTH + 1), PIECE_LENGTH)
      : whole.toString('base64', from, from + PIECE_LENGTH);
  const end = from + (typeof whole === 'string' ? piece.length : PIECE_LENGTH);
  return { piece, next: end < whole.length ? String(end) : undefined };
}

function offsetIn(cursor: string = '0'): number {
  if (/^\d{1,10}$/.test(cursor)) return Number(cursor);
  const message = 'the cursor is not from a page of this value';
  throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
}
