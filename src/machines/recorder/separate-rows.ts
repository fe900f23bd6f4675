// Decides whether a plain object in a top-level field is a table, whose keys are its rows.
//
// A row is copied and logged by itself, which would part two keys that hold the same object. So
// such an object stays one row, and keeps what it shares.
import { isReadOnly } from '../../encoding/msgpackr/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { isShareable, shapeOf } from './shapes.ts';
import { partsIn } from './watched-value.ts';

type SearchSteps = Generator<undefined, boolean, undefined>;

const ROWS_PER_SLICE = 2048;

/** Neither a change to a row nor a patch makes two rows share an object, so an answer lasts. */
const KNOWN = /* @__PURE__ */ new WeakMap<object, boolean>();

/** Takes a field of the stored state, and searches it only once. */
export function isObjectTable(stored: object): boolean {
  return KNOWN.get(stored) ?? (shapeOf(stored) === 'record' && finished(findObjectTable(stored)));
}

/** Like `isObjectTable`, but in slices, and for a plain object that may have changed. */
export function* findObjectTable(object: object): SearchSteps {
  const rows = isReadOnly(object) ? undefined : rowsOf(object);
  const isTable = rows !== undefined && (yield* search(object, rows));
  KNOWN.set(object, isTable);
  return isTable;
}

/** True if no two of these rows share an object, and none holds its owner. */
export function areSeparate(owner: object, rows: readonly unknown[]): boolean {
  return finished(search(owner, rows));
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

function* search(owner: object, rows: readonly unknown[]): SearchSteps {
  const holders = new Map<object, number>();
  for (let at = 0; at < rows.length; at++) {
    if (at % ROWS_PER_SLICE === ROWS_PER_SLICE - 1) yield;
    if (!isObject(rows[at])) continue;
    for (const part of partsIn(rows[at])) {
      if (!isObject(part)) continue;
      if (part === owner || ((holders.get(part) ?? at) !== at && !isShareable(part))) return false;
      holders.set(part, at);
    }
  }
  return true;
}

function finished(steps: SearchSteps): boolean {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}
