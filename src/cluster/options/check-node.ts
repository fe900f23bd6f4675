// Checks the option `node`. A member with an empty folder opens its node only once it has heard the
// others, and a mistake should not wait for that.
import { CoxswainError } from '../../errors.ts';
import { checkObject } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { MemoryNetwork, MemoryStorage } from '../../memory/index.ts';
import { checkNodeOptions, defaultLimits } from '../../node/index.ts';
import type { ClusterNodeOptions } from './options.ts';

const NAMES = [
  'heartbeatMs',
  'electionTimeoutMs',
  'quickElection',
  'requestTimeoutMs',
  'limits',
  'sessions',
  'lease',
  'snapshot',
  'stall',
  'maxClockOffsetMs',
  'verifyEveryEntries',
  'minFreeBytes',
  'scrubEveryMs',
  'seed',
  'checkInvariants',
  'trace',
] as const satisfies readonly (keyof ClusterNodeOptions)[];

/** Has every method that an option may need. */
const ANY_MACHINE = {
  apply() {},
  snapshot: () => [],
  restore() {},
  changesSince: () => undefined,
  restoreChanges() {},
};

/**
 * Returns the options with `snapshotParts` among them, and with `maxCommandBytes` if short frames
 * lower its default. Throws ERR_INVALID_OPTION.
 */
export function checkNode(
  given: ClusterNodeOptions,
  snapshotParts: number | undefined,
  maxFrameBytes: number,
): ClusterNodeOptions {
  checkObject('node', given);
  checkKnown('node.', given, NAMES);
  const transport = new MemoryNetwork({ maxFrameBytes }).transport('a');
  const parts = { storage: new MemoryStorage(), transport };
  let fitted = given;
  try {
    const { maxCommandBytes } = checkNodeOptions({
      ...given,
      ...parts,
      stateMachine: ANY_MACHINE,
      cluster: 'a',
      id: 'a',
      address: 'a',
    }).limits;
    if (maxCommandBytes < defaultLimits.maxCommandBytes) {
      fitted = { ...given, limits: { ...given.limits, maxCommandBytes } };
    }
  } catch (error) {
    throw error instanceof CoxswainError ? invalidArgument(`node: ${error.message}`) : error;
  }
  if (snapshotParts === undefined) return fitted;
  if ((given.snapshot?.maxParts ?? snapshotParts) !== snapshotParts) {
    throw invalidArgument('snapshotParts and node.snapshot.maxParts differ: give only one of them');
  }
  return { ...fitted, snapshot: { ...given.snapshot, maxParts: snapshotParts } };
}
