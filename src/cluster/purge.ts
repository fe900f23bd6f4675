// `purge` is a function, because a further method would break the test doubles of `Cluster`.
import { systemClock } from '../host/index.ts';
import { type PurgeOptions, type PurgeResult, runPurge } from '../kv/purge/index.ts';
import { checkArgument, withMethods } from '../lib/check-arguments.ts';
import { queryFeedOf } from '../machines/live-queries/index.ts';
import type { Cluster } from './cluster.ts';

/**
 * Removes what the members still have of the data that was deleted before this call: deleted keys,
 * log files, snapshots, the results that sessions keep, the values in patches, the errors of jobs,
 * and copies of old states. Resolves when every member has finished. Backups are not changed. A
 * worker needs the token of an admin.
 *
 * Rejects with ERR_INVALID_OPTION, ERR_CONDITION (a machine needs a repair), ERR_QUEUE_FULL (an
 * earlier purge is still running), ERR_VERSION_UNSUPPORTED, ERR_ACCESS_DENIED, or like a write.
 * After ERR_TIMEOUT, which names the members that have not finished, those members go on by
 * themselves.
 */
export async function purge(
  cluster: Pick<Cluster, 'proposer'>,
  options: PurgeOptions = {},
): Promise<PurgeResult> {
  checkArgument('purge: cluster.proposer', cluster?.proposer, withMethods('propose', 'read'));
  const { proposer } = cluster;
  return runPurge(proposer, options, queryFeedOf(proposer)?.clock ?? systemClock);
}
