// Copies queries and answers on their way to and from the state machine, so that no caller holds a
// part of its state. Plain data, collections, bytes, errors and instances of ordinary classes are
// copied. Objects that are more than data, such as streams, are passed on as they are.
import { types } from 'node:util';
import { isObject } from '../../lib/check-arguments.ts';

/**
 * Objects that are nested deeper than this are copied later, so that the stack does not overflow.
 */
const MAX_DEPTH = 200;

/**
 * Source text of classes whose objects keep data outside of their properties: in private fields, or
 * in a WeakMap, which is what compilers make of private fields for old targets.
 */
const HIDDEN_STATE = /\.\s*#|#[\w$]+\s+in\b|\.(?:set|add)\(\s*this\b|[pP]rivate\w*\(\s*this\b/;

/** Objects with one of these members are not data: promises, iterators, emitters, streams. */
const LIVE: readonly PropertyKey[] = [
  'then',
  'next',
  'on',
  'addEventListener',
  'subscribe',
  'getReader',
  Symbol.asyncIterator,
];

export class AnswerCopier {
  /** By prototype: true when such an object consists of nothing but its properties. */
  readonly #classes = new WeakMap<object, boolean>();

  copy<T>(value: T): T {
    if (!isObject(value)) return value;
    // Bytes are the most frequent result. An array with elements cannot be frozen.
    if (value instanceof Uint8Array && value.length > 0) {
      const isPlain = Object.getPrototypeOf(value) === Uint8Array.prototype;
      return (isPlain ? new Uint8Array(value) : copyView(value)) as T;
    }
    return (copyFlat(value) ?? new Copying(this.#classes).copy(value)) as T;
  }

  /** An error without data is not copied, as callers may compare it with a constant. */
  copyError(error: unknown): unknown {
    if (typeof error !== 'object' || error === null) return error;
    return Object.values(error).some(isObject) ? this.copy(error) : error;
  }
}

type Fill<T> = (source: object, copy: T) => void;

/** Makes one copy. Objects that occur twice, or contain themselves, do so in the copy as well. */
class Copying {
  readonly #classes: WeakMap<object, boolean>;
  readonly #copies = new Map<object, object>();
  #deferred: (() => void)[] = [];
  #depth = 0;

  constructor(classes: WeakMap<object, boolean>) {
    this.#classes = classes;
  }

  copy(value: object): object {
    const copy = this.#copy(value);
    for (let fill = this.#deferred.pop(); fill !== undefined; fill = this.#deferred.pop()) fill();
    return copy;
  }

  #copy(source: object): object {
    const known = this.#copies.get(source);
    if (known !== undefined) return known;
    if (Object.isFrozen(source) && isConstant(source)) return source;
    const prototype: unknown = Object.getPrototypeOf(source);
    if (prototype === Object.prototype) return this.#copyPlain(source);
    if (prototype === Array.prototype && hasOnlyItems(source)) return this.#copyItems(source);
    if (ArrayBuffer.isView(source)) return this.#keep(source, copyView(source));
    return this.#copyOther(source, prototype as object | null);
  }

  #copyPlain(source: object): object {
    const copy = { ...source };
    this.#copies.set(source, copy);
    this.#fill(source, copy, this.#fillPlain);
    return copy;
  }

  #fillPlain(_source: object, copy: Record<string, unknown>): void {
    for (const key in copy) {
      const value = copy[key];
      if (isObject(value)) copy[key] = this.#copy(value);
    }
    for (const key of Object.getOwnPropertySymbols(copy)) {
      Reflect.set(copy, key, this.#copyAny(Reflect.get(copy, key)));
    }
  }

  #copyItems(source: readonly unknown[]): object {
    const copy = source.slice();
    this.#copies.set(source, copy);
    this.#fill(source, copy, this.#fillItems);
    return copy;
  }

  #fillItems(_source: object, copy: unknown[]): void {
    for (let at = 0; at < copy.length; at++) {
      const value = copy[at];
      if (isObject(value)) copy[at] = this.#copy(value);
    }
  }

  #copyOther(source: object, prototype: object | null): object {
    const blank = blankOf(source);
    if (blank === undefined || !this.#isWhole(source, prototype, blank)) {
      return this.#keep(source, source);
    }
    if (Object.getPrototypeOf(blank) !== prototype) Object.setPrototypeOf(blank, prototype);
    this.#copies.set(source, blank);
    this.#fill(source, blank, this.#fillOther);
    return blank;
  }

  #fillOther(source: object, copy: object): void {
    this.#copyEntries(source, copy);
    this.#copyProperties(source, copy);
  }

  #copyEntries(source: object, copy: object): void {
    if (types.isMap(source)) {
      Map.prototype.forEach.call(source, (value: unknown, key: unknown) => {
        Map.prototype.set.call(copy, this.#copyAny(key), this.#copyAny(value));
      });
    } else if (types.isSet(source)) {
      Set.prototype.forEach.call(source, (value: unknown) => {
        Set.prototype.add.call(copy, this.#copyAny(value));
      });
    }
  }

  #copyProperties(source: object, copy: object): void {
    for (const key of Reflect.ownKeys(source)) {
      const property = Object.getOwnPropertyDescriptor(source, key);
      if (property === undefined) continue;
      // The stack of an error may be a getter that belongs to that very error.
      const isStack = key === 'stack' && types.isNativeError(source);
      if (isStack) Object.defineProperty(copy, key, stackOf(source));
      else if (!('value' in property)) Object.defineProperty(copy, key, property);
      else Object.defineProperty(copy, key, { ...property, value: this.#copyAny(property.value) });
    }
  }

  #copyAny(value: unknown): unknown {
    return isObject(value) ? this.#copy(value) : value;
  }

  #fill<T extends object>(source: object, copy: T, how: Fill<T>): void {
    if (this.#depth < MAX_DEPTH) this.#fillNow(source, copy, how);
    else this.#deferred.push(() => this.#fillNow(source, copy, how));
  }

  #fillNow<T extends object>(source: object, copy: T, how: Fill<T>): void {
    this.#depth++;
    how.call(this, source, copy);
    this.#depth--;
    if (!Object.isExtensible(source)) close(source, copy);
  }

  #keep(source: object, copy: object): object {
    this.#copies.set(source, copy);
    return copy;
  }

  /** An object with methods among its own properties is not copied: they may be bound to it. */
  #isWhole(source: object, prototype: object | null, blank: object): boolean {
    if (prototype === null || Object.getPrototypeOf(prototype) === null) return true;
    let isWhole = this.#classes.get(prototype);
    if (isWhole === undefined) {
      const isBuiltIn = Object.getPrototypeOf(blank) !== Object.prototype;
      isWhole = !LIVE.some((name) => name in prototype) && hidesNothing(prototype, isBuiltIn);
      this.#classes.set(prototype, isWhole);
    }
    return isWhole && !Object.values(source).some((value) => typeof value === 'function');
  }
}

/** A fast path for plain objects without nested ones: most queries and many answers are such. */
function copyFlat(source: object): object | undefined {
  if (Object.getPrototypeOf(source) !== Object.prototype || !Object.isExtensible(source)) {
    return undefined;
  }
  const copy: Record<string, unknown> = { ...source };
  for (const key in copy) if (isObject(copy[key])) return undefined;
  return Object.getOwnPropertySymbols(copy).length === 0 ? copy : undefined;
}

/** True for a frozen object that can be shared, because nothing in it can change. */
function isConstant(source: object): boolean {
  return !hasSlots(source) && !Object.values(source).some(isObject);
}

/** True for objects that keep their content in internal slots, not in properties. */
function hasSlots(source: object): boolean {
  const { isAnyArrayBuffer, isDate, isMap, isRegExp, isSet } = types;
  return [isAnyArrayBuffer, isDate, isMap, isRegExp, isSet].some((is) => is(source));
}

/** True for arrays without holes or further properties, which the result of `match` has. */
function hasOnlyItems(source: object): source is readonly unknown[] {
  return Array.isArray(source) && Object.keys(source).length === source.length;
}

/** An empty object of the same kind; undefined when nobody can tell what the object holds. */
function blankOf(source: object): object | undefined {
  if (Array.isArray(source)) return [];
  if (types.isMap(source)) return new Map();
  if (types.isSet(source)) return new Set();
  if (types.isDate(source)) return new Date(Date.prototype.getTime.call(source));
  if (types.isRegExp(source)) return new RegExp(source.source, source.flags);
  if (types.isNativeError(source)) return new Error();
  if (types.isAnyArrayBuffer(source)) return source.slice(0);
  if (types.isBoxedPrimitive(source) || types.isProxy(source)) return undefined;
  return {};
}

/** True when no class in the prototype chain keeps data outside of properties. */
function hidesNothing(prototype: object, isBuiltIn: boolean): boolean {
  for (let at = prototype; ;) {
    const next: unknown = Object.getPrototypeOf(at);
    if (!isObject(next)) return true;
    const maker: unknown = Object.getOwnPropertyDescriptor(at, 'constructor')?.value;
    if (typeof maker !== 'function') {
      if (Symbol.toStringTag in at) return false;
    } else {
      const text = Function.prototype.toString.call(maker);
      if (text.endsWith('{ [native code] }') ? !isBuiltIn : HIDDEN_STATE.test(text)) return false;
    }
    at = next;
  }
}

/** Copies only the visible part of the buffer, which may be much larger. */
function copyView(source: ArrayBufferView): object {
  if (!types.isTypedArray(source)) {
    const { buffer, byteLength, byteOffset } = source;
    return new DataView(buffer.slice(byteOffset, byteOffset + byteLength));
  }
  // `slice` of Buffer would not copy.
  return Uint8Array.prototype.slice.call(source);
}

function stackOf({ stack }: Error): PropertyDescriptor {
  return { value: stack, writable: true, enumerable: false, configurable: true };
}

/** Freezes or seals the copy if the source is frozen or sealed. */
function close(source: object, copy: object): void {
  if (Object.isFrozen(source)) Object.freeze(copy);
  else if (Object.isSealed(source)) Object.seal(copy);
  else Object.preventExtensions(copy);
}
