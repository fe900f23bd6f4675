// Keeps the `migrate` of a strict machine from dropping data that its author does not know of.
//
// The problem: after a rollback or a rename, the stored state has a field that `previous` does not
// declare. A `migrate` that returns the fields which it knows would erase that field.
//
// The rule: `migrate` either passes an undeclared field on unchanged, or deletes it from the state
// that it gets. No result shows whether another value is a conversion or a reset, so the author has
// to say that, by declaring the field.
import { isDeepStrictEqual } from 'node:util';
import { isObject, isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import { withIndexScope } from '../large-map/index-scope.ts';
import { storeIn } from '../outlines/kept-tables.ts';
import type { StateOutline } from '../outlines/state-outline.ts';
import { queryCopy } from '../recorder/copy.ts';
import { fieldsOnlyIn, hasData, pathsOf, valueIn } from './state-gaps.ts';

/** Returns the result of `migrate`. Throws ERR_INVALID_OPTION if that result breaks the rule. */
export function keepingUndeclared(
  { previous, state: firstState, strict }: CheckedDefinition,
  state: unknown,
  outline: StateOutline | undefined,
  migrate: () => unknown,
): unknown {
  // A legacy version gains no fields, and its `state` must not be edited.
  if (typeof previous !== 'object' || !previous.transactional) return migrate();
  if (!strict || !isPlainObject(state)) return migrate();
  const declared = withIndexScope(undefined, previous.state, undefined);
  const first = withIndexScope(undefined, firstState, undefined);
  // A state that begins without fields is a dictionary, whose keys nobody declares.
  const isField = (key: string) =>
    Object.keys(declared as object).length > 0 || Object.hasOwn(first as object, key);
  const isSeal = (value: unknown) => outline?.isSeal(value) === true;
  const fields = fieldsOnlyIn(state, declared)
    .filter(isField)
    .filter((field) => isSeal(state[field]) || hasData(state[field]));
  if (fields.length === 0) return migrate();
  const before = { ...state };
  // A seal allows no write. Any other value may be changed in place.
  const unsealed = fields.filter((field) => !isSeal(state[field]));
  const matchers = new Map(unsealed.map((field) => [field, matcherOf(state[field])]));
  const result = migrate();
  const next = result ?? state;
  const after = isSeal(next) || !isPlainObject(next) ? {} : next;
  const passed = new Set([next, ...Object.values(after)]);
  const isKept = (field: string) => {
    const old = before[field];
    const isIntact = (now: unknown) => (isSeal(now) ? now === old : matchers.get(field)?.(now));
    const isPassed =
      (isObject(old) && passed.has(old)) || (passed.has(state) && state[field] === old);
    return (isPassed && isIntact(old)) || isIntact(valueIn(after, field));
  };
  const lost = fields.filter((field) => Object.hasOwn(state, field) && !isKept(field));
  if (lost.length === 0) return result;
  throw invalidArgument(
    `migrate drops or replaces the data in ${pathsOf(lost)}, which previous does not declare. ` +
      'Such a field is optional, or was rolled back or renamed. To keep the data, let migrate ' +
      'pass the field on unchanged, at the top level. To drop or move the field, let migrate ' +
      'delete it from the state that it gets. To change its rows or its value, declare it as ' +
      'undefined in the state of previous',
  );
}

/** Returns a test for the data that `value` has now. Indexes are not data. */
function matcherOf(value: unknown): (other: unknown) => boolean {
  const digest = rowsDigestOf(value);
  if (digest !== undefined) return (other) => isDeepStrictEqual(rowsDigestOf(other), digest);
  const copy = isObject(value) ? queryCopy(value) : value;
  return (other) => isDeepStrictEqual(other, copy);
}

/** The digest of a `LargeMap` begins with the number of its rows, and two words of their hash. */
function rowsDigestOf(value: unknown): readonly number[] | undefined {
  return storeIn(value)?.digest.slice(0, 3);
}
