// Finds the fields of an input that a schema ignores.
//
// A field that the output lacks may have been used by a transform. So a probe parses the input
// again, with a value in that field which no schema accepts. Only a schema that ignores the field
// passes. No outputs are compared, since those may depend on the time or on random numbers.
import { isMap, isSet } from 'node:util/types';
import { propertyStep } from '../../encoding/msgpackr/index.ts';
import { checkBySchema, isThenable, type StandardSchema } from '../../host/index.ts';
import { isObject, isPlainObject } from '../../lib/check-arguments.ts';
import { clip } from '../../lib/clip.ts';
import { type IgnoredField, unwrap, wrap } from '../envelopes/envelopes.ts';

/** Returns true to go on with the fields within this one. */
type MissingVisitor = (path: string, owner: Record<string, unknown>, key: string) => boolean;

/** Each probe runs the schema again. */
const MAX_PROBES = 32;
const MAX_PATH_LENGTH = 200;

/** It can neither be encoded, nor be converted to a text or a number. */
function unacceptable(): void {}
unacceptable.toString = undefined;

/** For a caller. The fields that were not probed count as ignored, so that they refuse no call. */
export function ignoredFields(
  schema: StandardSchema,
  wrapped: unknown,
  output: unknown,
): readonly IgnoredField[] {
  return isObject(wrapped) ? [...probe(schema, wrapped, output, []).unused] : [];
}

/** The path of a field that this schema ignores, and the caller's schema does not. */
export function lostField(
  schema: StandardSchema,
  wrapped: unknown,
  output: unknown,
  ofCaller: readonly IgnoredField[],
): string | undefined {
  return isObject(wrapped) ? probe(schema, wrapped, output, ofCaller).ignored[0] : undefined;
}

function probe(
  schema: StandardSchema,
  wrapped: object,
  output: unknown,
  skipped: readonly IgnoredField[],
): { readonly ignored: readonly string[]; readonly unused: ReadonlyMap<string, number> } {
  const [used, ignored, known] = [new Set<string>(), [] as string[], new Map(skipped)];
  for (;;) {
    const unused = new Map<string, number>();
    visitMissing(unwrap(wrapped), output, (path) => {
      if (!used.has(path)) unused.set(path, (unused.get(path) ?? 0) + 1);
      return used.has(path);
    });
    const open = [...unused]
      .filter(([path, count]) => count > (known.get(path) ?? 0) && !ignored.includes(path))
      .slice(0, MAX_PROBES - used.size - ignored.length);
    const before = used.size;
    for (const [probed] of open) {
      const input = unwrap(wrapped);
      visitMissing(input, output, (path, owner, key) => {
        if (path === probed) owner[key] = unacceptable;
        return used.has(path);
      });
      if (passes(schema, input)) ignored.push(probed);
      else used.add(probed);
    }
    if (used.size === before) return { ignored, unused };
  }
}

/** Visits each field that `output` lacks. All items of a collection have the same path. */
function visitMissing(
  input: unknown,
  output: unknown,
  visit: MissingVisitor,
  path: string = 'input',
  seen: Set<unknown> = new Set(),
): void {
  if (!isObject(input) || seen.has(input)) return;
  seen.add(input);
  if (!isPlainObject(input)) {
    const [parsed, below] = [itemsOf(output), `${path}[]`];
    for (const [at, item] of itemsOf(input).entries()) {
      visitMissing(item, parsed[at], visit, below, seen);
    }
    return;
  }
  for (const [key, value] of Object.entries(input)) {
    const isKept = isPlainObject(output) && Object.hasOwn(output, key);
    if (isKept ? !isObject(value) : value === undefined) continue;
    const below = clip(path + propertyStep(key), MAX_PATH_LENGTH);
    if (isKept) visitMissing(value, output[key], visit, below, seen);
    else if (visit(below, input, key)) visitMissing(value, undefined, visit, below, seen);
  }
}

function itemsOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  return isMap(value) || isSet(value) ? [...value.values()] : [];
}

/** A schema that hands the value on has used it too, and its output cannot be encoded. */
function passes(schema: StandardSchema, input: unknown): boolean {
  try {
    const output = checkBySchema(schema, input, '', 'input');
    if (isThenable(output)) output.then(undefined, () => undefined);
    else wrap(output, 'input', true);
    return !isThenable(output);
  } catch {
    return false;
  }
}
