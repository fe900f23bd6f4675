// Checks the changes of one step by the options `constraints` and `invariants`. Only the member
// that makes the changes runs these rules, so editing a rule needs no version.
import { isObject } from '../../../lib/check-arguments.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import { isPromised } from '../../envelopes/step-faults.ts';
import { violationError, violationText } from '../../envelopes/violation-error.ts';
import type { ChangeCheck } from '../../recorder/pending-state.ts';
import { pathOfRow, pathOfTable, type Shape } from '../../recorder/shapes.ts';
import { WatchedValue } from '../../recorder/watched-value.ts';
import type { WrittenRow, WrittenRows } from '../../recorder/written-rows.ts';
import type { CheckedRules, RuleFunction } from '../check-definition.ts';
import type { RuleContext } from './constraint-types.ts';
import { schemaRefusal } from './schema-refusal.ts';

type CheckedStep = Omit<RuleContext<unknown>, 'state'>;
type RowsByField = Record<string | symbol, readonly WrittenRow[] | undefined>;

/** The error of an invariant names this many rows. */
const MAX_NAMED = 5;
const OTHER_FORM = 'only migrate or a patch may turn a single value into a table, or the reverse';

export class RuleCheck implements ChangeCheck {
  readonly #rules: CheckedRules;
  readonly #step: CheckedStep;
  /** The written rows that the running rule has got. */
  readonly #given = new WatchedRows();
  /** What rules have read from the state. That may be large, so it is not compared for each row. */
  readonly #read = new WatchedRows();

  constructor(rules: CheckedRules, step: CheckedStep) {
    this.#rules = rules;
    this.#step = step;
  }

  readonly watch = (row: unknown): void => this.#read.add(row);

  /** Throws ERR_CONDITION. */
  run(written: WrittenRows, state: unknown): void {
    if (written.changes.size === 0) return;
    for (const field of this.#rules.constraints.keys()) {
      // A rule for a number would otherwise accept `[5]`. A patch has its own check of types.
      if (this.#step.kind !== 'patch' && written.changesForm(field)) {
        throw violationError(textOfRefusal(field, 'record', field, OTHER_FORM));
      }
      if (!written.hasValues(field)) continue;
      const { rows, shape } = written.of(field);
      for (const row of rows) {
        const reason = 'value' in row ? this.refusalOfRow(field, row, state) : undefined;
        if (reason !== undefined)
          throw violationError(textOfRefusal(field, shape, row.key, reason));
      }
      const write = this.#read.end();
      if (write === undefined) continue;
      throw violationError(
        violationText('constraint', field ?? 'state', pathOfTable(field), write),
      );
    }
    for (const [name, rule] of this.#rules.invariants) this.#require(name, rule, written, state);
  }

  /** Returns why a constraint of the field refuses the row, or undefined. */
  refusalOfRow(
    field: string | null,
    { key, old, value }: WrittenRow,
    state: unknown,
  ): string | undefined {
    const { kind, name } = this.#step;
    const rules = this.#rules.constraints.get(field) ?? [];
    for (const rule of rules) {
      this.#given.add(value);
      this.#given.add(old);
      const refusal =
        '~standard' in rule
          ? schemaRefusal(rule, value)
          : functionRefusal(rule, value, { state, kind, name, key, old });
      const reason = this.#given.end() ?? refusal;
      if (reason === undefined) continue;
      return rules.length === 1 ? reason : `${reason} (${titleOf(rule, rules)})`;
    }
    return undefined;
  }

  #require(invariant: string, rule: RuleFunction, written: WrittenRows, state: unknown): void {
    const { kind, name } = this.#step;
    const read: (string | null)[] = [];
    const rowsOf = (field: string | null) => {
      read.push(field);
      // Each invariant gets a list of its own, which it may sort.
      return written.of(field).rows.map((row) => {
        this.#given.add(row.old);
        this.#given.add(row.value);
        return { ...row };
      });
    };
    const changes = written.changes.has(null) ? rowsOf(null) : byField(written, rowsOf);
    const refusal = functionRefusal(rule, changes, { state, kind, name });
    const reason = this.#given.end() ?? this.#read.end() ?? refusal;
    if (reason === undefined) return;
    const rows = namedRows(written, read) || namedRows(written, [...written.changes.keys()]);
    const subject = `the changes of '${name}' to ${rows || 'the state'}`;
    throw violationError(violationText('invariant', invariant, subject, reason));
  }
}

/** A rule gets copies, so a write would be lost. */
class WatchedRows {
  #rows: Map<object, WatchedValue> | undefined;

  add(row: unknown): void {
    if (!isObject(row) || this.#rows?.has(row)) return;
    this.#rows = (this.#rows ?? new Map()).set(row, new WatchedValue(row));
  }

  /** Forgets the rows. Returns a refusal if one of them has changed. */
  end(): string | undefined {
    const rows = this.#rows;
    if (rows === undefined) return undefined;
    this.#rows = undefined;
    for (const { isChanged } of rows.values()) {
      if (isChanged) return 'the rule has changed a row, but a rule may only read';
    }
    return undefined;
  }
}

export function textOfRefusal(
  field: string | null,
  shape: Shape,
  key: unknown,
  reason: string,
): string {
  return violationText('constraint', field ?? 'state', pathOfRow(field, shape, key), reason);
}

/** Names one rule in a list. */
function titleOf(rule: object, rules: readonly object[]): string {
  const name = '~standard' in rule ? '' : (rule as RuleFunction).name;
  return `rule ${rules.indexOf(rule) + 1} of ${rules.length}${name ? `: ${name}` : ''}`;
}

/** Anything but true refuses, so a forgotten `return` lets nothing pass. */
function functionRefusal(
  rule: RuleFunction,
  subject: unknown,
  context: object,
): string | undefined {
  try {
    const result = rule(subject, context);
    if (result === true) return undefined;
    if (result === false) return 'the rule has returned false';
    if (isPromised(result)) return 'the rule has returned a promise, but it must be synchronous';
    return `the rule must return true or false, but its result has the type ${typeof result}`;
  } catch (error) {
    return `the rule has thrown: ${messageOf(error)}`;
  }
}

/** Any field without changes has an empty list, even a field that the stored state lacks. */
function byField(written: WrittenRows, rowsOf: (field: string) => readonly WrittenRow[]): object {
  const lists: RowsByField = Object.create(null);
  for (const field of written.changes.keys()) lists[field as string] = undefined;
  const get = (_: object, field: string | symbol) => {
    if (typeof field === 'symbol') return undefined;
    if (field in lists) lists[field] ??= rowsOf(field);
    return lists[field] ?? [];
  };
  return new Proxy(lists, { get });
}

function namedRows(written: WrittenRows, fields: readonly (string | null)[]): string {
  const paths: string[] = [];
  let count = 0;
  for (const field of fields) {
    const { rows, shape } = written.of(field);
    count += rows.length;
    for (const { key } of rows.slice(0, MAX_NAMED - paths.length)) {
      paths.push(pathOfRow(field, shape, key));
    }
  }
  return paths.join(', ') + (count > paths.length ? ` and ${count - paths.length} more` : '');
}
