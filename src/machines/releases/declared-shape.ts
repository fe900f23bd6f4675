// Compares a migrated state with the state that a new cluster has at that version.
//
// The problem: tests run on a new cluster, which begins with `state`. Production runs on the result
// of `migrate`. If that result lacks a field or an index, only production loses data.
//
// The rule: the migrated state must have every field and every index of the new cluster's state.
// Commands may delete fields, so a field may stay absent if it was absent before the migration and:
//
// - `migrate` has set it to undefined, or
// - it lies in a nested object, which may be a dictionary or a union, and either the earlier
//   version declares it too, or `migrate` gives it to the earlier version's first state.
//
// At the top level, such a field may be new in a `state` function that both definitions share.
//
// A refusal costs nothing in a trial, but suspends the machine in the real migration. Commands also
// go on between the two. So the real migration fails only for a lost field or a missing index.
import { isMap, isSet } from 'node:util/types';
import { propertyStep, shownKey } from '../../encoding/msgpackr/index.ts';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import { fieldsOf } from '../state/first-state.ts';
import { type IndexDefinition, titleOf } from '../values/large-map/index-options.ts';
import { LargeMap } from '../values/large-map/large-map.ts';

/** The first states of two versions. */
export interface DeclaredStates {
  readonly earlier: unknown;
  readonly later: unknown;
  /** Only a trial has it. Returns what `migrate` makes of `earlier`, or undefined if it throws. */
  readonly migrateEarlier: (() => unknown) | undefined;
  /** True if each top-level `LargeMap` gets its declared indexes, and later their uniqueness. */
  readonly getsIndexes: boolean;
}

/** A value in a first state. `steps` are the keys and positions that lead to it. */
interface DeclaredValue {
  readonly steps: readonly unknown[];
  readonly path: string;
  readonly value: unknown;
  /** False inside an array or a `Map`, whose items need not look like those of the first state. */
  readonly isField: boolean;
}

const MAX_NAMED = 8;

/**
 * Call it before the migration, which may change `before` in place. The function that it returns
 * takes the migrated state, and says what is wrong with it, if anything is.
 */
export function shapeCheck(
  { earlier, getsIndexes, later, migrateEarlier }: DeclaredStates,
  before: unknown,
): (migrated: unknown) => string | undefined {
  const declared = [...valuesIn(later)];
  const fields = declared.filter(({ isField, steps }) => isField && steps.length > 0);
  const absent = new Set(fields.filter(({ steps }) => valueAt(before, steps) === undefined));
  const isTrial = migrateEarlier !== undefined;
  let sample: unknown;
  const sampleAt = (steps: readonly unknown[]) => {
    sample ??= migrateEarlier?.() ?? {};
    return valueAt(sample, steps);
  };
  return (migrated) => {
    const isMissing = (field: DeclaredValue): boolean => {
      const { steps, value } = field;
      const parent = valueAt(migrated, steps.slice(0, -1));
      if (!isPlainObject(parent) || valueAt(migrated, steps) !== undefined) return false;
      const isUnset = Object.hasOwn(parent, steps.at(-1) as string);
      if (value === undefined) return isTrial && !absent.has(field) && !isUnset;
      if (!absent.has(field)) return true;
      if (isUnset || !isTrial) return false;
      return (
        steps.length === 1 ||
        (valueAt(earlier, steps) === undefined && sampleAt(steps) === undefined)
      );
    };
    // A field may have a union as its type, so the migrated first state must be wrong as well.
    const isUnconverted = ({ steps, value }: DeclaredValue): boolean =>
      isOtherContainer(value, valueAt(migrated, steps)) && isOtherContainer(value, sampleAt(steps));
    const isAlike = isPlainObject(later)
      ? isPlainObject(migrated)
      : String(fieldsOf(later)) === String(fieldsOf(migrated));
    if (!isAlike) return `is ${kindOf(later)}, but the migrated state is ${kindOf(migrated)}`;
    const missing = fields.filter(isMissing);
    if (missing.length > 0) return describeFields(missing, absent);
    const unconverted = isTrial ? fields.find(isUnconverted) : undefined;
    if (unconverted !== undefined) return describeType(unconverted, migrated);
    return declared.map((each) => indexFault(each, earlier, migrated, getsIndexes)).find(Boolean);
  };
}

/** Any field may be null. Code for a `LargeMap` may work on a `Map`, and the other way round. */
function isOtherContainer(declared: unknown, found: unknown): boolean {
  const wanted = containerOf(declared);
  return (
    wanted !== undefined && (found ?? undefined) !== undefined && containerOf(found) !== wanted
  );
}

function containerOf(value: unknown): string | undefined {
  if (isMap(value) || indexesOf(value) !== undefined) return 'map';
  if (isSet(value)) return 'set';
  if (Array.isArray(value)) return 'array';
  return isPlainObject(value) ? 'object' : undefined;
}

function describeType({ path, steps, value }: DeclaredValue, migrated: unknown): string {
  const found = kindOf(valueAt(migrated, steps));
  const declared = `has ${path}, which is ${kindOf(value)}`;
  return `${declared}, but its migrated value is ${found}. Convert it in migrate`;
}

function describeFields(
  missing: readonly DeclaredValue[],
  absent: ReadonlySet<DeclaredValue>,
): string {
  const paths = missing.slice(0, MAX_NAMED).map(({ path }) => path);
  const list = paths.join(', ') + (missing.length > MAX_NAMED ? ' and more' : '');
  const advice = missing.every((field) => absent.has(field))
    ? 'Add it in migrate; if it is optional, set it to undefined there'
    : 'Let migrate carry it over, or remove it from state if its data may be lost';
  return `has ${list}, but the migrated state lacks that. ${advice}`;
}

function indexFault(
  { path, steps, value }: DeclaredValue,
  earlier: unknown,
  migrated: unknown,
  getsIndexes: boolean,
): string | undefined {
  const wanted = indexesOf(value);
  const map = wanted && valueAt(migrated, steps);
  if (wanted === undefined || map === undefined || map === null) return undefined;
  const found = indexesOf(map) ?? [];
  const isComplete = getsIndexes && steps.length <= 1 && indexesOf(map) !== undefined;
  const lacked = isComplete ? undefined : wanted.find((index) => !includes(found, index));
  if (lacked !== undefined) {
    const remedy = indexesOf(map) ? `Call ${callsFor(lacked, found)}` : 'Make it a LargeMap';
    const index = `${titleOf(lacked[0])} on ${path}`;
    return `declares ${index}, but the migrated state lacks that. ${remedy} in migrate`;
  }
  // An index that a command has added is in neither first state, and stays.
  const dropped = indexesOf(valueAt(earlier, steps))?.find(
    (index) => index[2] && !includes(wanted, index) && includes(found, index),
  );
  if (dropped === undefined) return undefined;
  return (
    `no longer declares ${titleOf(dropped[0])} on ${path}, but the migrated state still has that ` +
    'unique index. Declare it again, or call dropIndex in migrate'
  );
}

function callsFor(
  [name, fields, unique, nulls]: IndexDefinition,
  found: readonly IndexDefinition[],
) {
  if (name === null) return 'setSorted(true)';
  const add = `addIndex(${shownKey(name)}, ${JSON.stringify({ fields, unique, nulls })})`;
  return found.some(([other]) => other === name) ? `dropIndex(${shownKey(name)}) and ${add}` : add;
}

/** Undefined unless the value is a `LargeMap`. */
function indexesOf(value: unknown): readonly IndexDefinition[] | undefined {
  const store = isObject(value) ? LargeMap.storeOf(value) : undefined;
  return store && (store.indexes?.definitions ?? []);
}

function includes(all: readonly IndexDefinition[], index: IndexDefinition): boolean {
  return all.some((each) => JSON.stringify(each) === JSON.stringify(index));
}

function kindOf(state: unknown): string {
  return isPlainObject(state)
    ? 'a plain object'
    : `of the type ${(state as object).constructor?.name}`;
}

/** Visits each object once, since a state may have cycles. */
function* valuesIn(state: unknown): Generator<DeclaredValue> {
  const seen = new Set<unknown>();
  const queue: DeclaredValue[] = [{ steps: [], path: 'state', value: state, isField: true }];
  for (const next of queue) {
    yield next;
    const { isField, path, steps, value } = next;
    if (!isObject(value) || seen.has(value)) continue;
    seen.add(value);
    const add = (step: unknown, text: string, child: unknown, isOwnField: boolean) => {
      if (!isOwnField && !isObject(child)) return;
      queue.push({ steps: [...steps, step], path: path + text, value: child, isField: isOwnField });
    };
    if (isPlainObject(value)) {
      for (const key of Object.keys(value)) add(key, propertyStep(key), value[key], isField);
    } else if (Array.isArray(value)) {
      for (const [at, item] of value.entries()) add(at, `[${at}]`, item, false);
    } else if (isMap(value)) {
      for (const [key, item] of value) add(key, `.get(${shownKey(key)})`, item, false);
    }
  }
}

function valueAt(state: unknown, steps: readonly unknown[]): unknown {
  return steps.reduce((value, step) => {
    if (isMap(value)) return value.get(step);
    const isOwn = isObject(value) && Object.hasOwn(value, step as PropertyKey);
    return isOwn ? Reflect.get(value, step as PropertyKey) : undefined;
  }, state);
}
