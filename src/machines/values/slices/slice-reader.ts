// Decodes a state from its slices, or a value of a `LargeMap`.

import { guardMethods, readOnlyView } from '../../../encoding/msgpackr/index.ts';
import { frameError } from '../../../lib/bytes.ts';
import * as TAG from './tags.ts';
import { utf8Text } from './utf8-text.ts';

/** An object that is being filled. */
interface Unfilled {
  readonly tag: number;
  readonly owner: object;
  readonly count: number;
  at: number;
  hasKey: boolean;
  key: unknown;
}

const CONSTANTS = [undefined, null, false, true] as const;
const NO_BYTES = Buffer.alloc(0);
/** Short names by a hash of their bytes. A new string is slow to create, and slow as a key. */
const RECENT_NAMES: string[] = /* @__PURE__ */ new Array(256).fill('');
const MAX_RECENT_NAME = 32;

export interface ReaderOptions {
  /** True if all objects are read-only, and not only those that are marked so. */
  readonly isReadOnly?: boolean;
  /** Returns the next `LargeMap` of the state. */
  readonly nextMap?: () => object | undefined;
  /** Receives the objects that occur more than once. */
  readonly shared?: Set<unknown>;
}

export class SliceReader {
  readonly #options: ReaderOptions | undefined;
  #objects: unknown[] = [];
  #names: string[] = [];
  readonly #stack: Unfilled[] = [];
  #root: unknown;
  #bytes: Buffer = NO_BYTES;
  #at = 0;

  constructor(options?: ReaderOptions) {
    this.#options = options;
  }

  /** True if an object has been read to its end. */
  get isWhole(): boolean {
    return this.#objects.length > 0 && this.#stack.length === 0;
  }

  /** Where the last item has ended, which may be beyond the `end` that `read` was given. */
  get position(): number {
    return this.#at;
  }

  /** Decodes whole items, and returns the outermost value so far. Throws ERR_FRAME. */
  read(bytes: Buffer, start: number, end: number): unknown {
    this.#bytes = bytes;
    for (this.#at = start; this.#at < end;) this.#item();
    return this.#root;
  }

  /** Decodes the one value that begins at `start`. Throws ERR_FRAME. */
  readValue(bytes: Buffer, start: number): unknown {
    this.#bytes = bytes;
    const tag = bytes[start] as number;
    if (tag < TAG.ARRAY) {
      this.#at = start + 1;
      return this.#primitive(tag);
    }
    this.#at = start;
    do this.#item();
    while (this.#stack.length > 0);
    return this.#root;
  }

  /** Forgets the names and objects of the earlier values, and their bytes. */
  reset(): void {
    if (this.#objects.length > 0) this.#objects = [];
    if (this.#names.length > 0) this.#names = [];
    if (this.#stack.length > 0) this.#stack.length = 0;
    this.#root = undefined;
    this.#bytes = NO_BYTES;
  }

  /** Like `readValue`, for a value that is usually a text which recurs. */
  readName(bytes: Buffer, start: number): unknown {
    if (bytes[start] !== TAG.TEXT) return this.readValue(bytes, start);
    this.#bytes = bytes;
    this.#at = start + 1;
    return this.#name();
  }

  #item(): void {
    const isMarked = this.#bytes[this.#at] === TAG.READ_ONLY;
    if (isMarked) this.#at++;
    const tag = this.#bytes[this.#at++] as number;
    if (tag < TAG.ARRAY) return this.#put(this.#primitive(tag));
    const length = tag === TAG.SPARSE ? this.#count() : 0;
    const count = tag <= TAG.SPARSE ? this.#count() : 0;
    const owner = this.#create(tag, tag === TAG.ARRAY ? count : length);
    const shown = isMarked || this.#options?.isReadOnly === true ? guarded(tag, owner) : owner;
    this.#objects.push(shown);
    this.#put(shown);
    if (count > 0) this.#stack.push({ tag, owner, count, at: 0, hasKey: false, key: undefined });
  }

  #primitive(tag: number): unknown {
    switch (tag) {
      case TAG.WHOLE:
        return this.#count();
      case TAG.FLOAT:
        return this.#double();
      case TAG.TEXT:
        return this.#text('utf8');
      case TAG.WIDE_TEXT:
        return this.#text('utf16le');
      case TAG.BIGINT: {
        const digits = this.#text('utf8');
        return digits.startsWith('-') ? -BigInt(`0x${digits.slice(1)}`) : BigInt(`0x${digits}`);
      }
      case TAG.NEW_NAME:
        return this.#names[this.#names.push(this.#name()) - 1];
      case TAG.NAME:
        return this.#names[this.#count()];
      case TAG.KNOWN: {
        const known = this.#objects[this.#count()];
        this.#options?.shared?.add(known);
        return known;
      }
      default:
        return CONSTANTS[tag];
    }
  }

  #create(tag: number, length: number): object {
    switch (tag) {
      case TAG.RECORD:
        return {};
      case TAG.DICTIONARY:
        return Object.create(null);
      case TAG.ARRAY:
      case TAG.SPARSE:
        return new Array(length);
      case TAG.MAP:
        return new Map();
      case TAG.SET:
        return new Set();
      case TAG.DATE:
        return new Date(this.#double());
      case TAG.BINARY:
        return this.#binary(TAG.BINARIES[this.#count()] as string);
      case TAG.LARGE_MAP: {
        const map = this.#options?.nextMap?.();
        if (map === undefined) throw frameError('the state of a defined machine lacks a LargeMap');
        return map;
      }
      default:
        throw frameError(`the state of a defined machine has the unknown tag ${tag}`);
    }
  }

  #put(value: unknown): void {
    const frame = this.#stack[this.#stack.length - 1];
    if (frame === undefined) {
      this.#root = value;
      return;
    }
    const { key, owner, tag } = frame;
    if (tag === TAG.ARRAY) (owner as unknown[])[frame.at] = value;
    else if (tag === TAG.SET) Set.prototype.add.call(owner, value);
    else if (!frame.hasKey) {
      frame.key = value;
      frame.hasKey = true;
      return;
    } else if (tag === TAG.MAP) Map.prototype.set.call(owner, key, value);
    else if (key === '__proto__') {
      // An assignment would set the prototype.
      const property = { value, writable: true, enumerable: true, configurable: true };
      Object.defineProperty(owner, key, property);
    } else (owner as Record<string, unknown>)[key as string] = value;
    frame.hasKey = false;
    if (++frame.at === frame.count) this.#stack.pop();
  }

  #count(): number {
    let count = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = this.#bytes[this.#at++] ?? 0;
      count |= (byte & 0x7f) << shift;
      if (byte < 0x80) return count >>> 0;
    }
  }

  #double(): number {
    this.#at += 8;
    return this.#bytes.readDoubleBE(this.#at - 8);
  }

  #text(encoding: 'utf8' | 'utf16le'): string {
    const length = this.#count();
    this.#at += length;
    if (encoding === 'utf8') return utf8Text(this.#bytes, this.#at - length, this.#at);
    return this.#bytes.toString(encoding, this.#at - length, this.#at);
  }

  #name(): string {
    const bytes = this.#bytes;
    const length = bytes[this.#at] ?? 0;
    if (length > MAX_RECENT_NAME) return this.#text('utf8');
    const start = this.#at + 1;
    let hash = 0;
    for (let at = 0; at < length; at++) hash = (31 * hash + (bytes[start + at] as number)) & 0xff;
    const recent = RECENT_NAMES[hash] as string;
    let same = 0;
    while (same < length && recent.charCodeAt(same) === bytes[start + same]) same++;
    if (same === length && recent.length === length) {
      this.#at = start + length;
      return recent;
    }
    const name = this.#text('utf8');
    // Only ASCII has the same numbers as characters and as bytes.
    if (name.length === length) RECENT_NAMES[hash] = name;
    return name;
  }

  #binary(name: string): object {
    const length = this.#count();
    this.#at += length;
    const { buffer } = new Uint8Array(this.#bytes.subarray(this.#at - length, this.#at));
    if (name === 'ArrayBuffer') return buffer;
    return name === 'Buffer' ? Buffer.from(buffer) : new (Reflect.get(globalThis, name))(buffer);
  }
}

function guarded(tag: number, owner: object): object {
  if (tag === TAG.MAP || tag === TAG.SET || tag === TAG.DATE) return guardMethods(owner);
  return tag === TAG.BINARY ? owner : readOnlyView(owner);
}
