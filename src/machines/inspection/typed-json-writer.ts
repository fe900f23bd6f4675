// Writes a value as typed JSON: JSON in which an object with one field that begins with `$` stands
// for what JSON lacks, such as `{"$bigint":"12"}`. docs/reference/machine-data.md has all of them.
import { isDense } from '../../encoding/msgpackr/index.ts';
import { isPrimitive, type LazyPath, primitiveJson, textOfPath } from '../values/state-path.ts';
import { bytesIn, fieldOf, typeOf, UNSAVED } from '../values/value-types.ts';

export interface WriterOptions {
  readonly maxLength: number;
  /** Items, fields, and the keys and values of maps, at all levels. Default: no limit. */
  readonly maxParts?: number;
  /** Undefined for an object with too many keys to list them. */
  readonly keysOf?: (owner: object) => readonly string[] | undefined;
  /** If it is known which objects occur twice, only those are remembered. */
  readonly shared?: ReadonlySet<unknown>;
  /** True: the path in a reference begins at the state, and not at the value that is written. */
  readonly isAbsolute?: boolean;
}

/** The part of a value that keeps it from being written. It is no `Error`, which is costly. */
export class NotWhole {
  readonly path: LazyPath;
  readonly why: string;

  constructor(path: LazyPath, why: string) {
    this.path = path;
    this.why = why;
  }
}

export const MAX_JSON_DEPTH = 100;

export class TypedJsonWriter {
  readonly #options: WriterOptions;
  readonly #firstPaths = new Map<object, LazyPath>();
  #root: LazyPath = '';
  #left = 0;
  #parts = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
  }

  /** An object that an earlier call has met is written as a reference too. */
  write(value: unknown, path: LazyPath): string | NotWhole {
    this.#root = path;
    this.#left = this.#options.maxLength;
    this.#parts = 0;
    try {
      return this.#value(value, path, 0);
    } catch (thrown) {
      if (thrown instanceof NotWhole) return thrown;
      throw thrown;
    }
  }

  /** Returns a reference if the object was met elsewhere before, and otherwise remembers it. */
  refer(owner: object, path: LazyPath): string | undefined {
    const first = this.#firstPaths.get(owner);
    // A value that was too long is written again in parts, at the same paths.
    if (first !== undefined && textOfPath(first) !== textOfPath(path)) {
      const from = this.#options.isAbsolute === true ? '' : this.#root;
      return `{"$same":${JSON.stringify(textOfPath(first, from))}}`;
    }
    if (this.#options.shared?.has(owner) !== false) this.#firstPaths.set(owner, path);
    return undefined;
  }

  #value(value: unknown, path: LazyPath, depth: number): string {
    if (isPrimitive(value)) {
      if (typeof value === 'string') this.#need(value.length);
      return this.#counted(primitiveJson(value));
    }
    const type = typeOf(value);
    const owner = value as object;
    const reference = this.refer(owner, path);
    if (reference !== undefined) return this.#counted(reference);
    if (type === UNSAVED) throw new NotWhole(path, 'cannot be saved');
    if (type === 'LargeMap') throw new NotWhole(path, 'is a LargeMap');
    if (depth === MAX_JSON_DEPTH) throw new NotWhole(path, `is ${depth} levels further down`);
    const [tag, json] = this.#contents(owner, type, path, depth + 1);
    return tag === undefined ? json : `${this.#counted(`{"$${tag}":`)}${json}}`;
  }

  #contents(
    owner: object,
    type: string,
    parent: LazyPath,
    depth: number,
  ): readonly [tag: string | undefined, json: string] {
    const child = (value: unknown, key: unknown, position: number, isKey = false) => {
      this.#countPart();
      return this.#value(value, { parent, key, position, isKey }, depth);
    };
    const fields = (keys: readonly string[]) => {
      const field = (key: string) =>
        `${this.#value(key, parent, depth)}:${child(fieldOf(owner, key), key, 0)}`;
      return `${this.#counted('{')}${keys.map(field).join(',')}}`;
    };
    const list = <T>(items: Iterable<T>, size: number, item: (each: T, at: number) => string) => {
      this.#need(2 * size);
      return `${this.#counted('[')}${Array.from(items, item).join(',')}]`;
    };
    if (type === 'object' || type === 'dictionary') {
      const keys = this.#keysOf(owner, parent);
      const looksTyped = keys.length === 1 && keys[0]?.startsWith('$') === true;
      return [type === 'dictionary' || looksTyped ? type : undefined, fields(keys)];
    }
    if (Array.isArray(owner)) {
      this.#need(2 * owner.length);
      if (!isDense(owner)) return [type, `[${owner.length},${fields(Object.keys(owner))}]`];
      return [undefined, list(owner, owner.length, (item, at) => child(item, String(at), at))];
    }
    if (type === 'Map') {
      const map = owner as ReadonlyMap<unknown, unknown>;
      const pair = ([key, value]: [unknown, unknown], at: number) =>
        `${this.#counted('[')}${child(key, key, at, true)},${child(value, key, at)}]`;
      return ['map', list(map, map.size, pair)];
    }
    if (type === 'Set') {
      const set = owner as ReadonlySet<unknown>;
      return ['set', list(set, set.size, (item, at) => child(item, item, at))];
    }
    if (type === 'Date') return ['date', this.#counted(JSON.stringify(owner))];
    const bytes = bytesIn(owner) as Buffer;
    this.#need(bytes.length);
    return [type, this.#counted(`"${bytes.toString('base64')}"`)];
  }

  #keysOf(owner: object, path: LazyPath): readonly string[] {
    const keys = (this.#options.keysOf ?? Object.keys)(owner);
    if (keys === undefined) throw new NotWhole(path, 'has too many keys');
    this.#need(4 * keys.length);
    return keys;
  }

  #countPart(): void {
    const { maxParts = Number.POSITIVE_INFINITY } = this.#options;
    if (++this.#parts > maxParts) throw new NotWhole(this.#root, `has over ${maxParts} parts`);
  }

  /** Each part is followed by a comma, a colon or a bracket. */
  #counted(json: string): string {
    this.#left -= json.length + 1;
    this.#need(0);
    return json;
  }

  #need(length: number): void {
    if (length <= this.#left) return;
    throw new NotWhole(this.#root, `takes more than ${this.#options.maxLength} characters`);
  }
}
