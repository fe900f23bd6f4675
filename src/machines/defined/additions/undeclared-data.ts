// Keeps the `migrate` of a strict machine from dropping data that its author does not know of.
//
// The problem: after a rollback or a rename, the stored state has a field that `previous` does not
// declare. A `migrate` that returns the fields which it knows would erase that field.
//
// The rule: `migrate` may drop an undeclared field only after reading or deleting it, and may not
// create an empty one in its place. A look at the result alone would also refuse a correct rename.
import { isObject, isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import { withIndexScope } from '../large-map/index-scope.ts';
import type { StateOutline } from '../outlines/state-outline.ts';
import { fieldsOnlyIn, hasData, pathsOf, valueIn } from './state-gaps.ts';

/** Returns the result of `migrate`. Throws ERR_INVALID_OPTION if that result breaks the rule. */
export function keepingUndeclared(
  { previous, state: firstState, strict }: CheckedDefinition,
  state: unknown,
  outline: StateOutline | undefined,
  migrate: () => unknown,
): unknown {
  if (!strict || typeof previous !== 'object' || !isPlainObject(state)) return migrate();
  const isFilled = (value: unknown) =>
    outline?.isSeal(value) || (value !== undefined && hasData(value));
  const undeclared = fieldsOnlyIn(state, withIndexScope(undefined, previous.state, undefined));
  const fields = undeclared.filter((field) => isFilled(state[field]));
  if (fields.length === 0) return migrate();
  const { result, unused } = watchFields(state, fields, migrate);
  const next = result ?? state;
  if (outline?.isSeal(next) || !isPlainObject(next)) return refuseLoss(unused) ?? result;
  if (next !== state && !Object.values(next).includes(state)) refuseLoss(unused);
  const declared = withIndexScope(undefined, firstState, undefined);
  const isNew = (field: string) => isPlainObject(declared) && isObject(valueIn(declared, field));
  refuseLoss(fields.filter((field) => isNew(field) && !isFilled(valueIn(next, field))));
  return result;
}

/** Uses accessors, because `structuredClone` would refuse a proxy. */
function watchFields(
  state: Readonly<Record<string, unknown>>,
  fields: readonly string[],
  run: () => unknown,
): { readonly result: unknown; readonly unused: readonly string[] } {
  const unused = new Map(fields.map((field) => [field, state[field]]));
  const release = (field: string, value: unknown) => {
    unused.delete(field);
    Reflect.defineProperty(state, field, { value, writable: true });
    return value;
  };
  for (const [field, value] of unused) {
    Reflect.defineProperty(state, field, {
      get: () => release(field, value),
      set: (given: unknown) => release(field, given),
    });
  }
  const isWatched = (field: string) => Object.getOwnPropertyDescriptor(state, field)?.get;
  try {
    return { result: run(), unused: [...unused.keys()].filter(isWatched) };
  } finally {
    for (const [field, value] of unused) if (isWatched(field)) release(field, value);
  }
}

function refuseLoss(fields: readonly string[]): undefined {
  if (fields.length === 0) return;
  throw invalidArgument(
    `migrate would erase the data in ${pathsOf(fields)}, which previous does not declare, ` +
      'perhaps after a rollback or a rename. To keep that data, let migrate pass it on. To ' +
      'abandon it, declare the field as undefined in previous',
  );
}
