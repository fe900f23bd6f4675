// Reads what `typed-json-writer.ts` writes. It runs on every member, so its messages are its own.
import { CoxswainError } from '../../../errors.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { clip } from '../../../lib/clip.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { BINARIES } from '../slices/tags.ts';
import { type LazyPath, textOfPath, titleOfPath } from './state-path.ts';
import { MAX_JSON_DEPTH } from './typed-json-writer.ts';

const NUMBERS: readonly unknown[] = ['NaN', 'Infinity', '-Infinity', '-0'];
/** A date without its zone would depend on that of the member. */
const DATE = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)T\d\d:\d\d:\d\d(?:\.\d{1,3})?(?:Z|[+-]\d\d:\d\d)$/;
/** The time to convert a bigint grows faster than its length. */
const BIGINT = /^-?\d{1,20000}$/;
const MAX_ARRAY_LENGTH = 2 ** 32 - 1;
const MAX_SHOWN = 80;

/** `path` names the value in errors. Throws ERR_INVALID_OPTION or ERR_COMMAND_TOO_LARGE. */
export function readTypedJson(
  text: string,
  path: LazyPath,
  maxParts: number = Number.POSITIVE_INFINITY,
): unknown {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw invalidArgument(`${titleOfPath(path)}: this is not JSON; put a string in double quotes`);
  }
  return new TypedJsonReader(path, text.includes('same"'), maxParts).read(json, path, 0);
}

/** An assignment to `__proto__` would set the prototype. */
export function setField(owner: object, key: string, value: unknown): void {
  Object.defineProperty(owner, key, {
    value,
    writable: true,
    enumerable: true,
    configurable: true,
  });
}

class TypedJsonReader {
  /** By path. Undefined if the text has no references. */
  readonly #objects: Map<string, object> | undefined;

  readonly #root: LazyPath;
  readonly #maxParts: number;
  #parts = 0;

  constructor(root: LazyPath, hasReferences: boolean, maxParts: number) {
    this.#maxParts = maxParts;
    this.#root = root;
    this.#objects = hasReferences ? new Map() : undefined;
  }

  read(json: unknown, path: LazyPath, depth: number): unknown {
    if (this.#parts++ > this.#maxParts) {
      const message = `${titleOfPath(this.#root)} has over ${this.#maxParts} parts; patch one`;
      throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
    }
    if (typeof json !== 'object' || json === null) return json;
    const keys = Array.isArray(json) ? [] : Object.keys(json);
    const tag = keys.length === 1 && keys[0]?.startsWith('$') === true ? keys[0] : undefined;
    const body = tag === undefined ? json : (json as Record<string, unknown>)[tag];
    if (tag === '$undefined' && body === true) return undefined;
    if (tag === '$number' && NUMBERS.includes(body)) return Number(body);
    if (tag === '$bigint' && typeof body === 'string' && BIGINT.test(body)) return BigInt(body);
    if (depth === MAX_JSON_DEPTH && tag !== '$same') {
      throw invalidArgument(`${titleOfPath(path)} is nested deeper than ${depth} levels`);
    }
    const value =
      tag === '$same'
        ? this.#objects?.get(body as string)
        : this.#object(tag, body, path, depth + 1);
    if (value !== undefined) return value;
    const advice =
      tag === '$same'
        ? 'it must name an earlier part of this value'
        : 'an object with one such field of your own is written as {"$object":{…}}';
    const shown = clip(JSON.stringify(tag), MAX_SHOWN);
    throw invalidArgument(`${titleOfPath(path)}: ${shown} is unknown or malformed; ${advice}`);
  }

  #object(tag: string | undefined, body: unknown, parent: LazyPath, depth: number): unknown {
    const child = (json: unknown, key: unknown, position: number, isKey = false) =>
      this.read(json, { parent, key, position, isKey }, depth);
    const begin = <T extends object | undefined>(owner: T): T => {
      if (owner !== undefined) this.#objects?.set(textOfPath(parent, this.#root), owner);
      return owner;
    };
    const fill = (owner: object, fields: object) => {
      for (const [key, json] of Object.entries(fields)) setField(owner, key, child(json, key, 0));
      return owner;
    };
    if (isPlainObject(body)) {
      if (tag === '$dictionary') return fill(begin(Object.create(null)), body);
      return tag === undefined || tag === '$object' ? fill(begin({}), body) : undefined;
    }
    if (!Array.isArray(body)) return begin(tag === '$date' ? dateOf(body) : binaryOf(tag, body));
    if (tag === undefined) return fill(begin([]), body);
    if (tag === '$array')
      return isSparse(body) ? fill(begin(new Array(body[0])), body[1]) : undefined;
    if (tag === '$set') {
      const set = begin(new Set());
      for (const [at, json] of body.entries()) set.add(child(json, body, at));
      return set.size === body.length ? set : undefined;
    }
    if (tag !== '$map' || !body.every((pair) => Array.isArray(pair) && pair.length === 2)) return;
    const map = begin(new Map());
    for (const [at, [keyJson, json]] of body.entries()) {
      const key = child(keyJson, body, at, true);
      map.set(key, child(json, key, at));
    }
    return map.size === body.length ? map : undefined;
  }
}

function isSparse(body: readonly unknown[]): body is [number, object] {
  const [length, fields] = body;
  if (body.length !== 2 || !isPlainObject(fields) || Object.hasOwn(fields, 'length')) return false;
  return Number.isInteger(length) && Number(length) >= 0 && Number(length) <= MAX_ARRAY_LENGTH;
}

function dateOf(text: unknown): Date | undefined {
  if (text === null) return new Date(Number.NaN);
  const [whole, day] = (typeof text === 'string' && DATE.exec(text)) || [];
  if (whole === undefined || Number.isNaN(Date.parse(whole))) return undefined;
  // V8 takes the 31st of February for a day in March.
  const midnight = `${day}T00:00:00.000Z`;
  return new Date(midnight).toJSON() === midnight ? new Date(whole) : undefined;
}

function binaryOf(tag: string | undefined, base64: unknown): object | undefined {
  const name = tag?.slice(1) ?? '';
  if (typeof base64 !== 'string' || !BINARIES.includes(name)) return undefined;
  const bytes = Buffer.from(base64, 'base64');
  if (bytes.toString('base64') !== base64) return undefined;
  const { buffer } = new Uint8Array(bytes);
  if (name === 'ArrayBuffer') return buffer;
  if (name === 'Buffer') return Buffer.from(buffer);
  const View = Reflect.get(globalThis, name);
  return bytes.length % (View.BYTES_PER_ELEMENT ?? 1) === 0 ? new View(buffer) : undefined;
}
