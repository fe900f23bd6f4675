// What the proxies of the state, a top-level array and a top-level plain object have in common.
import { inspect } from 'node:util';
import { refusedWrite } from '../values/large-map/index-scope.ts';
import type { DraftRows } from './keyed-drafts.ts';
import { RowError } from './refusals.ts';
import { pathOfTable } from './shapes.ts';

/** `console.log` bypasses the traps of a proxy, but calls this method of its target. */
function showCopy(this: object): object {
  return Array.isArray(this) ? [...this] : { ...this };
}

/** If a target lacks the usual `toString`, the error of `structuredClone` quotes its tag. */
function targetOf(field: string | null, isArray: boolean): object {
  const fields: object = isArray ? [] : { toString: undefined };
  const target = fields as Record<symbol, unknown>;
  target[inspect.custom] = showCopy;
  target[Symbol.toStringTag] = pathOfTable(field);
  return target;
}

export abstract class DraftTraps implements ProxyHandler<object> {
  readonly shown: object;
  protected readonly field: string | null;
  protected readonly inherited: object | null;

  constructor(field: string | null, inherited: object | null) {
    this.field = field;
    this.inherited = inherited;
    this.shown = new Proxy(targetOf(field, inherited === Array.prototype), this);
  }

  abstract get(target: object, key: string | symbol): unknown;
  protected abstract owns(key: string | symbol): boolean;

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    if (!this.owns(key)) return undefined;
    const isUsual = key !== 'length' || !Array.isArray(target);
    const value = this.get(target, key);
    return { value, writable: true, enumerable: isUsual, configurable: isUsual };
  }

  has(_: object, key: string | symbol): boolean {
    return this.owns(key) || (this.inherited !== null && key in this.inherited);
  }

  getPrototypeOf(): object | null {
    return this.inherited;
  }

  defineProperty(): never {
    const message =
      `${pathOfTable(this.field)} cannot be frozen, get another prototype, or get a property ` +
      'from defineProperty; assign its values instead';
    throw refusedWrite(new RowError(message));
  }

  preventExtensions(): never {
    this.defineProperty();
  }

  setPrototypeOf(): never {
    this.defineProperty();
  }
}

/** Shows rows as the properties of an object. `__proto__` is a key like any other. */
export abstract class FieldTraps<R extends DraftRows = DraftRows> extends DraftTraps {
  protected readonly rows: R;

  constructor(rows: R, inherited: object | null) {
    super(rows.field, inherited);
    this.rows = rows;
  }

  get(_: object, key: string | symbol): unknown {
    const value = this.rows.get(key);
    if (value !== undefined || this.inherited === null || this.owns(key)) return value;
    return key === '__proto__' ? undefined : Reflect.get(this.inherited, key, this.shown);
  }

  override has(target: object, key: string | symbol): boolean {
    return key === '__proto__' ? this.owns(key) : super.has(target, key);
  }

  set(_: object, key: string | symbol, value: unknown): boolean {
    this.rows.set(key, value);
    return true;
  }

  deleteProperty(_: object, key: string | symbol): boolean {
    this.rows.delete(key);
    return true;
  }

  /** An object lists the keys that are integers first. */
  ownKeys(): string[] {
    return Object.keys(Object.fromEntries(this.rows.iterate((key) => [key, true])));
  }

  protected owns(key: string | symbol): boolean {
    return typeof key === 'string' && this.rows.has(key);
  }
}
