// Turns values into the strings of a `.properties` file, as Spring does when it loads YAML: a list
// becomes `hosts[0]`, `hosts[1]`, and an object becomes `db.host`, `db.port`.
import { MAX_KEY_BYTES } from '../kv/internal.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import type { JsonValue } from '../versions/index.ts';
import { jsonIn } from './entries.ts';
import type { Warn } from './formats/format.ts';
import type { Slices } from './slices.ts';
import { quoted } from './tree.ts';

const LINES_PER_GROUP = 1024;

/** Yields groups of strings, none of which is empty. Rejects with ERR_INVALID_OPTION. */
export async function* flattened(
  groups: AsyncIterable<ReadonlyMap<string, JsonValue>>,
  warn: Warn,
  slices: Slices,
): AsyncGenerator<ReadonlyMap<string, string>> {
  const flattener = new Flattener(warn);
  for await (const values of groups) {
    let lines = new Map<string, string>();
    for (const [name, text] of flattener.linesOf(values)) {
      if (lines.set(name, text).size < LINES_PER_GROUP) continue;
      yield lines;
      lines = new Map();
      if (slices.isDue) await slices.next();
    }
    if (lines.size > 0) yield lines;
  }
}

type Line = readonly [name: string, text: string];

class Flattener {
  readonly #warn: Warn;
  /** Keys arrive in order, so a name can only collide with those of a key that it begins with. */
  #enclosing: { readonly key: string; readonly names: Set<string> }[] = [];

  constructor(warn: Warn) {
    this.#warn = warn;
  }

  *linesOf(values: ReadonlyMap<string, JsonValue>): Generator<Line> {
    for (const [key, given] of values) {
      const value = jsonIn(given);
      if (value === undefined) throw cannotHold(key, 'its value is not JSON with exact numbers');
      if (Object(value) === value && Object.keys(Object(value)).length > 0) {
        this.#warn('lists and objects become one key for each item in a .properties file', key);
      }
      const names = new Set<string>();
      this.#enclosing = this.#enclosing.filter((other) => key.startsWith(other.key));
      this.#enclosing.push({ key, names });
      for (const line of this.#partsOf(key, value)) {
        const [name] = line;
        const first = this.#enclosing.find((other) => other.names.has(name));
        if (first) throw cannotHold(key, `${quoted(first.key)} also has the line ${quoted(name)}`);
        names.add(name);
        yield line;
      }
    }
  }

  *#partsOf(name: string, value: JsonValue): Generator<Line> {
    if (name.length > MAX_KEY_BYTES) throw cannotHold(name, 'the name is too long');
    if (typeof value === 'string') return yield [name, value];
    if (typeof value !== 'object') {
      this.#warn('numbers and booleans become text in a .properties file', name);
      return yield [name, String(value)];
    }
    if (value === null || (Array.isArray(value) && value.length === 0)) {
      this.#warn('null and empty lists become empty text in a .properties file', name);
      return yield [name, ''];
    }
    if (Array.isArray(value)) {
      for (const [at, item] of value.entries()) yield* this.#partsOf(`${name}[${at}]`, item);
      return;
    }
    const fields = Object.entries(value);
    if (fields.length === 0) this.#warn('empty objects are left out of a .properties file', name);
    for (const [field, inner] of fields) {
      yield* this.#partsOf(field.startsWith('[') ? name + field : `${name}.${field}`, inner);
    }
  }
}

function cannotHold(key: string, why: string): Error {
  const problem = `a .properties file cannot hold the key ${quoted(key)}`;
  return invalidArgument(`${problem}: ${why}. Export JSON or YAML`);
}
