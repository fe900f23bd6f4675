// Keeps the issues of a large value from exhausting the heap, without changing a schema's output.
//
// A schema reports an issue of some hundred bytes for each wrong item and each missing field. With
// `abortEarly`, zod and valibot stop at the first issue. That changes no verdict, not even that of
// a union. But the function of a `catch` or a `fallback` would get only the first issue, and from
// valibot only the items before that issue. So a schema with such a function runs to the end, and
// the value is refused once too many of its parts have failed.
import type { SchemaResult, StandardSchema } from '../contracts/index.ts';
import { schemaPartsOf } from './schema-parts.ts';
import { type Eventually, isThenable } from './thenable.ts';

export type Validation<Out = unknown> = SchemaResult<Out> | Promise<SchemaResult<Out>>;

export interface ZodPayload {
  readonly value: unknown;
  readonly issues: readonly unknown[];
}

/** The options of one run, which zod passes to each part of the schema. */
export interface ZodMode {
  abortEarly: boolean;
  /** How many parts have failed and not recovered. Undefined if the run does not count them. */
  failures?: number | undefined;
}

export interface ZodRunner {
  run(payload: ZodPayload, mode: ZodMode): Eventually<ZodPayload>;
}

export interface ValibotSchema extends StandardSchema {
  '~run'(dataset: { value: unknown }, config: ValibotConfig): Validation;
}

interface ValibotConfig {
  readonly abortEarly?: boolean | undefined;
  readonly lang?: string | undefined;
}

const MAX_FAILURES = 50_000;
const TOO_MANY = `more than ${MAX_FAILURES} values do not match the schema`;

const counting = new WeakSet<ZodRunner>();

/** Wraps a part of a zod schema. The wrapper does nothing in a run without `failures`. */
export function countFailuresOf(runner: ZodRunner): void {
  if (counting.has(runner)) return;
  counting.add(runner);
  const { run } = runner;
  runner.run = (payload, mode) => {
    const before = mode?.failures;
    if (before === undefined) return run.call(runner, payload, mode);
    const result = before > MAX_FAILURES ? payload : run.call(runner, payload, mode);
    if (isThenable(result)) return result;
    const failures = mode.failures ?? before;
    if (failures > MAX_FAILURES) {
      // A throw would leave the promises of other parts without a handler.
      mode.abortEarly = true;
      return { ...result, issues: [{ code: 'custom', message: TOO_MANY }] };
    }
    mode.failures = result.issues.length === 0 ? before : failures + 1;
    return result;
  };
}

export function checkFailures(failures = 0): void {
  if (failures > MAX_FAILURES) throw new RangeError(TOO_MANY);
}

export function runValibotWithLimit(schema: ValibotSchema, value: unknown): Validation {
  const { mayReadIssues } = schemaPartsOf(schema);
  const run = schema['~run'];
  const limited: typeof run = (dataset, config) => {
    Reflect.set(schema, '~run', run);
    const counts = mayReadIssues && config.abortEarly !== true;
    return schema['~run'](dataset, counts ? withCount(config) : { ...config, abortEarly: true });
  };
  // Only `validate` knows valibot's global configuration, which it passes to `~run` at once.
  if (!Reflect.set(schema, '~run', limited)) return limited({ value }, {});
  try {
    return schema['~standard'].validate(value);
  } finally {
    schema['~run'] = run;
  }
}

/**
 * valibot reads `abortEarly` after each item or field that has failed. It also copies `lang` and
 * `abortEarly` into each issue, even one that a union discards, so those reads cancel out.
 */
function withCount(config: ValibotConfig): ValibotConfig {
  let failures = 0;
  return {
    ...config,
    get lang() {
      failures--;
      return config.lang;
    },
    get abortEarly() {
      checkFailures(++failures);
      return config.abortEarly;
    },
  };
}
