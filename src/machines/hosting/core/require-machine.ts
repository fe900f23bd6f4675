// Checks that a member's code can run a machine that the cluster uses.
import { CoxswainError } from '../../../errors.ts';
import type { MachineVersions } from './commands.ts';

/** Throws ERR_VERSION_UNSUPPORTED if the code lacks a machine, its version, or its kind. */
export function requireMachines(supported: MachineVersions, wanted: MachineVersions): void {
  for (const [name, version, handWritten] of wanted) {
    const ours = supported.find(([each]) => each === name);
    if (ours !== undefined && (ours[2] === undefined) !== (handWritten === undefined)) {
      throw otherKind(name, handWritten !== undefined);
    }
    if ((ours?.[1] ?? 0) < version) throw lacksVersion(name, version, ours?.[1]);
  }
}

/** The error for a build that has a new machine, and has left out a stored one without `null`. */
export function misspelling(stored: string, added: string): CoxswainError {
  const message =
    `the option machines has the new machine '${added}', but lacks the stored machine ` +
    `'${stored}'. Is the name misspelt? Otherwise declare '${stored}' as null in that option`;
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
}

export function wasRemoved(name: string): CoxswainError {
  const message =
    `the machine '${name}' was removed from this cluster, so its name cannot be used again. ` +
    'Delete it from the option machines, or give it another name';
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
}

/** Without `supported`, the build lacks a machine that is written by hand, or is not converted. */
export function lacksVersion(name: string, version: number, supported?: number): CoxswainError {
  const has = supported === undefined ? 'lacks it' : `has version ${supported}`;
  const what =
    supported === undefined
      ? 'A machine that is written by hand, or is not converted yet, cannot be left out'
      : 'An active version cannot be rolled back';
  const message =
    `the cluster uses version ${version} of the machine '${name}', but the option machines ` +
    `${has}. ${what}, so start a build that has it. In development, use a separate data ` +
    'directory for each branch';
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
}

/** `isHandWritten` describes the machine in the cluster. */
export function otherKind(name: string, isHandWritten: boolean): CoxswainError {
  const kinds = ['from defineMachine', 'written by hand'];
  const [theirs, ours] = isHandWritten ? kinds.reverse() : kinds;
  const message =
    `the machine '${name}' is ${theirs} in this cluster, but ${ours} in the option machines. ` +
    'Their commands and snapshots differ: keep the earlier machine, and rename the new one';
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
}
