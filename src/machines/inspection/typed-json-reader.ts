// Reads what `typed-json-writer.ts` writes.
import { CoxswainError } from '../../errors.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { clip } from '../../lib/clip.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { explainJson } from '../../lib/json-syntax.ts';
import { BINARIES } from '../values/slices/tags.ts';
import { type LazyPath, type PathNode, textOfStep, titleOfPath } from '../values/state-path.ts';
import { MAX_JSON_DEPTH } from './typed-json-writer.ts';

const NUMBERS: readonly unknown[] = ['NaN', 'Infinity', '-Infinity', '-0'];
/** A date without its zone would depend on that of the member. */
const DATE = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)T\d\d:\d\d:\d\d(?:\.\d{1,3})?(?:Z|[+-]\d\d:\d\d)$/;
/** The time to convert a bigint grows faster than its length. */
const BIGINT = /^-?\d{1,20000}$/;
const MAX_ARRAY_LENGTH = 2 ** 32 - 1;
const MAX_SHOWN = 80;
/** What a text may expand to: as many values as a client may send in one call. */
const MAX_SIZE = 2 ** 18;
/** This many characters or bytes count as one value, so that they are limited to 4 MiB. */
const UNIT_LENGTH = 16;
const ANY_TAG = 'an object with one such field of your own is written as {"$object":{…}}';
const FORMS: ReadonlyMap<unknown, string> = new Map([
  ['$undefined', 'true'],
  ['$number', '"NaN", "Infinity", "-Infinity" or "-0"'],
  ['$bigint', 'a whole number of up to 20,000 digits, in quotes, such as "12"'],
  ['$date', 'a valid date with a time and a zone, such as "2030-01-31T00:00:00Z"'],
  ['$map', 'a list of pairs with different keys, such as [["key",1]]'],
  ['$set', 'a list of different values, such as [1,2]'],
  ['$array', 'a length and the fields, such as [5,{"3":true}]'],
  ['$object', 'an object'],
  ['$dictionary', 'an object'],
  ...BINARIES.map((name) => [`$${name}`, 'whole elements in padded base64'] as const),
]);

export interface InputLimits {
  /** The parts that the text spells out. Default: no limit. */
  readonly maxParts?: number;
  /** True for a value that is only compared, and so is never expanded. */
  readonly isCompared?: boolean;
}

/** An object of the value, with the objects within it by their steps. */
interface ReadObject {
  value?: object;
  /** Its expanded size, once it has been read to its end. */
  size?: number;
  parts?: Map<string, ReadObject>;
}

/**
 * Reads a text from the log. Its results and messages must stay as they are, because members of
 * different releases apply the same entry. `path` names the value in errors.
 */
export function readTypedJson(text: string, path: LazyPath): unknown {
  return new TypedJsonReader(path, undefined).parse(text);
}

/**
 * Reads a text from a request. Holes and references stand for more than their bytes, and count at
 * their full size. Throws ERR_INVALID_OPTION or ERR_COMMAND_TOO_LARGE.
 */
export function readTypedInput(text: string, path: LazyPath, limits: InputLimits = {}): unknown {
  return new TypedJsonReader(path, limits).parse(text);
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
  readonly #root: LazyPath;
  /** Undefined for a text from the log. */
  readonly #limits: InputLimits | undefined;
  /** Undefined if the text has no references. */
  #objects: ReadObject | undefined;
  #parts = 0;
  #size = 0;

  constructor(root: LazyPath, limits: InputLimits | undefined) {
    this.#root = root;
    this.#limits = limits;
  }

  parse(text: string): unknown {
    let json: unknown;
    try {
      json = JSON.parse(text);
    } catch {
      const why = this.#limits ? `: ${explainJson(text)}` : '; put a string in double quotes';
      throw invalidArgument(`${titleOfPath(this.#root)}: this is not JSON${why}`);
    }
    if (text.includes('same"')) this.#objects = {};
    return this.#read(json, this.#root, 0, undefined);
  }

  #read(json: unknown, path: LazyPath, depth: number, outer: ReadObject | undefined): unknown {
    const maxParts = this.#limits?.maxParts ?? Number.POSITIVE_INFINITY;
    if (this.#parts++ > maxParts) throw this.#tooLarge(`has over ${maxParts} parts; patch one`);
    this.#grow(1 + unitsOf(json));
    if (typeof json !== 'object' || json === null) return json;
    const keys = Array.isArray(json) ? [] : Object.keys(json);
    const tag = keys.length === 1 && keys[0]?.startsWith('$') === true ? keys[0] : undefined;
    const body = tag === undefined ? json : (json as Record<string, unknown>)[tag];
    if (tag === '$same') return this.#referred(body) ?? this.#refuse(tag, path);
    const start = this.#size;
    this.#grow(unitsOf(body));
    if (tag === '$undefined' && body === true) return undefined;
    if (tag === '$number' && NUMBERS.includes(body)) return Number(body);
    if (tag === '$bigint' && typeof body === 'string' && BIGINT.test(body)) return BigInt(body);
    if (depth === MAX_JSON_DEPTH) {
      throw invalidArgument(`${titleOfPath(path)} is nested deeper than ${depth} levels`);
    }
    const node = outer === undefined ? this.#objects : partOf(outer, textOfStep(path as PathNode));
    const value = this.#object(tag, body, path, depth + 1, node) ?? this.#refuse(tag, path);
    // A field can lengthen the array too.
    if (tag === '$array') this.#grow((value as unknown[]).length);
    if (node !== undefined) node.size = this.#size - start;
    return value;
  }

  /** A reference to an object that is still being read is a cycle, and adds nothing. */
  #referred(path: unknown): object | undefined {
    if (typeof path !== 'string') return undefined;
    let node = this.#objects;
    for (const step of path === '' ? [] : path.split('/')) node = node?.parts?.get(step);
    this.#grow(node?.size ?? 0);
    return node?.value;
  }

  #grow(size: number): void {
    this.#size += size;
    if (this.#size <= MAX_SIZE || this.#limits === undefined || this.#limits.isCompared) return;
    const counted = 'counting the holes of $array and each use of $same';
    throw this.#tooLarge(`expands to over ${MAX_SIZE} values or 4 MiB, ${counted}`);
  }

  #tooLarge(what: string): CoxswainError {
    const message = `${titleOfPath(this.#root)} ${what}`;
    return new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
  }

  #refuse(tag: string | undefined, path: LazyPath): never {
    const subject = `${titleOfPath(path)}: ${clip(JSON.stringify(tag), MAX_SHOWN)}`;
    const form = this.#limits && FORMS.get(tag);
    if (form !== undefined) throw invalidArgument(`${subject} is malformed; it takes ${form}`);
    const advice = tag === '$same' ? 'it must name an earlier part of this value' : ANY_TAG;
    throw invalidArgument(`${subject} is unknown or malformed; ${advice}`);
  }

  #object(
    tag: string | undefined,
    body: unknown,
    parent: LazyPath,
    depth: number,
    node: ReadObject | undefined,
  ): unknown {
    const child = (json: unknown, key: unknown, position: number, isKey = false) =>
      this.#read(json, { parent, key, position, isKey }, depth, node);
    const begin = <T extends object | undefined>(owner: T): T => {
      if (owner !== undefined && node !== undefined) node.value = owner;
      return owner;
    };
    const fill = (owner: object, fields: object) => {
      for (const [key, json] of Object.entries(fields)) {
        this.#grow(unitsOf(key));
        setField(owner, key, child(json, key, 0));
      }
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

function partOf(outer: ReadObject, step: string): ReadObject {
  outer.parts ??= new Map();
  const part = outer.parts.get(step) ?? {};
  outer.parts.set(step, part);
  return part;
}

function unitsOf(json: unknown): number {
  return typeof json === 'string' ? Math.floor(json.length / UNIT_LENGTH) : 0;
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
