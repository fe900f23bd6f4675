// Says which rule a value has broken, without the message of the schema, which may quote the value.
// It reads only those fields of an issue that come from the schema.
import type { SchemaIssue } from '../../contracts/index.ts';

/** A registered symbol, because the issue may be from another copy of this library. */
const OWN = Symbol.for('coxswain.own-issue');
/** The fields of zod 4, zod 3 and valibot that describe a rule. */
const DETAILS = ['expected', 'format', 'validation', 'minimum', 'maximum'];

/** An issue of this library's own schemas, whose message quotes no value. */
export function ownIssue(message: string, path: readonly string[]): SchemaIssue {
  return Object.assign({ message, path }, { [OWN]: true });
}

export function ruleOf(issue: SchemaIssue): string {
  if (Reflect.get(issue, OWN) === true) return issue.message;
  const name: unknown = Reflect.get(issue, 'code') ?? Reflect.get(issue, 'type');
  if (typeof name !== 'string') return 'is refused';
  const details = DETAILS.flatMap((field) => {
    const value: unknown = Reflect.get(issue, field);
    return ['string', 'number', 'bigint'].includes(typeof value) ? `${field} ${value}` : [];
  });
  return `breaks the rule ${name}${details.length > 0 ? ` (${details.join(', ')})` : ''}`;
}

/** The default messages of valibot, and some of zod 3, repeat the field `received`. */
export function quotesValue(issue: SchemaIssue): boolean {
  const received: unknown = Reflect.get(issue, 'received');
  return received !== undefined && String(issue.message).includes(String(received));
}
