// Finds out whether the callback of `LargeMap.update` has returned a number that it should assign.
//
// `(row) => row.cents + 1` and `(row) => (row.cents = 5)` may both return 5, and leave the row as
// it was. Only a proxy can tell them apart, and that would slow down every update. So a step with
// such an update runs again, and only then does that callback get a proxy.
import { isObject } from '../../lib/check-arguments.ts';
import { shapeOf } from './shapes.ts';
import { WatchedValue } from './watched-value.ts';

export class UpdateWatch {
  /** What the callback gets. */
  readonly shown: object;
  readonly #before: WatchedValue;
  readonly #proxies: Map<unknown, object> | undefined;
  readonly #originals: Map<unknown, object> | undefined;
  #mayHaveAssigned = false;
  #lastRead: unknown;
  /** A setter of a Date that changes nothing returns one of these. */
  #times: Set<unknown> | undefined;

  constructor(row: object, isTracked: boolean) {
    this.#before = new WatchedValue(row);
    this.#proxies = isTracked ? new Map() : undefined;
    this.#originals = isTracked ? new Map() : undefined;
    this.shown = isTracked ? (this.#tracked(row) as object) : row;
  }

  originalOf(value: unknown): unknown {
    return this.#originals?.get(value) ?? value;
  }

  /** `??=` and a guard such as `row.left && row.left--` return what they have read. */
  mayHaveDropped(result: unknown): boolean {
    if (typeof result !== 'number' && typeof result !== 'bigint') return false;
    if (this.#times?.has(result)) return false;
    return !(this.#mayHaveAssigned || result === this.#lastRead || this.#before.isChanged);
  }

  #tracked(value: unknown): unknown {
    if (!isObject(value)) return value;
    const shape = shapeOf(value);
    if (shape !== 'record' && shape !== 'array') {
      // The methods of a Map, a Set or a Date do not work behind a proxy.
      if (shape === 'date') this.#times = (this.#times ?? new Set()).add((value as Date).getTime());
      else this.#mayHaveAssigned = true;
      return value;
    }
    const proxy = this.#proxies?.get(value) ?? new Proxy(value, this.#traps());
    this.#proxies?.set(value, proxy);
    this.#originals?.set(proxy, value);
    return proxy;
  }

  #traps(): ProxyHandler<object> {
    return {
      get: (target, key) => {
        const value = Reflect.get(target, key);
        this.#lastRead = value;
        return Object.hasOwn(target, key) && !Object.isFrozen(target)
          ? this.#tracked(value)
          : value;
      },
      set: (target, key, value) => {
        this.#mayHaveAssigned = true;
        return Reflect.set(target, key, this.originalOf(value));
      },
      deleteProperty: (target, key) => {
        this.#mayHaveAssigned = true;
        return Reflect.deleteProperty(target, key);
      },
    };
  }
}
