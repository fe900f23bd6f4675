// Decides whether a plain object in a top-level field is a table, whose keys are its rows.
//
// A row is copied and logged by itself, which would part two keys that hold the same object. So
// such an object stays one row, and keeps what it shares. A collection would outgrow one row, so no
// command may make its keys share an object.
import { isReadOnly } from '../../encoding/msgpackr/index.ts';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import { sharedObject } from './refusals.ts';
import { isShareable, pathOfRow, pathOfTable, shapeOf } from './shapes.ts';
import { partsIn } from './watched-value.ts';

type SearchSteps<R> = Generator<undefined, R, undefined>;
/** The indexes of two rows that hold the same object. Without a second one, that is their owner. */
type Sharing = readonly [at: number, other: number | undefined];

const ROWS_PER_SLICE = 2048;

/** Neither a change to a row nor a patch makes two rows share an object, so an answer lasts. */
const KNOWN = /* @__PURE__ */ new WeakMap<object, boolean>();

/** Takes a field of the stored state, and searches it only once. */
export function isObjectTable(stored: object): boolean {
  return KNOWN.get(stored) ?? (shapeOf(stored) === 'record' && finished(findObjectTable(stored)));
}

/** Like `isObjectTable`, but in slices, and for a plain object that may have changed. */
export function* findObjectTable(object: object): SearchSteps<boolean> {
  const rows = isReadOnly(object) ? undefined : rowsOf(object);
  const isTable = rows !== undefined && (yield* search(object, rows)) === undefined;
  KNOWN.set(object, isTable);
  return isTable;
}

/** True if no two of these rows share an object, and none holds its owner. */
export function areSeparate(owner: object, rows: readonly unknown[]): boolean {
  return finished(search(owner, rows)) === undefined;
}

/** True if `state` declares the field as a plain object, and `object` has other keys than that. */
export function isCollection(declared: unknown, object: object): boolean {
  return isPlainObject(declared) && Object.keys(object).some((k) => !Object.hasOwn(declared, k));
}

/** Throws unless the rows of this plain object are separate. */
export function requireSeparate(field: string, object: object): void {
  const sharing = finished(search(object, rowsOf(object) ?? []));
  if (sharing === undefined) return;
  const keys = Object.keys(object);
  const pathOf = (at: number | undefined) =>
    at === undefined ? pathOfTable(field) : pathOfRow(field, 'object', keys[at]);
  throw sharedObject(pathOf(sharing[0]), pathOf(sharing[1]));
}

/** Undefined if the object has a symbol, a getter or a hidden property, which a copy refuses. */
export function rowsOf(object: object): readonly unknown[] | undefined {
  const rows: unknown[] = [];
  for (const key of Reflect.ownKeys(object)) {
    const property = Object.getOwnPropertyDescriptor(object, key) as PropertyDescriptor;
    if (typeof key === 'symbol' || !property.enumerable || property.writable === undefined) return;
    rows.push(property.value);
  }
  return rows;
}

function* search(owner: object, rows: readonly unknown[]): SearchSteps<Sharing | undefined> {
  const holders = new Map<object, number>();
  for (let at = 0; at < rows.length; at++) {
    if (at % ROWS_PER_SLICE === ROWS_PER_SLICE - 1) yield;
    if (!isObject(rows[at])) continue;
    for (const part of partsIn(rows[at])) {
      if (!isObject(part)) continue;
      if (part === owner) return [at, undefined];
      const other = holders.get(part) ?? at;
      if (other !== at && !isShareable(part)) return [at, other];
      holders.set(part, at);
    }
  }
  return undefined;
}

function finished<R>(steps: SearchSteps<R>): R {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}
