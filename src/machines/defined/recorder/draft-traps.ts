// What the proxies of the state and of a top-level array have in common.
import { inspect } from 'node:util';
import { refusedWrite } from '../large-map/index-scope.ts';
import { RowError } from './refusals.ts';
import { pathOfTable } from './shapes.ts';

/** `console.log` bypasses the traps of a proxy, but calls this method of its target. */
const SHOWN = {
  [inspect.custom](this: object): object {
    return Array.isArray(this) ? [...this] : { ...this };
  },
};
export const OBJECT_TARGET: object = { ...SHOWN };
export const ARRAY_TARGET: object = Object.assign([], SHOWN);

export abstract class DraftTraps implements ProxyHandler<object> {
  protected readonly field: string | null;
  protected readonly inherited: object | null;

  constructor(field: string | null, inherited: object | null) {
    this.field = field;
    this.inherited = inherited;
  }

  abstract get(target: object, key: string | symbol): unknown;
  protected abstract owns(key: string | symbol): boolean;

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    if (!this.owns(key)) return undefined;
    const isUsual = key !== 'length' || target !== ARRAY_TARGET;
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
