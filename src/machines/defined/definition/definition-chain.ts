// The definitions of a machine that are linked by `previous`, and which of them runs a version.
import { CoxswainError } from '../../../errors.ts';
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

/** The lowest version for which some of this code was written. */
export function oldestVersionOf(newest: CheckedDefinition): number {
  const { previous, version } = definitionFor(newest, 1);
  return previous === 'self' ? 1 : version;
}

/** True if `state` creates the state of the definition's version, and not that of version 1. */
export function hasItsOwnShape({ previous }: CheckedDefinition): boolean {
  return previous !== undefined && previous !== 'self';
}

export function isDeleted(newest: CheckedDefinition, version: number): boolean {
  const { previous } = definitionFor(newest, version);
  return typeof previous === 'number' && version <= previous;
}

/** False for a deleted version, whose mode only the log knows. */
export function isTransactional(newest: CheckedDefinition, version: number): boolean {
  return definitionFor(newest, version).transactional && !isDeleted(newest, version);
}

/**
 * Throws ERR_VERSION_UNSUPPORTED unless this code can go on from a stored state. The changes of a
 * transactional version are applied without its definition.
 */
export function requireDefinition(
  newest: CheckedDefinition,
  version: number,
  wasTransactional: boolean,
): void {
  if (isDeleted(newest, version)) {
    if (!(wasTransactional && newest.transactional)) throw deletedTooEarly('the snapshot', version);
  } else if (isTransactional(newest, version) !== wasTransactional) {
    throw otherMode('the machine', version, wasTransactional);
  }
}

/** `what` names the machine, and `wasTransactional` is the mode that is stored with the version. */
export function otherMode(what: string, version: number, wasTransactional: boolean): CoxswainError {
  const message = wasTransactional
    ? `version ${version} of ${what} is transactional in the cluster, but this definition lacks ` +
      'transactional: true. Put the option back; a transactional machine cannot log commands again'
    : `version ${version} of ${what} logs commands in the cluster, but this definition has ` +
      'transactional: true. The option needs a new version: keep the earlier definition as it ' +
      'was, and write defineMachine({ previous: Earlier, transactional: true, ... })';
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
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
