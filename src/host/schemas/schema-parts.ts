// Finds the parts of a schema from zod 4 or valibot, and whether its output can depend on issues.
import { isObject } from '../../lib/check-arguments.ts';

/** The fields that matter here, in a definition of zod or in a schema of valibot. */
interface PartFields {
  readonly type?: unknown;
  readonly catchValue?: unknown;
  readonly fallback?: unknown;
  readonly getter?: unknown;
  readonly async?: unknown;
  readonly _zod?: { readonly def?: PartFields; readonly innerType?: object };
}

export interface SchemaParts {
  /** The schema, the schemas inside it, and the objects and lists that hold those. */
  readonly parts: ReadonlySet<object>;
  /** True if a `catch` or a `fallback` takes an argument, or if some parts cannot be found. */
  readonly mayReadIssues: boolean;
}

/** A recursive schema may create new parts without end. */
const MAX_SEARCHED = 10_000;
/** A function's `length` is also 0 for a rest parameter, or for a parameter with a default. */
const NO_PARAMETERS = /^(async\s*)?\(\s*\)\s*=>/;

const searched = new WeakMap<object, SchemaParts>();

export function schemaPartsOf(schema: object): SchemaParts {
  const found = searched.get(schema) ?? search(schema);
  searched.set(schema, found);
  return found;
}

function search(schema: object): SchemaParts {
  const parts = new Set<PartFields>([schema]);
  let mayReadIssues = false;
  for (const part of parts) {
    if (parts.size > MAX_SEARCHED) return { parts, mayReadIssues: true };
    const fields = part._zod?.def ?? part;
    const isSchema = fields !== part || '~run' in part;
    if (isSchema && takesArguments(fields.catchValue ?? fields.fallback)) mayReadIssues = true;
    if (isSchema && fields.type === 'lazy') {
      const inner = innerOfLazy(part);
      if (inner === undefined) mayReadIssues = true;
      else parts.add(inner);
    }
    // The definition of a default has a getter, which would call the user's function.
    for (const [name, { get, value }] of Object.entries(Object.getOwnPropertyDescriptors(fields))) {
      const inner: unknown = name === 'shape' ? Reflect.get(fields, name) : value;
      if (isObject(inner)) parts.add(inner);
      // In the entries of an object from valibot, a getter can hide any schema.
      else if (get !== undefined && !isSchema && '~run' in schema) mayReadIssues = true;
    }
  }
  return { parts, mayReadIssues };
}

/** Undefined if valibot chooses the schema by the input, or in a promise. */
function innerOfLazy({ _zod, async, getter }: PartFields): object | undefined {
  if (_zod !== undefined) return _zod.innerType;
  return async === true || takesArguments(getter) ? undefined : (getter as () => object)();
}

function takesArguments(value: unknown): boolean {
  return typeof value === 'function' && !NO_PARAMETERS.test(String(value));
}
