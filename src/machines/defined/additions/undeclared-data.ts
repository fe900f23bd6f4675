// Keeps the `migrate` of a strict machine from dropping data that its author does not know of.
//
// The problem: after a rollback or a rename, the stored state has a field that `previous` does not
// declare. A `migrate` that returns the fields which it knows would erase that field.
//
// The rule: `migrate` may drop an undeclared field only after reading or deleting it, and may reset
// it to an empty or first value only after deleting it. A look at the result alone would also
// refuse a correct rename.
import { isObject, isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import { withIndexScope } from '../large-map/index-scope.ts';
import type { StateOutline } from '../outlines/state-outline.ts';
import { fieldsOnlyIn, hasData, isSameField, pathsOf, valueIn } from './state-gaps.ts';

interface FieldUses {
  readonly result: unknown;
  /** The fields that were not read, assigned or deleted. */
  readonly unused: readonly string[];
  readonly deleted: readonly string[];
}

/** Returns the result of `migrate`. Throws ERR_INVALID_OPTION if that result breaks the rule. */
export function keepingUndeclared(
  { previous, state: firstState, strict }: CheckedDefinition,
  state: unknown,
  outline: StateOutline | undefined,
  migrate: () => unknown,
): unknown {
  if (!strict || typeof previous !== 'object' || !isPlainObject(state)) return migrate();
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
  const { deleted, result, unused } = watchFields(state, fields, migrate);
  const next = result ?? state;
  if (isSeal(next) || !isPlainObject(next)) return refuseLoss(unused) ?? result;
  const values = new Set(Object.values(next));
  if (next !== state && !values.has(state)) refuseLoss(unused);
  const isReset = (field: string) => {
    const [old, value] = [before[field], valueIn(next, field)];
    if (value === undefined || isSeal(value) || (isObject(old) && values.has(old))) return false;
    if (hasData(value) && !isSameField(next, first, field)) return false;
    return !deleted.includes(field) && (isSeal(old) || !isSameField(next, before, field));
  };
  refuseLoss(fields.filter(isReset));
  return result;
}

/** Uses accessors, because `structuredClone` would refuse a proxy. */
function watchFields(
  state: Readonly<Record<string, unknown>>,
  fields: readonly string[],
  run: () => unknown,
): FieldUses {
  const values = new Map(fields.map((field) => [field, state[field]]));
  const unused = new Set(fields);
  const use = (field: string, value: unknown) => {
    unused.delete(field);
    values.set(field, value);
    return value;
  };
  for (const field of fields) {
    Reflect.defineProperty(state, field, {
      get: () => use(field, values.get(field)),
      set: (given: unknown) => use(field, given),
    });
  }
  const isWatched = (field: string) => Object.getOwnPropertyDescriptor(state, field)?.get;
  try {
    const result = run();
    const deleted = fields.filter((field) => !isWatched(field));
    return { result, unused: [...unused].filter(isWatched), deleted };
  } finally {
    for (const [field, value] of values) {
      if (isWatched(field)) Reflect.defineProperty(state, field, { value, writable: true });
    }
  }
}

function refuseLoss(fields: readonly string[]): undefined {
  if (fields.length === 0) return;
  throw invalidArgument(
    `migrate would erase the data in ${pathsOf(fields)}, which previous does not declare. Such a ` +
      'field is optional, or was rolled back or renamed. To keep the data, let migrate pass it ' +
      'on. To abandon it, let migrate delete the field from the state that it gets. If ' +
      'migrate converts the field, declare it as undefined in previous',
  );
}
