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

function lacksVersion(name: string, version: number, supported: number | undefined): CoxswainError {
  const has = supported === undefined ? 'lacks it' : `has version ${supported}`;
  const message =
    `the cluster uses version ${version} of the machine '${name}', but the option machines ` +
    `${has}. An active machine or version cannot be rolled back, so start a build that has it. ` +
    'In development, use a separate data directory for each branch';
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
