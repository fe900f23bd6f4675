// Keeps the issues of a large value from exhausting the heap, without changing a schema's output.
//
// A schema reports an issue of some hundred bytes for each wrong item and each missing field. With
// `abortEarly`, zod and valibot stop at the first issue. That changes no verdict, not even that of
// a union. But the function of a `catch` or a `fallback` would get only the first issue, and from
// valibot only the items before that issue. So a schema with such a function runs to the end, and
// the value is refused only if its issues take too much memory.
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
  readonly budget?: IssueBudget | undefined;
}

export interface ZodRunner {
  run(payload: ZodPayload, mode: ZodMode): Eventually<ZodPayload>;
}

export interface ValibotSchema extends StandardSchema {
  '~run'(dataset: { value: unknown }, config: ValibotConfig): Validation;
}

interface ValibotConfig {
  readonly abortEarly?: boolean | undefined;
}

const MAX_BYTES = 256 * 1024 * 1024;
const FAILURES_PER_LOOK = 2000;
const TOO_MANY = 'too many values do not match the schema: their issues would exhaust the heap';

/**
 * Watches the heap during one run. A count of failures would not do, because a union discards the
 * issues of each type that it has tried, so a valid value can have any number of failures.
 */
export class IssueBudget {
  isSpent = false;
  #failures = 0;
  #limitBytes: number | undefined;

  noteFailure(): void {
    if (++this.#failures % FAILURES_PER_LOOK !== 0) return;
    const heap = process.getBuiltinModule('node:v8').getHeapStatistics();
    this.#limitBytes ??= heap.used_heap_size + Math.min(MAX_BYTES, heap.total_available_size / 3);
    this.isSpent ||= heap.used_heap_size > this.#limitBytes;
  }

  throwIfSpent(): void {
    if (this.isSpent) throw new RangeError(TOO_MANY);
  }
}

const counting = new WeakSet<ZodRunner>();

/** Wraps a part of a zod schema. The wrapper does nothing in a run without a budget. */
export function countFailuresOf(runner: ZodRunner): void {
  if (counting.has(runner)) return;
  counting.add(runner);
  const { run } = runner;
  runner.run = (payload, mode) => {
    const budget = mode?.budget;
    const result = budget?.isSpent ? payload : run.call(runner, payload, mode);
    if (budget === undefined || isThenable(result)) return result;
    if (result.issues.length > 0) budget.noteFailure();
    if (!budget.isSpent) return result;
    // A throw would leave the promises of other parts without a handler.
    mode.abortEarly = true;
    return { ...result, issues: [{ code: 'custom', message: TOO_MANY }] };
  };
}

export function runValibotWithLimit(schema: ValibotSchema, value: unknown): Validation {
  const { mayReadIssues } = schemaPartsOf(schema);
  const run = schema['~run'];
  const limited: typeof run = (dataset, config) => {
    Reflect.set(schema, '~run', run);
    const counts = mayReadIssues && config.abortEarly !== true;
    return schema['~run'](dataset, counts ? withBudget(config) : { ...config, abortEarly: true });
  };
  // Only `validate` knows valibot's global configuration, which it passes to `~run` at once.
  if (!Reflect.set(schema, '~run', limited)) return limited({ value }, {});
  try {
    return schema['~standard'].validate(value);
  } finally {
    schema['~run'] = run;
  }
}

/** valibot reads `abortEarly` after each item or field that has failed. */
function withBudget(config: ValibotConfig): ValibotConfig {
  const budget = new IssueBudget();
  return {
    ...config,
    get abortEarly() {
      budget.noteFailure();
      budget.throwIfSpent();
      return config.abortEarly;
    },
  };
}
