// Deep copies of rows, results and inputs. A copy has no drafts, and equals what a member decodes
// from the bytes of the value. So the leader never decodes what it has just encoded.
import {
  instanceText,
  isDense,
  pathText,
  propertyStep,
  remedyFor,
  shownKey,
  strayKeyOf,
} from '../../encoding/msgpackr/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { DRAFT } from '../values/slices/state-walk.ts';
import { Copies } from './copies.ts';
import { MAX_DEPTH, NESTED_LARGE_MAP, RowError, TOO_DEEP, USE_PLAIN_DATA } from './refusals.ts';
import { bytesIn, type Fields, itemsOf, setField, shapeOf } from './shapes.ts';

/** Collects the path while the stack unwinds, so that values without a fault do not pay for it. */
class UncopiedPart {
  readonly what: string;
  readonly steps: string[] = [];

  constructor(what: string) {
    this.what = what;
  }
}

/** Returns a deep copy without drafts. Throws `RowError`, with a path that begins with `root`. */
export function copyOf(value: unknown, root: string): unknown {
  return isStorablePrimitive(value) ? value : checkedCopy(value, new Copies(), () => root);
}

/** Copies a value from the user's code. Throws `RowError` for a part that cannot be stored. */
export function checkedCopy(value: unknown, copies: Copies, root: () => string): unknown {
  try {
    return new Copier(copies, true).copy(value, 1);
  } catch (error) {
    if (!(error instanceof UncopiedPart)) throw error;
    throw new RowError(`${pathText(root(), error.steps.reverse())} ${error.what}`);
  }
}

/** Copies a row of the state, which was checked when it was stored. */
export function storedCopy(row: object, copies: Copies): unknown {
  return new Copier(copies, false).copy(row, 1);
}

/** Like `storedCopy`, if the row is an ordinary object that holds no other. Otherwise undefined. */
export function shallowCopy(row: object): object | undefined {
  if (Object.getPrototypeOf(row) !== Object.prototype) return undefined;
  for (const key in row) if (isObject((row as Fields)[key])) return undefined;
  return { ...row };
}

/** Like `storedCopy`, if nothing will compare the copy. */
export function queryCopy(row: object): unknown {
  return shallowCopy(row) ?? storedCopy(row, new Copies());
}

export function isStorablePrimitive(value: unknown): boolean {
  return !isObject(value) && typeof value !== 'function' && typeof value !== 'symbol';
}

class Copier {
  readonly #copies: Copies;
  readonly #isChecked: boolean;

  constructor(copies: Copies, isChecked: boolean) {
    this.#copies = copies;
    this.#isChecked = isChecked;
  }

  copy(value: unknown, depth: number): unknown {
    if (isStorablePrimitive(value)) return value;
    if (!isObject(value)) throw unencodable(`is a ${typeof value}`);
    const known = this.#copies.get(value);
    if (known !== undefined) return known;
    if (depth > MAX_DEPTH && this.#isChecked) throw new UncopiedPart(TOO_DEEP);
    switch (shapeOf(value)) {
      case 'record':
        if (Object.getPrototypeOf(value) === null) {
          return this.#fields(value, Object.create(null), depth);
        }
        return this.#isChecked ? this.#fields(value, {}, depth) : this.#storedRecord(value, depth);
      case 'array':
        return this.#array(value as unknown[], depth);
      case 'map':
        return this.#map(this.#bare(value) as Map<unknown, unknown>, depth);
      case 'set':
        return this.#set(this.#bare(value) as Set<unknown>, depth);
      case 'date':
        return this.#keep(value, new Date((this.#bare(value) as Date).getTime()));
      case 'binary':
        return this.#keep(value, copyBinary(value));
      case 'largeMap':
        throw new UncopiedPart(NESTED_LARGE_MAP);
      default: {
        const what = instanceText(value, Object.getPrototypeOf(value)?.constructor?.name);
        throw unencodable(what, remedyFor(value));
      }
    }
  }

  #fields(value: object, copy: object, depth: number): object {
    this.#keep(value, copy);
    const symbol = this.#isChecked ? Object.getOwnPropertySymbols(value)[0] : undefined;
    if (symbol !== undefined) {
      throw within(unencodable('has a symbol as its key'), propertyStep(symbol));
    }
    for (const key of this.#isChecked ? Object.getOwnPropertyNames(value) : Object.keys(value)) {
      if (key === 'length' && Array.isArray(value)) continue;
      try {
        const item = this.#isChecked ? dataOf(value, key) : (value as Fields)[key];
        setField(copy, key, this.copy(item, depth + 1));
      } catch (error) {
        throw within(error, propertyStep(key));
      }
    }
    return copy;
  }

  /** The most common row. A spread is several times as fast as setting each field. */
  #storedRecord(value: object, depth: number): object {
    const copy = this.#keep<Fields>(value, { ...value });
    for (const key in value) {
      const item = (value as Fields)[key];
      if (isObject(item) && Object.hasOwn(value, key)) copy[key] = this.copy(item, depth + 1);
    }
    return copy;
  }

  #array(value: readonly unknown[], depth: number): object {
    const items = this.#isChecked ? undefined : itemsOf(value);
    if (items !== undefined) return this.#storedArray(value, items, depth);
    if (!(DRAFT in value || isDense(value))) {
      return this.#fields(value, new Array((value as unknown[]).length), depth);
    }
    const copy = this.#keep<unknown[]>(value, []);
    try {
      for (const item of value) copy.push(this.copy(item, depth + 1));
    } catch (error) {
      throw within(error, `[${copy.length}]`);
    }
    return copy;
  }

  #storedArray(value: object, items: unknown[], depth: number): object {
    this.#keep(value, items);
    for (let at = 0; at < items.length; at++) {
      if (isObject(items[at])) items[at] = this.copy(items[at], depth + 1);
    }
    return items;
  }

  #map(value: ReadonlyMap<unknown, unknown>, depth: number): object {
    const copy = this.#keep(value, new Map<unknown, unknown>());
    for (const [key, item] of value) {
      let isKey = true;
      try {
        const copiedKey = this.copy(key, depth + 1);
        isKey = false;
        copy.set(copiedKey, this.copy(item, depth + 1));
      } catch (error) {
        throw within(error, isKey ? `.keys()[${copy.size}]` : `.get(${shownKey(key)})`);
      }
    }
    return copy;
  }

  #set(value: ReadonlySet<unknown>, depth: number): object {
    const copy = this.#keep(value, new Set<unknown>());
    try {
      for (const item of value) copy.add(this.copy(item, depth + 1));
    } catch (error) {
      throw within(error, `.values()[${copy.size}]`);
    }
    return copy;
  }

  /** Refuses a Map, a Set or a Date on which somebody has set a property. */
  #bare(value: object): object {
    const key = this.#isChecked && !(DRAFT in value) ? strayKeyOf(value, true) : undefined;
    if (key === undefined) return value;
    throw unencodable(`has the property ${shownKey(key)} besides its contents`);
  }

  #keep<T extends object>(value: object, copy: T): T {
    this.#copies.add(value, copy);
    return copy;
  }
}

function dataOf(owner: object, key: string): unknown {
  const property = Object.getOwnPropertyDescriptor(owner, key) as PropertyDescriptor;
  if (property.writable === undefined) throw unencodable('is a getter or a setter');
  if (property.enumerable !== true) throw unencodable('is a property that is not enumerable');
  return property.value;
}

function copyBinary(value: object): object {
  const { buffer } = bytesIn(value).slice();
  const { name } = value.constructor;
  if (name === 'ArrayBuffer') return buffer;
  return name === 'Buffer' ? Buffer.from(buffer) : new (Reflect.get(globalThis, name))(buffer);
}

function unencodable(what: string, remedy: string = USE_PLAIN_DATA): UncopiedPart {
  return new UncopiedPart(`${what}, which cannot be encoded; ${remedy}`);
}

function within(error: unknown, step: string): unknown {
  if (error instanceof UncopiedPart) error.steps.push(step);
  return error;
}
