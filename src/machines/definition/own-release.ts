// A machine must be defined with the same release of this package as the code that runs it.
// Otherwise the machine would follow other rules than the log names, and a replay after an upgrade
// would give other results. Two copies of one release, as a bundler makes them, work together.
import { CoxswainError } from '../../errors.ts';
import { OWN_VERSION } from '../../host/index.ts';

/** Adds the version of this package to a definition. */
export function withRelease<T extends object>(definition: T): T & { readonly release: string } {
  const release = OWN_VERSION;
  // Members up to 0.8.0 compare no release, but they compare this field with a number.
  const refuse = () => {
    throw mismatch('a machine', release, 'an older release');
  };
  return Object.defineProperty({ ...definition, release }, 'keysVersion', {
    value: { [Symbol.toPrimitive]: refuse },
  });
}

/** Throws ERR_INVALID_OPTION. Definitions up to 0.8.0 name no release. */
export function requireOwnRelease(what: string, { release }: { readonly release?: string }): void {
  if (release !== OWN_VERSION) throw mismatch(what, release ?? '0.8.0 or older', OWN_VERSION);
}

function mismatch(what: string, defined: string, running: string): CoxswainError {
  const message =
    `${what} was defined with coxswain ${defined}, but is used with ${running}. Use one release ` +
    "for both: start the project's own coxswain command instead of a global one, or align the " +
    'versions that `npm ls coxswain` lists, and run `npm dedupe`';
  return new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
}
