// Runs a Standard Schema without leaving a promise behind that nobody awaits.
//
// The `validate` of zod first tries a schema synchronously. If a check returns a promise, it drops
// that and starts again. If the dropped promise rejects, Node.js ends the process. `safeParseAsync`
// makes no such attempt, but callers need a synchronous result from a synchronous schema.
import type { SchemaIssue, SchemaResult, StandardSchema } from '../contracts/index.ts';
import { isThenable } from './thenable.ts';

interface ZodPayload {
  readonly value: unknown;
  readonly issues: readonly unknown[];
}

interface ZodSchema {
  /** From zod 4 on. It returns a promise only if a check does. */
  readonly _zod?: {
    readonly run?: (payload: ZodPayload, mode: { async: true }) => ZodPayload | Promise<ZodPayload>;
  };
  safeParseAsync(value: unknown): Promise<{ data?: unknown; error?: { issues: SchemaIssue[] } }>;
}

type Validation<Out> = SchemaResult<Out> | Promise<SchemaResult<Out>>;

/** The schemas from zod that have returned a promise before. */
const asynchronous = new WeakSet<object>();

export function validateOnce<Out>(
  schema: StandardSchema<unknown, Out>,
  value: unknown,
): Validation<Out> {
  const standard = schema['~standard'];
  const zod = schema as Partial<ZodSchema>;
  if (Reflect.get(standard, 'vendor') !== 'zod' || typeof zod.safeParseAsync !== 'function') {
    return standard.validate(value);
  }
  const parseAsync = async (): Promise<SchemaResult<Out>> => {
    const { data, error } = await (zod as ZodSchema).safeParseAsync(value);
    return error === undefined ? { value: data as Out } : { issues: error.issues };
  };
  if (typeof zod._zod?.run !== 'function') {
    if (asynchronous.has(schema)) return parseAsync();
    const result = standard.validate(value);
    if (isThenable(result)) asynchronous.add(schema);
    return result;
  }
  // The issues of `run` have no messages yet, so a value that fails is checked again.
  const ran = zod._zod.run({ value, issues: [] }, { async: true });
  if (!isThenable(ran)) {
    return ran.issues.length === 0 ? { value: ran.value as Out } : standard.validate(value);
  }
  return (ran as Promise<ZodPayload>).then((payload) =>
    payload.issues.length === 0 ? { value: payload.value as Out } : parseAsync(),
  );
}
