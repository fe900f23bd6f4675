// What the user's code gets in place of a top-level Map or Set.
//
// lodash copies only a real Map or Set, and deep comparisons also require the native prototype. So
// this is a real collection, whose own properties hide the native methods and lead to the draft.
import { inspect } from 'node:util';
import { shownKey } from '../../encoding/msgpackr/index.ts';
import { DRAFT } from '../values/slices/state-walk.ts';
import { RowError, strayProperty } from './refusals.ts';
import { pathOfTable } from './shapes.ts';

/** Implemented by `KeyedDraft`. */
export interface ShownRows {
  readonly field: string | null;
  readonly size: number;
  has(key: unknown): boolean;
  get(key: unknown): unknown;
  set(key: unknown, value: unknown): void;
  delete(key: unknown): boolean;
  clear(): void;
  iterate<T>(read: (key: unknown) => T): IterableIterator<T>;
  values(): IterableIterator<unknown>;
  entries(): IterableIterator<[unknown, unknown]>;
}

type ShownTable = Map<unknown, unknown> & { readonly [DRAFT]: { rows: ShownRows } };
type TableMethods = Record<string | symbol, unknown> & ThisType<ShownTable>;
type NamedProperty = { readonly name: string | symbol; readonly property: PropertyDescriptor };

const COMMON: TableMethods = {
  has(key: unknown) {
    return this[DRAFT].rows.has(key);
  },
  delete(key: unknown) {
    return this[DRAFT].rows.delete(key);
  },
  clear() {
    this[DRAFT].rows.clear();
  },
  keys() {
    return this[DRAFT].rows.iterate((key) => key);
  },
  forEach(visit: (...given: unknown[]) => void, thisArg?: unknown) {
    for (const [key, value] of this.entries()) visit.call(thisArg, value, key, this);
  },
};

const OF_MAP: TableMethods = {
  get(key: unknown) {
    return this[DRAFT].rows.get(key);
  },
  set(key: unknown, value: unknown) {
    this[DRAFT].rows.set(key, value);
    return this;
  },
  values() {
    return this[DRAFT].rows.values();
  },
  entries() {
    return this[DRAFT].rows.entries();
  },
  getOrInsert(key: unknown, value: unknown) {
    return (this.has(key) ? this : this.set(key, value)).get(key);
  },
  getOrInsertComputed(key: unknown, compute: (key: unknown) => unknown) {
    // A Map turns the key -0 into 0 before its callback sees it.
    return (this.has(key) ? this : this.set(key, compute(key === 0 ? 0 : key))).get(key);
  },
  [Symbol.iterator]() {
    return this.entries();
  },
  [inspect.custom]() {
    return new Map(this.entries());
  },
};

const OF_SET: TableMethods = {
  add(key: unknown) {
    this[DRAFT].rows.set(key, undefined);
    return this;
  },
  values() {
    return this.keys();
  },
  entries() {
    return this[DRAFT].rows.iterate((key) => [key, key]);
  },
  [Symbol.iterator]() {
    return this.keys();
  },
  [inspect.custom]() {
    return new Set(this.keys());
  },
  ...onCopy('union', 'intersection', 'difference', 'symmetricDifference'),
  ...onCopy('isSubsetOf', 'isSupersetOf', 'isDisjointFrom'),
};

const PROPERTIES = {
  map: propertiesOf(OF_MAP),
  set: propertiesOf(OF_SET),
};

/** Creating a table takes as long as a small command, so the steps of one turn reuse theirs. */
export class ShownTables {
  readonly #byBase = new Map<object, ShownTable>();

  /** `base` is the stored table, or its overlay. The previous step must have ended. */
  of(base: object, shape: 'map' | 'set', rows: ShownRows): object {
    const known = this.#byBase.get(base);
    const shown = known ?? (shownTable(shape, rows) as ShownTable);
    if (known === undefined) this.#byBase.set(base, shown);
    else known[DRAFT].rows = rows;
    return shown;
  }

  /** A step that has failed may have left a property on a table. */
  clear(): void {
    this.#byBase.clear();
  }
}

export function shownTable(shape: 'map' | 'set', rows: ShownRows): object {
  // The only real entry. `structuredClone` and `v8.serialize` refuse a symbol, and quote it.
  const path = Symbol(pathOfTable(rows.field));
  const shown = shape === 'map' ? new Map().set(path, 0) : new Set().add(path);
  for (const { name, property } of PROPERTIES[shape]) Object.defineProperty(shown, name, property);
  return Object.defineProperty(shown, DRAFT, { value: { rows } });
}

/** Refuses a write that has bypassed the draft, such as `map[key] = value`. */
export function checkShownTable(shape: 'map' | 'set', shown: object, field: string | null): void {
  const stray = Object.keys(shown)[0];
  if (stray !== undefined) throw strayProperty(pathOfTable(field), shownKey(stray));
  if (Reflect.get(shape === 'map' ? Map.prototype : Set.prototype, 'size', shown) === 1) return;
  throw new RowError(
    `${pathOfTable(field)} was changed by a method of its prototype; call the table's own method`,
  );
}

function onCopy(...names: readonly string[]): TableMethods {
  const methodOf = (name: string) =>
    function (this: ShownTable, other: unknown) {
      return Reflect.get(Set.prototype, name).call(new Set(this.keys()), other);
    };
  return Object.fromEntries(names.map((name) => [name, methodOf(name)]));
}

function propertiesOf(own: TableMethods): readonly NamedProperty[] {
  const all = { ...COMMON, ...own };
  const methods = Reflect.ownKeys(all).map((name) => ({ name, property: { value: all[name] } }));
  return [{ name: 'size', property: { get: sizeOfTable } }, ...methods];
}

function sizeOfTable(this: ShownTable): number {
  return this[DRAFT].rows.size;
}
