// Checks that a member's code can run a machine that the cluster uses.
import { CoxswainError } from '../../errors.ts';
import type { MachineVersions } from './commands.ts';

/** Throws ERR_VERSION_UNSUPPORTED if the code lacks a machine, its version, or its kind. */
export function requireMachines(supported: MachineVersions, wanted: MachineVersions): void {
  for (const [name, version, handWritten] of wanted) {
    const own = supported.find(([each]) => each === name);
    if (own !== undefined && (own[2] === undefined) !== (handWritten === undefined)) {
      throw otherKind(name, handWritten !== undefined);
    }
    if ((own?.[1] ?? 0) < version) throw lacksVersion(name, version, own?.[1]);
  }
}

export function lacksVersion(
  name: string,
  version: number,
  own: number | undefined,
): CoxswainError {
  const has = own === undefined ? 'lacks it' : `has version ${own}`;
  const message =
    `the cluster uses version ${version} of the machine '${name}', but the option machines ` +
    `${has}. Start this member with the code that the others run`;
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
