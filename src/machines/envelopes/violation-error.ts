// The error for changes that break a constraint or an invariant.
//
// A reply has no field for the rule, so the caller reads the name from the message, as it does for
// a unique index. The beginning of the message must therefore not change.
import { CoxswainError } from '../../errors.ts';

const MESSAGE =
  /^the (?:constraint|invariant) ("(?:[^"\\\p{Cc}]|\\["\\bfnrt]|\\u[\da-f]{4})*") refuses /u;

export function violationText(
  kind: 'constraint' | 'invariant',
  name: string,
  subject: string,
  reason: string,
): string {
  return `the ${kind} ${JSON.stringify(name)} refuses ${subject}: ${reason}`;
}

export function violationError(text: string): CoxswainError {
  return new CoxswainError('ERR_CONDITION', text, { outcome: 'not-applied' });
}

/** Returns the name of the rule, if the code and the message are from `violationError`. */
export function constraintIn(code: unknown, message: string): string | undefined {
  const name = code === 'ERR_CONDITION' ? MESSAGE.exec(message)?.[1] : undefined;
  return name === undefined ? undefined : JSON.parse(name);
}
