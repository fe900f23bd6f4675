// The one rule for shared secrets, in every transport and carrier.
import { invalidOption } from './option-checks.ts';

const MIN_CHARACTERS = 16;
const ACCEPTED = `a random string of ${MIN_CHARACTERS} characters or more, or a list of them`;

/** Returns a copy as a list that is not empty. Throws ERR_INVALID_OPTION, which shows no secret. */
export function checkSecrets(name: string, given: string | readonly string[]): readonly string[] {
  const secrets: readonly unknown[] = Array.isArray(given) ? [...given] : [given];
  const isSecret = (each: unknown) => typeof each === 'string' && each.length >= MIN_CHARACTERS;
  if (secrets.length > 0 && secrets.every(isSecret)) return secrets as readonly string[];
  throw invalidOption(name, '(not shown)', ACCEPTED);
}
