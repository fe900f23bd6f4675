// Decodes a state from its slices, however their bytes are cut into chunks.
import { frameError } from '../../lib/bytes.ts';
import * as TAG from './tags.ts';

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

export class SliceReader {
  readonly #objects: unknown[] = [];
  readonly #names: string[] = [];
  readonly #stack: Unfilled[] = [];
  /** The chunks that do not make a whole slice yet, and how many bytes that slice needs. */
  #chunks: Uint8Array[] = [];
  #length = 0;
  #needed: number = TAG.LENGTH_BYTES;
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;

  /** Throws ERR_FRAME if slices are missing. */
  get state(): unknown {
    const isWhole = this.#objects.length > 0 && this.#stack.length + this.#length === 0;
    if (!isWhole) throw frameError('the state of a defined machine ends too soon');
    return this.#objects[0];
  }

  /** Decodes the slices that this chunk completes. Throws ERR_FRAME. */
  add(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return;
    let rest = Buffer.concat(this.#chunks);
    for (;;) {
      const hasLength = rest.length >= TAG.LENGTH_BYTES;
      this.#needed = TAG.LENGTH_BYTES + (hasLength ? rest.readUInt32BE(0) : 0);
      if (rest.length < this.#needed) break;
      this.#bytes = rest.subarray(TAG.LENGTH_BYTES, this.#needed);
      for (this.#at = 0; this.#at < this.#bytes.length; ) this.#item();
      rest = rest.subarray(this.#needed);
    }
    this.#chunks = [rest];
    this.#length = rest.length;
  }

  #item(): void {
    const tag = this.#bytes[this.#at++] as number;
    if (tag < TAG.ARRAY) return this.#put(this.#primitive(tag));
    const length = tag === TAG.SPARSE ? this.#count() : 0;
    const count = tag <= TAG.SPARSE ? this.#count() : 0;
    const owner = this.#create(tag, tag === TAG.ARRAY ? count : length);
    this.#objects.push(owner);
    this.#put(owner);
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
        return this.#names[this.#names.push(this.#text('utf8')) - 1];
      case TAG.NAME:
        return this.#names[this.#count()];
      case TAG.KNOWN:
        return this.#objects[this.#count()];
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
      default:
        throw frameError(`the state of a defined machine has the unknown tag ${tag}`);
    }
  }

  #put(value: unknown): void {
    const frame = this.#stack[this.#stack.length - 1];
    if (frame === undefined) return;
    const { key, owner, tag } = frame;
    if (tag === TAG.ARRAY) (owner as unknown[])[frame.at] = value;
    else if (tag === TAG.SET) (owner as Set<unknown>).add(value);
    else if (!frame.hasKey) {
      frame.key = value;
      frame.hasKey = true;
      return;
    } else if (tag === TAG.MAP) (owner as Map<unknown, unknown>).set(key, value);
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
    return this.#bytes.toString(encoding, this.#at - length, this.#at);
  }

  #binary(name: string): object {
    const length = this.#count();
    this.#at += length;
    const { buffer } = new Uint8Array(this.#bytes.subarray(this.#at - length, this.#at));
    if (name === 'ArrayBuffer') return buffer;
    return name === 'Buffer' ? Buffer.from(buffer) : new (Reflect.get(globalThis, name))(buffer);
  }
}
