// Checks a value by a schema from any library that implements Standard Schema, version 1.
import type { SchemaIssue, SchemaResult, StandardSchema } from '../../contracts/index.ts';
import { CoxswainError, type ErrorDetails } from '../../errors.ts';
import { isObject, type Rule } from '../../lib/check-arguments.ts';
import { clip } from '../../lib/clip.ts';
import { messageOf, withoutData } from '../../lib/error-helpers.ts';
import { pathStep } from '../path-step.ts';
import { isThenable } from '../thenable.ts';
import { quotesValue, ruleOf } from './issue-rule.ts';
import { validateOnce } from './validate-once.ts';

export const SCHEMA: Rule = {
  accepted: 'a Standard Schema, such as one from zod or valibot',
  // A schema from ArkType is a function.
  accepts: (value) =>
    (isObject(value) || typeof value === 'function') &&
    typeof (value as Partial<StandardSchema>)['~standard']?.validate === 'function',
};

const MAX_ISSUES = 5;
const MAX_TEXT_LENGTH = 300;

/**
 * Returns the output of the schema, in a promise only if the schema is asynchronous. Throws or
 * rejects with ERR_INVALID_INPUT. Its message begins with `subject`, and its paths with `root`.
 *
 * `ofKey` marks the value of a key, which may be a secret. For a `stored` one, neither the message
 * nor the cause has any text from the schema. For a `new` one, which the caller has at hand, only
 * the messages that are known to quote the value are replaced.
 */
export function checkBySchema<Out>(
  schema: StandardSchema<unknown, Out>,
  value: unknown,
  subject: string,
  root: string,
  ofKey?: 'new' | 'stored',
): Out | Promise<Out> {
  const threw = (cause: unknown): never => {
    if (ofKey === 'stored') {
      const { original, text } = withoutData(cause);
      throw invalidInput(`${subject}: ${clip(text, MAX_TEXT_LENGTH)}`, { original });
    }
    const text = clip(messageOf(cause), MAX_TEXT_LENGTH);
    throw invalidInput(`${subject}: the schema of the ${root} threw: ${text}`, { cause });
  };
  const open = (result: SchemaResult<Out>): Out => {
    if (!isObject(result)) return threw(new TypeError('validate returned no result'));
    if (!result.issues) return result.value;
    const { issues } = result;
    const texts = issues.slice(0, MAX_ISSUES).map((issue) => {
      const isHidden = ofKey === 'stored' || (ofKey === 'new' && quotesValue(issue));
      return textOf({ path: issue.path, message: isHidden ? ruleOf(issue) : issue.message }, root);
    });
    if (issues.length > MAX_ISSUES) texts.push(`and ${issues.length - MAX_ISSUES} more`);
    const details = ofKey === 'stored' ? { original: issues } : { cause: issues };
    throw invalidInput(`${subject}: ${texts.join('; ')}`, details);
  };
  let result: SchemaResult<Out> | Promise<SchemaResult<Out>>;
  try {
    result = validateOnce(schema, value);
  } catch (cause) {
    return threw(cause);
  }
  return isThenable(result) ? Promise.resolve(result).then(open, threw) : open(result);
}

function textOf({ message, path = [] }: SchemaIssue, root: string): string {
  const steps = Array.from(path, (step) => {
    const key = typeof step === 'object' ? step.key : step;
    return typeof key === 'string' ? pathStep(key) : `[${String(key)}]`;
  });
  const parts = [root + steps.join(''), String(message)];
  return parts.map((part) => clip(part, MAX_TEXT_LENGTH)).join(': ');
}

function invalidInput(message: string, details: ErrorDetails): CoxswainError {
  return new CoxswainError('ERR_INVALID_INPUT', message, { outcome: 'not-applied', ...details });
}
