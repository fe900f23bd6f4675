// Runs a Standard Schema once, and without the two ways in which `validate` can end the process.
//
// Unhandled rejections: the `validate` of zod first tries a schema synchronously. If a check
// returns a promise, zod drops it and starts again, and Node.js exits if that promise rejects.
// `safeParseAsync` makes no such attempt, but callers need a synchronous result from a synchronous
// schema. So this file calls the `run` that both are built on. A transformation of zod/mini drops
// its promise there too, unless the mode is asynchronous at that moment. So it gets a wrapper that
// notes whether it has returned a promise, and the mode follows that note.
//
// Memory: a schema reports an issue of some hundred bytes for each wrong item and each missing
// field. For a large value, zod and valibot are therefore told to stop at the first issue. But the
// function of a `catch` or a `fallback` would then get only that issue, and from valibot only the
// items before it. So the output of such a schema always comes from a complete run. A huge value
// must first pass a run that stops early, which is the one case in which a schema runs twice.
import type { SchemaIssue, SchemaResult, StandardSchema } from '../../contracts/index.ts';
import { hasMoreValues } from '../../lib/count-values.ts';
import { andThen, type Eventually, isThenable } from '../thenable.ts';
import { schemaPartsOf } from './schema-parts.ts';

type Validation<Out = unknown> = SchemaResult<Out> | Promise<SchemaResult<Out>>;

interface ZodPayload {
  readonly value: unknown;
  readonly issues: readonly unknown[];
}

type Transform = (...args: unknown[]) => unknown;

/** A schema of zod 4 or zod/mini. */
interface ZodSchema extends StandardSchema {
  readonly _zod: {
    readonly def: { readonly type: string; readonly transform?: Transform };
    readonly traits?: ReadonlySet<string>;
    run(payload: ZodPayload, mode: object): Eventually<ZodPayload>;
  };
  clone(): ZodSchema;
}

type Zod3Result = { data?: unknown; error?: { issues: SchemaIssue[] } };

interface Zod3Schema extends StandardSchema {
  safeParse(value: unknown): Zod3Result;
  safeParseAsync(value: unknown): Promise<Zod3Result>;
}

interface ValibotSchema extends StandardSchema {
  '~run'(dataset: { value: unknown }, config: object): Validation;
}

/** A value with more parts is large. No more issues of zod than this get a message. */
const MANY = 1000;
/** The issues of a value with more parts could fill a small heap. */
const HUGE = 5000;
const NEEDS_ASYNC = /synchronous parse/i;

/** Whether each schema from zod is known to need promises. */
const asynchronous = new WeakMap<object, boolean>();
const wrappers = new WeakSet<Transform>();
/** True if the transformation that has run last has returned a promise. */
let hasPromised = false;

export function validateOnce<Out>(
  schema: StandardSchema<unknown, Out>,
  value: unknown,
): Validation<Out> {
  return validate(schema, value) as Validation<Out>;
}

function validate(schema: StandardSchema, value: unknown): Validation {
  const standard = schema['~standard'];
  const vendor: unknown = Reflect.get(standard, 'vendor');
  if (vendor === 'zod' && isZod(schema)) return runSparingly(runZod, schema, value);
  if (vendor === 'zod' && 'safeParseAsync' in schema) return runZod3(schema as Zod3Schema, value);
  if (vendor === 'valibot' && '~run' in schema) {
    return runSparingly(runValibot, schema as ValibotSchema, value);
  }
  return standard.validate(value);
}

/** Collects all issues only if the value is small, or if the output may depend on those issues. */
function runSparingly<S extends StandardSchema>(
  run: (schema: S, value: unknown, abortEarly: boolean) => Validation,
  schema: S,
  value: unknown,
): Validation {
  if (!hasMoreValues(value, MANY)) return run(schema, value, false);
  if (!schemaPartsOf(schema).mayReadIssues) return run(schema, value, true);
  if (!hasMoreValues(value, HUGE)) return run(schema, value, false);
  const finish = (trial: SchemaResult<unknown>) =>
    trial.issues === undefined ? run(schema, value, false) : trial;
  return andThen(run(schema, value, true), finish) as Validation;
}

function runValibot(schema: ValibotSchema, value: unknown, abortEarly: boolean): Validation {
  if (!abortEarly) return schema['~standard'].validate(value);
  const run = schema['~run'];
  const aborting: typeof run = (dataset, config) => {
    Reflect.set(schema, '~run', run);
    return schema['~run'](dataset, { ...config, abortEarly });
  };
  // Only `validate` knows valibot's global configuration, which it passes to `~run` at once.
  if (!Reflect.set(schema, '~run', aborting)) return aborting({ value }, {});
  try {
    return schema['~standard'].validate(value);
  } finally {
    schema['~run'] = run;
  }
}

function isZod(value: object): value is ZodSchema {
  const { _zod, clone } = value as Partial<ZodSchema>;
  return typeof _zod?.run === 'function' && typeof clone === 'function';
}

/**
 * With `async: true`, every transformation of zod/mini returns a promise. With `false`, an
 * asynchronous check throws. With neither, only an asynchronous transformation of zod/mini throws.
 */
function runZod(schema: ZodSchema, value: unknown, abortEarly: boolean): Validation {
  if (!asynchronous.has(schema)) {
    for (const part of zodPartsOf(schema)) wrapTransform(part);
    asynchronous.set(schema, false);
  }
  const isAsync = asynchronous.get(schema);
  hasPromised = false;
  const mode = {
    get async() {
      return isAsync || hasPromised || undefined;
    },
    abortEarly,
  };
  let ran: Eventually<ZodPayload>;
  try {
    ran = schema._zod.run({ value, issues: [] }, mode);
  } catch (error) {
    if (isAsync || !needsAsync(schema, error)) throw error;
    return runZod(schema, value, abortEarly);
  }
  const finish = (payload: ZodPayload) => resultOf(schema, payload);
  if (!isThenable(ran)) return finish(ran);
  return (ran as Promise<ZodPayload>).then(finish, (error) => {
    if (isAsync || !needsAsync(schema, error)) throw error;
    return runZod(schema, value, abortEarly);
  });
}

/** Remembers a schema with an asynchronous transformation that has no wrapper. */
function needsAsync(schema: object, error: unknown): boolean {
  const isNeeded = error instanceof Error && NEEDS_ASYNC.test(error.message);
  if (isNeeded) asynchronous.set(schema, true);
  return isNeeded;
}

function zodPartsOf(schema: ZodSchema): readonly ZodSchema[] {
  return [...schemaPartsOf(schema).parts].filter(isZod);
}

/** The wrapper changes no result. Classic zod needs none, because it accepts a promise anyway. */
function wrapTransform({ _zod: { def, traits } }: ZodSchema): void {
  const transform = def.type === 'transform' ? def.transform : undefined;
  if (transform === undefined || wrappers.has(transform) || traits?.has('ZodTransform')) return;
  const wrapper = new Proxy(transform, {
    apply(target, self, args) {
      const result = Reflect.apply(target, self, args);
      hasPromised = result instanceof Promise;
      return result;
    },
  });
  wrappers.add(wrapper);
  Reflect.set(def, 'transform', wrapper);
}

/** The issues of `run` have no messages. A copy of the schema adds them, and checks nothing. */
function resultOf(schema: ZodSchema, { issues, value }: ZodPayload): Validation {
  if (issues.length === 0) return { value };
  const copy = schema.clone();
  copy._zod.run = () => ({ value, issues: issues.slice(0, MANY) });
  return copy['~standard'].validate(value);
}

/** The `validate` of zod 3 also returns a promise if a synchronous check throws. */
function runZod3(schema: Zod3Schema, value: unknown): Validation {
  const open = ({ data, error }: Zod3Result) =>
    error === undefined ? { value: data } : { issues: error.issues };
  try {
    if (!asynchronous.has(schema)) return open(schema.safeParse(value));
  } catch (error) {
    if (!needsAsync(schema, error)) throw error;
  }
  return schema.safeParseAsync(value).then(open);
}
