// Checks the option `node`. A member with an empty folder opens its node only once it has heard the
// others, and a mistake should not wait for that.
import { CoxswainError } from '../../errors.ts';
import { checkObject } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { MemoryNetwork, MemoryStorage } from '../../memory/index.ts';
import { checkNodeOptions, checkReadLease, defaultLimits } from '../../node/index.ts';
import type { ClusterNodeOptions, ClusterOptions } from './options.ts';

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

/** The options of `openCluster` that stand for options of the node. */
export interface NodeShorthands extends Pick<ClusterOptions, 'readLeaseMs' | 'snapshotParts'> {
  /** What errors call `readLeaseMs`. */
  readonly leaseName: string;
}

/**
 * Returns the options with the shorthands among them, and with `maxCommandBytes` if short frames
 * lower its default. Throws ERR_INVALID_OPTION.
 */
export function checkNode(
  given: ClusterNodeOptions,
  { leaseName, readLeaseMs, snapshotParts }: NodeShorthands,
  maxFrameBytes: number,
): ClusterNodeOptions {
  checkObject('node', given);
  checkKnown('node.', given, NAMES);
  const { electionMinMs, lease, limits } = checkAsNode(given, maxFrameBytes);
  const { maxCommandBytes } = limits;
  let fitted = given;
  if (maxCommandBytes < defaultLimits.maxCommandBytes) {
    fitted = { ...given, limits: { ...given.limits, maxCommandBytes } };
  }
  if (readLeaseMs !== undefined) {
    checkReadLease(leaseName, readLeaseMs, { ...lease, electionMinMs });
    if ((given.lease?.readMs ?? readLeaseMs) !== readLeaseMs) {
      throw invalidArgument(`${leaseName} and node.lease.readMs differ: give only one of them`);
    }
    fitted = { ...fitted, lease: { ...given.lease, readMs: readLeaseMs } };
  }
  if (snapshotParts === undefined) return fitted;
  if ((given.snapshot?.maxParts ?? snapshotParts) !== snapshotParts) {
    throw invalidArgument('snapshotParts and node.snapshot.maxParts differ: give only one of them');
  }
  return { ...fitted, snapshot: { ...given.snapshot, maxParts: snapshotParts } };
}

function checkAsNode(given: ClusterNodeOptions, maxFrameBytes: number) {
  const transport = new MemoryNetwork({ maxFrameBytes }).transport('a');
  const parts = { storage: new MemoryStorage(), transport, stateMachine: ANY_MACHINE };
  try {
    return checkNodeOptions({ ...given, ...parts, cluster: 'a', id: 'a', address: 'a' });
  } catch (error) {
    throw error instanceof CoxswainError ? invalidArgument(`node: ${error.message}`) : error;
  }
}
