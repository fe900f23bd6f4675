// Lets the build that runs a function parse its input.
//
// During a release, a caller and the leader may have different schemas. So the caller sends its
// input as it was given, with the paths of the fields that its own schema ignores. If the leader's
// schema ignores any other field, the leader refuses the call, since that field would be lost.
import { isDeepStrictEqual } from 'node:util';
import { pathText, propertyStep } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { checkBySchema, isThenable, type StandardSchema } from '../../host/index.ts';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import {
  callOf,
  ignoredOfCall,
  inputOfCall,
  MALFORMED,
  type MachineCall,
  type MachineReply,
  nameOfCall,
  REFUSED,
  sinceOfCall,
  subjectOf,
  unwrap,
} from '../envelopes/envelopes.ts';
import { replyToError } from '../envelopes/machine-error.ts';

/** The keys that lead to a field. Null stands for each item of an array. */
type InputPath = readonly (string | null)[];

export type ParsedCall = { readonly call: MachineCall } | { readonly refusal: MachineReply };

/** Each probe runs the schema again. Further fields count as ignored. */
const MAX_PROBES = 32;
const FAILED = Symbol('failed');
const RETRY = 'If a release is under way, retry when it is complete';

/** The paths of the fields in `wrapped` that have no effect on `output`, apart from those known. */
export function ignoredFields(
  schema: StandardSchema,
  wrapped: unknown,
  output: unknown,
  known: readonly unknown[] = [],
): readonly string[] {
  if (!isObject(wrapped)) return [];
  const missing = new Map<string, InputPath>();
  addMissing(missing, unwrap(wrapped), output, [], new Set());
  for (const text of known) missing.delete(text as string);
  const outputWithout = (path: InputPath) => tryParse(schema, without(unwrap(wrapped), path));
  // A transform may have used a field that its output lacks. A random default proves nothing.
  const isUsed = (path: InputPath) => {
    const other = outputWithout(path);
    if (other === FAILED) return true;
    return !isDeepStrictEqual(other, output) && isDeepStrictEqual(outputWithout([]), output);
  };
  return [...missing].flatMap(([text, path], at) => (at < MAX_PROBES && isUsed(path) ? [] : text));
}

/** Returns the call with the output of this schema. A call without the mark is parsed already. */
export function parseRawCall(
  call: MachineCall,
  schema: StandardSchema | undefined,
  machine: string | undefined,
): ParsedCall {
  const ignored = ignoredOfCall(call);
  if (ignored === undefined || schema === undefined) return { call };
  const [name, wrapped] = [nameOfCall(call), inputOfCall(call)];
  try {
    const output = checkBySchema(schema, unwrap(wrapped), subjectOf(machine, name), 'input');
    if (isThenable(output)) {
      output.then(undefined, () => undefined);
      return otherBuild("has an asynchronous schema, and the caller's build does not");
    }
    const [lost] = ignoredFields(schema, wrapped, output, ignored);
    if (lost !== undefined) return otherBuild(`does not know the field ${lost}`);
    return { call: callOf(name, sinceOfCall(call), output, machine) };
  } catch (error) {
    if (!(error instanceof CoxswainError)) return { refusal: MALFORMED };
    if (namesUnknownField(error.cause)) return otherBuild(`refuses a field: ${error.message}`);
    return { refusal: replyToError(error, false) };
  }
}

function otherBuild(what: string): ParsedCall {
  return { refusal: [REFUSED, 'unknown', `the build that runs this call ${what}. ${RETRY}`] };
}

/** Knows the issues of strict objects in zod, valibot and ArkType. */
function namesUnknownField(issues: unknown): boolean {
  const isUnknown = ({ code, expected }: Record<string, unknown>) =>
    code === 'unrecognized_keys' || expected === 'never' || expected === 'removed';
  return Array.isArray(issues) && issues.some((issue) => isUnknown(Object(issue)));
}

function addMissing(
  missing: Map<string, InputPath>,
  input: unknown,
  output: unknown,
  path: InputPath,
  seen: Set<unknown>,
): void {
  if (!isObject(input) || seen.has(input)) return;
  seen.add(input);
  if (Array.isArray(input)) {
    const items: readonly unknown[] = Array.isArray(output) ? output : [];
    const below = [...path, null];
    for (const [at, item] of input.entries()) addMissing(missing, item, items[at], below, seen);
  } else if (isPlainObject(input)) {
    for (const [key, value] of Object.entries(input)) {
      if (isPlainObject(output) && Object.hasOwn(output, key)) {
        if (isObject(value)) addMissing(missing, value, output[key], [...path, key], seen);
      } else if (value !== undefined) missing.set(textOf([...path, key]), [...path, key]);
    }
  }
}

function textOf(path: InputPath): string {
  return pathText(
    'input',
    path.map((key) => (key === null ? '[]' : propertyStep(key))),
  );
}

/** Changes `input` in place. */
function without(input: unknown, [key, ...rest]: InputPath): unknown {
  if (key === undefined || !isObject(input)) return input;
  if (key === null) for (const item of Object.values(input)) without(item, rest);
  else if (rest.length === 0) Reflect.deleteProperty(input, key);
  else if (Object.hasOwn(input, key)) without(Reflect.get(input, key), rest);
  return input;
}

function tryParse(schema: StandardSchema, input: unknown): unknown {
  try {
    const output = checkBySchema(schema, input, '', 'input');
    if (!isThenable(output)) return output;
    output.then(undefined, () => undefined);
  } catch {
    // The schema needs the field.
  }
  return FAILED;
}
