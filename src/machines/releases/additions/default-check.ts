// Decides whether a row may be stored with its defaults. A wrong default could not be taken back.
//
// The problem: a stored row may break a constraint already, because the rule is newer than the row,
// or because another row has changed. Such a row must not block an unrelated default.
//
// The rule: a constraint blocks the default, unless it refuses the row in the same way without the
// default. One that looks at the field may refuse a missing value and a wrong value alike, so it
// must also accept some other row with the default.
import type { SchemaIssue, StandardSchema } from '../../../host/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import type { CheckedRules, RuleFunction } from '../../definition/check-definition.ts';
import { RuleCheck } from '../../definition/constraints/rule-check.ts';
import { readOnly } from '../../recorder/index.ts';
import type { DefaultsGuard, ShapeGuard } from '../../recorder/shape-guard.ts';
import { NotCreated } from './not-created.ts';
import { valueIn } from './state-gaps.ts';
import type { TableRewrite } from './table-rewrite.ts';

type RowRule = RuleFunction | StandardSchema;
type RowsByKey = ReadonlyMap<unknown, unknown>;

/** The search for a row that passes with the defaults ends after this many. */
const MAX_SAMPLES = 1000;
const STORED = { kind: 'stored', name: 'stored' } as const;

/** Checks the rows of one step. */
export class DefaultCheck {
  readonly #rules: CheckedRules;
  readonly #rewrite: TableRewrite;
  readonly #state: unknown;
  readonly #withDefaults: ShapeGuard;
  readonly #withoutDefaults: ShapeGuard;
  readonly #accepting = new Set<RowRule>();

  constructor(rules: CheckedRules, rewrite: TableRewrite, state: unknown, shape: ShapeGuard) {
    this.#rules = rules;
    this.#rewrite = rewrite;
    this.#state = state;
    const shapeWith = (own: DefaultsGuard | undefined): ShapeGuard => ({
      indexes: shape.indexes,
      defaultsOf: (field) => (field === rewrite.field ? own : shape.defaultsOf(field)),
      declaredValueOf: (field) => shape.declaredValueOf(field),
      missingField: (field) => shape.missingField(field),
      checkKept: () => undefined,
    });
    this.#withoutDefaults = shapeWith(undefined);
    this.#withDefaults = shapeWith({
      filler: rewrite.filler,
      isStoredIn: (store) => rewrite.isStoredIn(store),
      // No verdict may depend on whether a query has had the index built.
      filled: (index) => rewrite.unfilled(index) ?? index,
      unchecked: () => undefined,
    });
  }

  /** Throws if a constraint refuses the row because of its defaults. */
  require(key: unknown): void {
    const rules = this.#rules.constraints.get(this.#rewrite.field) ?? [];
    try {
      if (this.#refusalOf(rules, key, this.#withDefaults) === undefined) return;
      const blocking = rules.find((rule) => this.#blocks(rule, key));
      if (blocking === undefined) return;
      // The other rules keep their places, by which the reason names this one.
      const alone = rules.map((rule) => (rule === blocking ? rule : () => true));
      throw new Error(`its constraint fails: ${this.#refusalOf(alone, key, this.#withDefaults)}`);
    } catch (error) {
      // The rule reads an index that waits for this very rewrite.
      if (!(error instanceof NotCreated)) throw error;
    }
  }

  #blocks(rule: RowRule, key: unknown): boolean {
    const { fields } = this.#rewrite.filler;
    const { isAlike, readsDefault } =
      '~standard' in rule
        ? this.#compareSchema(rule, key, fields)
        : this.#compareFunction(rule, key, fields);
    return !isAlike || (readsDefault && !this.#acceptsSomeRow(rule));
  }

  #compareFunction(rule: RuleFunction, key: unknown, fields: readonly string[]) {
    let readsDefault = false;
    const get = (row: object, name: string | symbol) => {
      readsDefault ||= fields.includes(name as string);
      return Reflect.get(row, name);
    };
    const refusal = this.#refusalOf([rule], key, this.#withDefaults);
    if (refusal === undefined) return { isAlike: true, readsDefault };
    const watched: RuleFunction = (row, context) =>
      rule(new Proxy(row as object, { get }), context);
    const isAlike = this.#refusalOf([rule], key, this.#withoutDefaults) === refusal;
    // A rule that cannot work on a proxy shows nothing by not reading it.
    const isSame = this.#refusalOf([watched], key, this.#withDefaults) === refusal;
    return { isAlike, readsDefault: readsDefault || !isSame };
  }

  /** Without the default, a schema usually has one more issue: the missing field. */
  #compareSchema(rule: StandardSchema, key: unknown, fields: readonly string[]) {
    const refusal = this.#refusalOf([rule], key, this.#withDefaults);
    if (refusal === undefined) return { isAlike: true, readsDefault: false };
    const issuesIn = (shape: ShapeGuard) =>
      this.#read(shape, (rows) => issuesOf(rule, rows.get(key)));
    const issues = issuesIn(this.#withDefaults);
    if (issues.length === 0) {
      const isAlike = this.#refusalOf([rule], key, this.#withoutDefaults) === refusal;
      return { isAlike, readsDefault: true };
    }
    const earlier = issuesIn(this.#withoutDefaults).map((issue) => JSON.stringify(issue));
    return {
      isAlike: issues.every((issue) => earlier.includes(JSON.stringify(issue))),
      readsDefault: issues.some(
        ({ path: [field] }) => field === undefined || fields.includes(field),
      ),
    };
  }

  #acceptsSomeRow(rule: RowRule): boolean {
    if (this.#accepting.has(rule)) return true;
    const { field, filler } = this.#rewrite;
    const check = this.#checkOf([rule]);
    const isFound = this.#read(this.#withDefaults, (rows, state) => {
      let left = MAX_SAMPLES;
      for (const [key, row] of rows) {
        if (left-- === 0) break;
        if (!isPlainObject(row)) continue;
        const value = { ...row, ...filler.row({}) };
        if (check.refusalOfRow(field, { key, value }, state) === undefined) return true;
      }
      return false;
    });
    if (isFound) this.#accepting.add(rule);
    return isFound;
  }

  #refusalOf(rules: readonly RowRule[], key: unknown, shape: ShapeGuard): string | undefined {
    return this.#read(shape, (rows, state) =>
      this.#checkOf(rules).refusalOfRow(this.#rewrite.field, { key, value: rows.get(key) }, state),
    );
  }

  #checkOf(rules: readonly RowRule[]): RuleCheck {
    const constraints = new Map([[this.#rewrite.field, rules]]);
    return new RuleCheck({ ...this.#rules, constraints }, STORED);
  }

  #read<R>(shape: ShapeGuard, run: (rows: RowsByKey, state: unknown) => R): R {
    const { field } = this.#rewrite;
    return readOnly(this.#state, (view) => run(valueIn(view, field) as RowsByKey, view), shape);
  }
}

/** Empty also for a schema that is asynchronous, or that would change the row. */
function issuesOf(schema: StandardSchema, row: unknown): { message: string; path: string[] }[] {
  const { issues = [] } = schema['~standard'].validate(row) as { issues?: readonly SchemaIssue[] };
  return issues.map(({ message, path = [] }) => ({
    message,
    path: Array.from(path, (step) => String(typeof step === 'object' ? step.key : step)),
  }));
}
