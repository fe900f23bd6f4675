// Lets a restored cluster skip the revisions that it has lost.
//
// The problem: a client has read a key at revision 12, and the cluster is restored to revision 10.
// Two writes later, the key has another value at revision 12. The client's poll is answered with
// "not modified", and its compare-and-set overwrites a value that it has never seen.
//
// The obvious answer is to add a large number, as etcd does. But if the same backup is restored
// twice, both clusters then give out the same revisions.
//
// The rule: the next revision follows from the time of day, which runs faster than any cluster
// writes. The site begins a new epoch first. Otherwise its version vector would claim all skipped
// revisions of the old epoch, and its peers would not send the lost writes back.

import { randomBytes } from 'node:crypto';
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { systemClock } from '../../host/index.ts';
import {
  DEFAULT_SITE,
  type KvCommand,
  type KvMachine,
  type KvProposer,
  refusalError,
} from '../../kv/index.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  WAIT,
  withMethods,
} from '../../lib/check-arguments.ts';
import { BARRIER } from '../common/metadata-keys.ts';
import { SyncMetadata, startOfRecoveredEpoch } from '../protocol/index.ts';

/** The options of `skipLostRevisions`. */
export interface SkipOptions extends WaitOptions {
  /** Default: the system clock. */
  readonly clock?: Clock | undefined;
}

const ORIGIN_MS = Date.UTC(2026, 0);
const REVISIONS_PER_MS = 100;
/** The distance that is skipped if the clock is obviously wrong. */
const FALLBACK_REVISIONS = 1e9;
/** The clock reaches this in 2070. It leaves room for as many writes again. */
const MAX_BY_CLOCK = 2 ** 47;

/**
 * Makes a restored cluster continue at a revision that it has never given out, and resolves with
 * that revision. Call it on the recovered member, before its first write and before its
 * `SyncEngine` starts. `openCluster` does that by itself. Keys and their histories stay; reads and
 * watches at earlier revisions fail with ERR_COMPACTED.
 *
 * Rejects with the errors of `propose`.
 */
export async function skipLostRevisions(
  proposer: KvProposer,
  machine: KvMachine,
  options: SkipOptions = {},
): Promise<number> {
  checkArgument('skipLostRevisions: proposer', proposer, withMethods('propose', 'read'));
  checkArgument('skipLostRevisions: machine', machine, withMethods('changeAfter'));
  checkOptions('skipLostRevisions', options, { ...WAIT, clock: CLOCK });
  const { clock = systemClock, ...wait } = options;
  const propose = async (command: KvCommand) => {
    const { result } = await proposer.propose(command, wait);
    if (!result.ok) throw refusalError(result);
    return result.revision;
  };
  await proposer.read(BARRIER, wait);
  const { siteLog: log } = machine;
  if (log.site !== DEFAULT_SITE) {
    const since =
      log.cluster === undefined ? log.revision : startOfRecoveredEpoch(new SyncMetadata(log, []));
    const epoch = randomBytes(8).toString('hex');
    await propose({ type: 'epoch', from: log.site, epoch, since, cluster: '' });
  }
  return propose({ type: 'skip', to: unusedRevision(log.revision, clock.wallMs()) });
}

function unusedRevision(revision: number, wallMs: number): number {
  const byClock = Math.floor(wallMs - ORIGIN_MS) * REVISIONS_PER_MS;
  const isPlausible = byClock > Math.max(revision, FALLBACK_REVISIONS) && byClock <= MAX_BY_CLOCK;
  return isPlausible ? byClock : revision + FALLBACK_REVISIONS;
}
