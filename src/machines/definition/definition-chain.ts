// The definitions of a machine that are linked by `previous`, and which of them runs a version.
import { CoxswainError } from '../../errors.ts';
import type { CheckedDefinition, NamedFunction } from './check-definition.ts';

/** The definitions that the code has, from the newest to the oldest. */
function chainOf(newest: CheckedDefinition): readonly CheckedDefinition[] {
  const { previous } = newest;
  return typeof previous === 'object' ? [newest, ...chainOf(previous)] : [newest];
}

/** The oldest definition stands in for the versions before it, unless those are deleted. */
export function definitionFor(newest: CheckedDefinition, version: number): CheckedDefinition {
  const { previous } = newest;
  const isEarlier = typeof previous === 'object' && version < newest.version;
  return isEarlier ? definitionFor(previous, version) : newest;
}

export function isDeleted(newest: CheckedDefinition, version: number): boolean {
  const { previous } = definitionFor(newest, version);
  return typeof previous === 'number' && version <= previous;
}

/** The commands of all definitions, each with its oldest function. */
export function allCommandsOf(newest: CheckedDefinition): ReadonlyMap<string, NamedFunction> {
  return new Map(chainOf(newest).flatMap(({ commands }) => [...commands]));
}

/** `what` names the data that has this version. */
export function deletedTooEarly(what: string, version: number): CoxswainError {
  const message =
    `${what} has version ${version}, whose definition is deleted from this build. Put it back as ` +
    'previous, and finish that release first';
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
}
