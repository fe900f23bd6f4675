// JSON that stands for exactly one value. `JSON.stringify` turns NaN into null and a Map into {},
// and says nothing, so the function here refuses instead.
import { pathStep } from '../../host/index.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { clip } from '../../lib/clip.ts';

/** Its message names the path of the value, and what is wrong with it. */
export class NotJson extends Error {}

const MAX_DEPTH = 1000;
/** A small result can hold one object many times, and each would be written out. */
const MAX_LENGTH = 64 * 1024 * 1024;
const MAX_SHOWN = 200;

/** Leaves out undefined properties, since a missing one reads the same. Throws `NotJson`. */
export function exactJson(value: unknown, root: string): string {
  return new ExactWriter(root).write(value);
}

class ExactWriter {
  readonly #root: string;
  readonly #path: (string | number)[] = [];
  readonly #ancestors = new Set<object>();
  #length = 0;

  constructor(root: string) {
    this.#root = root;
  }

  write(value: unknown): string {
    if (typeof value === 'string') return this.#counted(JSON.stringify(value));
    if (Object.is(value, -0)) return this.#counted('-0');
    if (value === null || typeof value === 'boolean' || Number.isFinite(value)) {
      return this.#counted(String(value));
    }
    if (!Array.isArray(value) && !isPlainObject(value)) throw this.#refusal(`is ${kindOf(value)}`);
    if (this.#ancestors.has(value)) throw this.#refusal('contains itself');
    if (this.#path.length === MAX_DEPTH) throw this.#refusal(`is nested deeper than ${MAX_DEPTH}`);
    if (Object.getOwnPropertySymbols(value).length > 0)
      throw this.#refusal('has a symbol as a key');
    this.#ancestors.add(value);
    const json = Array.isArray(value) ? this.#list(value) : this.#object(value);
    this.#ancestors.delete(value);
    return json;
  }

  #list(list: readonly unknown[]): string {
    const items: string[] = [];
    for (let at = 0; at < list.length; at++) items.push(this.#child(at, list[at]));
    if (Object.values(list).length > list.length)
      throw this.#refusal('is an array with properties');
    return `${this.#counted('[')}${items.join(',')}]`;
  }

  #object(object: object): string {
    const fields = Object.entries(object).flatMap(([key, value]) => {
      return value === undefined ? [] : `${this.write(key)}:${this.#child(key, value)}`;
    });
    return `${this.#counted('{')}${fields.join(',')}}`;
  }

  #child(step: string | number, value: unknown): string {
    this.#path.push(step);
    const json = this.write(value);
    this.#path.pop();
    return json;
  }

  #counted(json: string): string {
    this.#length += json.length + 1;
    if (this.#length <= MAX_LENGTH) return json;
    throw new NotJson(`${this.#root} is longer than ${MAX_LENGTH} characters`);
  }

  #refusal(what: string): NotJson {
    const steps = this.#path.map(pathStep);
    return new NotJson(`${clip(this.#root + steps.join(''), MAX_SHOWN)} ${what}`);
  }
}

function kindOf(value: unknown): string {
  if (value === undefined || typeof value === 'number') return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  return `an instance of ${value?.constructor?.name || 'a class'}`;
}
