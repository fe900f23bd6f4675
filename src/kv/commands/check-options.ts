// Checks the options of KvClient's methods. If a misspelt `ifRevision` were ignored, a conditional
// write would happen unconditionally.
import type { CoxswainError } from '../../errors.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions as checkRules,
  FUNCTION,
  isObject,
  isPlainObject,
  MILLISECONDS,
  type Rule,
  type Rules,
  SIGNAL,
  TEXT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';

export type OptionName =
  | 'signal'
  | 'timeoutMs'
  | 'consistency'
  | 'ifRevision'
  | 'condition'
  | 'reason'
  | 'labels'
  | 'lease'
  | 'revision'
  | 'version'
  | 'before'
  | 'after'
  | 'limit'
  | 'sendInitialEvents';

const REVISION: Rule = wholeNumber(0);
const FROM_ZERO: Rule = {
  accepted: 'a number from 0',
  accepts: (value) => typeof value === 'number' && value >= 0,
};

const RULES: Readonly<Record<OptionName, Rule>> = {
  signal: SIGNAL,
  // The limit is the longest delay of a timer.
  timeoutMs: MILLISECONDS,
  // The member that answers the read checks the level.
  consistency: {
    accepted: "a level such as 'linearizable'",
    accepts: (value) => typeof value === 'string' || isPlainObject(value),
  },
  ifRevision: REVISION,
  // The check of the command looks at the fields.
  condition: {
    accepted: 'the condition of a held lock, as in { condition: held.condition }',
    accepts: (value) => isPlainObject(value) && 'lock' in value,
  },
  reason: TEXT,
  labels: { accepted: 'strings by name', accepts: areLabels },
  lease: { accepted: 'the number of a lease', accepts: REVISION.accepts },
  revision: FROM_ZERO,
  version: FROM_ZERO,
  before: FROM_ZERO,
  after: REVISION,
  limit: FROM_ZERO,
  sendInitialEvents: BOOLEAN,
};

export const WAIT_OPTIONS: readonly OptionName[] = ['signal', 'timeoutMs'];
export const READ_OPTIONS: readonly OptionName[] = ['consistency', ...WAIT_OPTIONS];
export const GET_OPTIONS: readonly OptionName[] = ['revision', 'version', ...READ_OPTIONS];
export const WRITE_OPTIONS: readonly OptionName[] = [
  'ifRevision',
  'condition',
  'labels',
  'lease',
  'reason',
  ...WAIT_OPTIONS,
];

/** The rules for each list of names. Calls that are frequent pass the same list each time. */
const rulesByNames = new WeakMap<readonly OptionName[], Rules>();

/** Throws ERR_INVALID_OPTION, which names the call and the option. */
export function checkOptions(call: string, options: object, names: readonly OptionName[]): void {
  let rules = rulesByNames.get(names);
  if (rules === undefined) {
    rules = Object.fromEntries(names.map((name) => [name, RULES[name]]));
    rulesByNames.set(names, rules);
  }
  checkRules(call, options, rules);
}

export function checkText(name: string, value: unknown): void {
  checkArgument(name, value, TEXT);
}

export function checkMethods(name: string, value: unknown, methods: readonly string[]): void {
  checkArgument(name, value, withMethods(...methods));
}

/**
 * Checks the arguments of `changeAfter` and `onChange`. A string would compare as a much later
 * revision.
 */
export function checkChangeArguments(
  call: string,
  watched: { readonly name: string; readonly isPrefix: boolean },
  revision: number,
): void {
  checkArgument(`${call}: revision`, revision, REVISION);
  checkText(`${call}: name`, watched?.name);
}

/** Checks the arguments of `onGrant`. */
export function checkGrantArguments(lease: number, wake: unknown): void {
  checkArgument('onGrant: lease', lease, RULES.lease);
  checkArgument('onGrant: wake', wake, FUNCTION);
}

export function refused(name: string, value: unknown, accepted: string): CoxswainError {
  const shown = isObject(value) ? 'an object' : String(value);
  return invalidArgument(`${name} is ${shown}; accepted: ${accepted}`);
}

function areLabels(value: unknown): boolean {
  return isPlainObject(value) && Object.values(value).every(TEXT.accepts);
}
