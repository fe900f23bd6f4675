// What keeps a step of a defined machine from running, or from counting.
import { CoxswainError } from '../../errors.ts';
import { isThenable } from '../../host/index.ts';
import { type MachineReply, REFUSED } from './envelopes.ts';

export function isPromised(result: unknown): boolean {
  if (!isThenable(result)) return false;
  // An unhandled rejection would end the process of every member.
  Promise.resolve(result).catch(() => undefined);
  return true;
}

/** It stays pending, because other members may have its function and run it. */
export function lacksPending(kind: 'timer' | 'message', name: string): CoxswainError {
  const message =
    `the ${kind} '${name}' is due, but this code lacks it; start this member with code that has ` +
    `it. A ${kind} must not be removed or renamed while one is pending`;
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
}

export function outdated(how: 'changed' | 'removed', version: number): MachineReply {
  const message = `version ${version} of the state machine has ${how} it; upgrade this caller`;
  return [REFUSED, 'unknown', message];
}
