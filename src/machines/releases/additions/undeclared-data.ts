// Keeps the `migrate` of a machine from dropping data that its author does not know of.
//
// The problem: after a rollback or a rename, the stored state has a field that `previous` does not
// declare. A `migrate` that returns the fields which it knows would erase that field.
//
// The rule: `migrate` either passes an undeclared field on, or deletes it from the state that it
// gets. No result shows whether another value is a conversion or a reset, so the author has to say
// that, by declaring the field.
import { isObject, isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { CheckedDefinition } from '../../definition/check-definition.ts';
import { withIndexScope } from '../../values/large-map/index-scope.ts';
import { LargeMap } from '../../values/large-map/large-map.ts';
import { encodeSlices } from '../../values/slices/encode-slices.ts';
import { rowCountOf } from '../outlines/kept-tables.ts';
import type { StateOutline } from '../outlines/state-outline.ts';
import { fieldsOnlyIn, hasData, isSameField, pathsOf, valueIn } from './state-gaps.ts';

/** Returns the result of `migrate`. Throws ERR_INVALID_OPTION if that result breaks the rule. */
export function keepingUndeclared(
  { previous, state: firstState }: CheckedDefinition,
  state: unknown,
  outline: StateOutline | undefined,
  migrate: () => unknown,
): unknown {
  if (typeof previous !== 'object' || !isPlainObject(state)) return migrate();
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
  // A seal allows no write.
  const countOf = (field: string) => (isSeal(before[field]) ? 0 : rowCountOf(before[field]));
  const counts = new Map(fields.map((field) => [field, countOf(field)]));
  const digestOf = (field: string) => (isSeal(before[field]) ? '' : digestOfRows(before[field]));
  const digests = new Map(fields.map((field) => [field, digestOf(field)]));
  const result = migrate();
  const next = result ?? state;
  const after = isSeal(next) || !isPlainObject(next) ? {} : next;
  const passed = new Set([next, ...Object.values(after)]);
  const isKept = (field: string) => {
    if (countOf(field) < (counts.get(field) ?? 0)) return false;
    const old = before[field];
    if (isObject(old) && passed.has(old)) return true;
    if (passed.has(state) && state[field] === old) return true;
    return !isSeal(old) && !isSeal(valueIn(after, field)) && isSameField(before, after, field);
  };
  const lost = fields.filter((field) => Object.hasOwn(state, field) && !isKept(field));
  if (lost.length === 0) {
    const remaining = fields.filter((field) => Object.hasOwn(state, field));
    refuseEdits(remaining.filter((field) => digestOf(field) !== digests.get(field)));
    return result;
  }
  throw invalidArgument(
    `migrate drops or replaces the data in ${pathsOf(lost)}, which previous does not declare. ` +
      'Such a field is optional, or was rolled back or renamed. To keep the data, let migrate ' +
      'pass the field on at the top level. To drop or move the field, let migrate delete it ' +
      'from the state that it gets. To give it another value or fewer rows, declare it as ' +
      'undefined in the state of previous',
  );
}

function refuseEdits(fields: readonly string[]): void {
  if (fields.length === 0) return;
  const message =
    `migrate changes the data in ${pathsOf(fields)}, which previous does not declare. If you ` +
    'mean that, declare the field as undefined in the state of previous';
  throw invalidArgument(message);
}

/** A `LargeMap` has a running digest, whose first three words do not cover its indexes. */
function digestOfRows(value: unknown): string {
  const store = isObject(value) ? LargeMap.storeOf(value) : undefined;
  if (store !== undefined) return store.digest.slice(0, 3).join(' ');
  for (const steps = encodeSlices([value], {}); ;) {
    const step = steps.next();
    if (step.done === true) return step.value[1].digest;
  }
}
