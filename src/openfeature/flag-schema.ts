// Turns the schema of a value into the schema of a flag.
//
// A union of the forms would not do: an object schema with defaults accepts any object, and would
// swallow a rollout. So the form is decided first, and the user's schema sees only the values.
import {
  isThenable,
  ownIssue,
  SCHEMA,
  type SchemaResult,
  type StandardSchema,
} from '../host/index.ts';
import { checkArgument, isObject } from '../lib/check-arguments.ts';
import { type FlagRollout, formOf } from '../lib/flag-form.ts';

/** A flag as it is stored: a plain value, or a value with a gradual release. */
export type StoredFlag<T> = T | { readonly value: T; readonly rollout?: FlagRollout<T> };

type FlagResult = SchemaResult<unknown>;
type PendingResult = FlagResult | Promise<FlagResult>;
type Validate = (value: unknown) => PendingResult;

/**
 * Returns a schema for `live` that accepts each form of a flag, and checks its values with `value`.
 * `live` then keeps the last good flag if a value or a rollout is wrong. Throws ERR_INVALID_OPTION.
 */
export function flagSchema<In, Out>(
  value: StandardSchema<In, Out>,
): StandardSchema<StoredFlag<In>, StoredFlag<Out>> {
  checkArgument('flagSchema: value', value, SCHEMA);
  const validate = (stored: unknown) =>
    checkFlag(stored, (one) => value['~standard'].validate(one));
  const standard = { version: 1, vendor: 'coxswain', validate };
  return { '~standard': standard } as StandardSchema<StoredFlag<In>, StoredFlag<Out>>;
}

function checkFlag(stored: unknown, validate: Validate): PendingResult {
  const form = formOf(stored);
  switch (form.kind) {
    case 'plain':
      return andThen(validate(stored), (whole) => checkPlain(stored, whole, validate));
    case 'malformed':
      return { issues: [ownIssue(form.fault, ['rollout'])] };
    case 'ended':
      return andThen(validate(stored), (whole) => checkEnded(form.value, whole, validate));
    case 'rollout':
      return andThen(validate(form.value), (outside) => {
        if (outside.issues) return below(['value'], outside);
        return andThen(validate(form.rollout.value), (inside) => {
          if (inside.issues) return below(['rollout', 'value'], inside);
          const rollout = { ...form.rollout, value: inside.value };
          return { value: { value: outside.value, rollout } };
        });
      });
  }
}

/** A schema that coerces would take `{ value: false, description }` for `true`. */
function checkPlain(stored: unknown, whole: FlagResult, validate: Validate): PendingResult {
  if (whole.issues || isObject(whole.value) || !isObject(stored) || !('value' in stored))
    return whole;
  const issues = [ownIssue('may have only the fields value and rollout', [])];
  return andThen(validate(stored.value), (inner) => (inner.issues ? whole : { issues }));
}

/** `whole` is the verdict on `{ value }` as a plain object, which counts if it keeps that field. */
function checkEnded(value: unknown, whole: FlagResult, validate: Validate): PendingResult {
  if (!whole.issues && isObject(whole.value) && 'value' in whole.value) return whole;
  return andThen(validate(value), (inner) => {
    if (inner.issues) return below(['value'], inner);
    // For an object, the provider would take `{ value }` itself for the value.
    return isObject(inner.value) ? inner : { value: { value: inner.value } };
  });
}

function below(steps: readonly string[], { issues = [] }: FlagResult): FlagResult {
  return {
    issues: issues.map((issue) => {
      const { message, path = [] } = issue;
      return { ...issue, message, path: [...steps, ...path] };
    }),
  };
}

/** Stays synchronous if the user's schema is. */
function andThen(
  checked: PendingResult,
  next: (checked: FlagResult) => PendingResult,
): PendingResult {
  return isThenable(checked)
    ? (checked as Promise<FlagResult>).then(next)
    : next(checked as FlagResult);
}
