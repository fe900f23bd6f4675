// Machines that were defined with an older copy of this library than the one that runs the member.
//
// The problem: such a machine runs its commands by the rules that its copy knows. If the log named
// a later version of the keys, a replay after the upgrade of that copy would give other results.
//
// The rule: a member announces no version of the keys that one of its machines does not know. The
// member still accepts such a version if it is already active, since a refusal would lock users
// out of their data.
import { types } from 'node:util';
import type { Logger } from '../../../contracts/index.ts';
import { NEWEST_KV_VERSION } from '../../../kv/internal.ts';
import {
  type AnyDefinedMachine,
  type CheckedDefinition,
  DEFINITION,
  isFunctionMachine,
} from '../../../machines/defined/index.ts';
import type { Instance } from '../state/capture-state.ts';
import { bridgeScopes } from './scope-bridge.ts';

export interface OlderCopy {
  /** The newest version of the keys that the copy knows. */
  readonly keysVersion: number;
}

export interface MachineFromCopy {
  readonly name: string;
  readonly olderCopy: OlderCopy | undefined;
}

/** These releases do not state their version, so the shape of a definition identifies them. */
const RELEASE_0_2: OlderCopy = { keysVersion: 10 };
const RELEASE_0_3: OlderCopy = { keysVersion: 11 };
const RELEASE_0_4: OlderCopy = { keysVersion: 13 };

/** `sample` is a result of `machine.create`. */
export function olderCopyOf(machine: AnyDefinedMachine, sample: Instance): OlderCopy | undefined {
  const definition: Partial<CheckedDefinition> | undefined = Reflect.get(machine, DEFINITION);
  // A wrapper may drop the definition. The fields of an instance then identify the first releases.
  if (definition === undefined) {
    if (!('runner' in sample) || 'position' in sample) return undefined;
    return 'beginAt' in sample ? RELEASE_0_3 : RELEASE_0_2;
  }
  const { keysVersion, transactional } = definition;
  if (keysVersion === undefined) return transactional === undefined ? RELEASE_0_3 : RELEASE_0_4;
  return keysVersion < NEWEST_KV_VERSION ? { keysVersion } : undefined;
}

/** Returns the function with which a member creates the instances of this machine. */
export function factoryOf(machine: AnyDefinedMachine, sample: Instance): () => Instance {
  const isWrapped = !isFunctionMachine(sample) || types.isProxy(sample);
  const needsBridge = olderCopyOf(machine, sample) === RELEASE_0_4 && !isWrapped;
  return needsBridge ? bridgeScopes(machine) : () => machine.create() as Instance;
}

/** The newest version of the keys that all these machines know. */
export function commonKeysVersion(machines: readonly MachineFromCopy[]): number {
  const versions = machines.flatMap(({ olderCopy }) => olderCopy?.keysVersion ?? []);
  return Math.min(NEWEST_KV_VERSION, ...versions);
}

export function warnOfOlderCopies(machines: readonly MachineFromCopy[], logger: Logger): void {
  for (const { name: machine, olderCopy } of machines) {
    if (olderCopy === undefined) continue;
    const { keysVersion } = olderCopy;
    const message =
      `the machine '${machine}' is from an older copy of coxswain than this member, so the ` +
      `cluster activates no version of the keys after ${keysVersion}. Upgrade that copy as ` +
      'coxswain/docs/guide/upgrading.md#two-copies-of-coxswain describes';
    logger.warn({ machine, keysVersion }, message);
  }
}
