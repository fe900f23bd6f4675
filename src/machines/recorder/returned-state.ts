// Recognises a function in the style of a reducer, which returns a new state that nothing stores.
import { isDeepStrictEqual } from 'node:util';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import { RowError } from './refusals.ts';
import { pathOfTable } from './shapes.ts';

/** The draft of the state answers this key with a `StateUse`. */
export const USE: unique symbol = Symbol('use');

export interface StateUse {
  /** True if the function has listed the fields of the state, as a spread does. */
  isListed: boolean;
  /** True if the function has assigned a field, perhaps with an equal value. */
  isAssigned: boolean;
}

/**
 * Returns an error if the result has exactly the fields of the state, with their types, and another
 * value in one of them. That is a mistake only if the function has changed nothing. Without a
 * spread of the state, another list or object may be a selection, as in `{ jobs: claimed }`.
 */
export function returnedState(name: string, result: unknown, state: unknown): RowError | undefined {
  if (!isPlainObject(result) || !isPlainObject(state) || result === state) return undefined;
  const fields = Object.keys(result);
  if (fields.length === 0 || !fields.every((field) => field in state)) return undefined;
  const { isAssigned, isListed } = Reflect.get(state, USE) as StateUse;
  if (isAssigned) return undefined;
  const isAlike = (field: string) => {
    const both = [result[field], state[field]];
    return typeof both[0] === typeof both[1] || both.includes(null) || both.includes(undefined);
  };
  if (fields.length !== Object.keys(state).length || !fields.every(isAlike)) return undefined;
  const isValue = (field: string) => !isObject(result[field]) && !isObject(state[field]);
  const other = fields.find(
    (field) => (isListed || isValue(field)) && !isDeepStrictEqual(result[field], state[field]),
  );
  if (other === undefined) return undefined;
  return new RowError(
    `${name} has changed nothing, and has returned a new state, which is never stored. Assign ` +
      `${pathOfTable(other)} instead. If that object is only a result, give its fields other names`,
  );
}
