// Tells whether a schema is another one written out again.
//
// A Standard Schema shows only its `validate`, whose source says nothing about the values that it
// has captured. So only schemas from libraries that describe themselves in data can be compared.
import { isDeepStrictEqual } from 'node:util';
import type { StandardSchema } from '../contracts/index.ts';
import { isObject } from '../lib/check-arguments.ts';

type SchemaFields = Readonly<Record<string, unknown>>;

const DESCRIBED: readonly string[] = ['valibot', 'zod'];
/** These fields word an issue, or follow from the other fields. */
const IGNORED: readonly string[] = ['~standard', 'description', 'error', 'errorMap', 'message'];
/** A recursive schema may create new parts without end. */
const MAX_COMPARED = 10_000;

/** False if the schemas differ, or cannot be compared. Functions are compared by their source. */
export function isSameSchema(one: StandardSchema, other: StandardSchema): boolean {
  if (one === other) return true;
  if (![one, other].every((schema) => DESCRIBED.includes(Object(schema['~standard']).vendor)))
    return false;
  try {
    return haveSameParts(one, other);
  } catch {
    // The getter of a recursive schema may use a constant that is not initialized yet.
    return false;
  }
}

function haveSameParts(first: object, second: object): boolean {
  const pairs: (readonly [unknown, unknown])[] = [[first, second]];
  const compared = new Map<object, object>();
  for (const [one, other] of pairs) {
    if (Object.is(one, other)) continue;
    if (typeof one === 'function' && typeof other === 'function') {
      if (sourceOf(one) !== sourceOf(other)) return false;
    } else if (!isObject(one) || !isObject(other) || one instanceof RegExp || one instanceof Date) {
      if (!isDeepStrictEqual(one, other)) return false;
    } else if (compared.get(one) !== other) {
      const [own, others] = [fieldsOf(one), fieldsOf(other)];
      compared.set(one, other);
      for (const key of Object.keys({ ...own, ...others })) pairs.push([own[key], others[key]]);
      if (pairs.length > MAX_COMPARED) return false;
    }
  }
  return true;
}

function fieldsOf(part: object): SchemaFields {
  const { _def, _zod } = part as { _def?: SchemaFields; _zod?: { def: SchemaFields } };
  const definition = _zod?.def ?? _def ?? ('~run' in part ? (part as SchemaFields) : undefined);
  if (definition === undefined) return part as SchemaFields;
  const fields = Object.entries(definition).filter(([key]) => !IGNORED.includes(key));
  // Zod 3 keeps the fields of an object in a function.
  const { shape } = definition;
  return { ...Object.fromEntries(fields), shape: typeof shape === 'function' ? shape() : shape };
}

function sourceOf(run: unknown): string {
  return Function.prototype.toString.call(run).replace(/\s+/g, '');
}
