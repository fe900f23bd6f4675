// An alert rule: a metric, a threshold, and how long the threshold must be crossed.
import {
  checkArgument,
  checkOptions,
  isObject,
  oneOf,
  type Rule,
  type Rules,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';

/** The operator that compares a reading with a threshold. */
export type Comparison = '>' | '>=' | '<' | '<=';

/** A rule that fires an alert when a metric crosses a threshold. */
export interface AlertRule {
  readonly name: string;
  /** The name of a reading, such as `sync_lag_ms`. */
  readonly metric: string;
  readonly when: Comparison;
  readonly threshold: number;
  /**
   * Hysteresis: the alert resolves when `when` is no longer true for this value. Between it and the
   * threshold nothing changes, so a reading near the threshold does not flap. Default: the
   * threshold.
   */
  readonly clear?: number;
  /** Aggregates the readings of a time window instead of using the last. A `rate` is per second. */
  readonly over?: AlertWindow;
  /** For how long the condition must be true before the alert fires, in ms. Default 0. */
  readonly holdMs?: number;
  /** For how long it must be false before the alert is resolved, in ms. Default 0. */
  readonly keepMs?: number;
  /** The minimum time between two notifications for the same alert, in ms. Default 300,000. */
  readonly cooldownMs?: number;
  /**
   * How to treat a missing reading. `keep`: the alert keeps its state. `fire`: it counts as a
   * reading beyond the threshold. Default `keep`.
   */
  readonly missing?: 'keep' | 'fire';
  readonly severity: 'info' | 'warning' | 'critical';
  /** What to do, in one sentence. */
  readonly advice: string;
}

/** A time window, and how its readings are aggregated. */
export interface AlertWindow {
  readonly ms: number;
  readonly as: 'increase' | 'rate' | 'mean' | 'min' | 'max';
}

/** A source of readings for an `AlertManager`. */
export interface Readings {
  /** Returns the current readings. */
  read(): Iterable<Reading>;
}

/**
 * The value of a metric, and its subject, such as a member or a task. The value `'gone'` means that
 * the subject no longer exists, which resolves its alerts. A reading that is merely absent changes
 * nothing.
 */
export type Reading = readonly [metric: string, value: number | 'gone', of?: string];

const TEXT: Rule = {
  accepted: 'a string that is not empty',
  accepts: (value) => typeof value === 'string' && value !== '',
};
const NUMBER: Rule = { accepted: 'a number', accepts: Number.isFinite };
/** A duration that needs no timer, so it may exceed the longest timer delay. */
const TIME: Rule = wholeNumber(0);
const REQUIRED: Rules = {
  name: TEXT,
  metric: TEXT,
  when: oneOf('>', '>=', '<', '<='),
  threshold: NUMBER,
  severity: oneOf('info', 'warning', 'critical'),
  advice: TEXT,
};
const OPTIONS: Rules = {
  ...REQUIRED,
  clear: NUMBER,
  over: { accepted: 'an object with ms and as', accepts: isObject },
  holdMs: TIME,
  keepMs: TIME,
  cooldownMs: TIME,
  missing: oneOf('keep', 'fire'),
};
const WINDOW: Rules = {
  ms: wholeNumber(1),
  as: oneOf('increase', 'rate', 'mean', 'min', 'max'),
};

/** Throws ERR_INVALID_OPTION, which names the call, the rule and the field. */
export function checkRules(call: string, rules: readonly AlertRule[]): void {
  const names = new Set<string>();
  for (const [at, rule] of rules.entries()) {
    const where = `${call}: rules[${at}]`;
    checkOptions(where, rule, OPTIONS);
    for (const [field, each] of Object.entries(REQUIRED)) {
      checkArgument(`${where}: ${field}`, Reflect.get(rule, field), each);
    }
    if (rule.over !== undefined) {
      checkOptions(`${where}: over`, rule.over, WINDOW);
      checkArgument(`${where}: over.ms`, rule.over.ms, WINDOW['ms'] as Rule);
      checkArgument(`${where}: over.as`, rule.over.as, WINDOW['as'] as Rule);
    }
    checkClear(where, rule);
    if (names.has(rule.name)) throw invalidArgument(`${where}: there are two rules '${rule.name}'`);
    names.add(rule.name);
  }
}

/** Past the threshold, `clear` would end an alert whose condition is still true. */
function checkClear(where: string, { clear, threshold, when }: AlertRule): void {
  if (clear === undefined || clear === threshold) return;
  const isAbove = when.startsWith('>');
  if (clear < threshold === isAbove) return;
  const side = isAbove ? 'at most' : 'at least';
  throw invalidArgument(
    `${where}: clear is ${clear}; accepted: ${side} the threshold, ${threshold}`,
  );
}
