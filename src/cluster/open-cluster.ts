// One call that opens a member with everything that a service needs.

import { memberCluster, workerCluster } from './assemble.ts';
import { BackedCluster } from './backed-cluster.ts';
import type { Cluster } from './cluster.ts';
import { MemberBackend } from './member/member-backend.ts';
import { systemHost } from './member/system-host.ts';
import { checkClusterOptions, checkWorkerOptions } from './options/check-options.ts';
import type { ClusterOptions, OwnMachines } from './options/options.ts';
import { SharedBackend } from './shared-directory/shared-backend.ts';
import { WorkerBackend } from './worker/worker-backend.ts';

/**
 * Opens this process's member of a cluster. It resolves when the data directory and the ports are
 * open, and waits for no leader: writes and `/ready` do that. The members found, join and repair
 * their cluster by themselves, from the list in `members`.
 *
 * With `shared`, several processes may open the data directory, and one of them runs the member.
 * With `urls` it opens a worker instead, which is not a member. A worker waits up to a second for
 * the first answer of a member, and opens without one too.
 *
 * Rejects with ERR_INVALID_OPTION, ERR_TRANSPORT (a port is in use), ERR_WRONG_CLUSTER,
 * ERR_STORE_LOCKED, or another error of `FileStorage.open` or of `openStorage`.
 *
 * ```ts
 * import { openCluster } from 'coxswain/cluster';
 *
 * const cluster = await openCluster({ data: ':memory:' });
 * await cluster.keys<boolean>('flags').set('beta', true);
 * const flags = await cluster.live<boolean>('flags');
 * console.log(flags.get('beta')); // true
 * await cluster.close();
 * ```
 *
 * @category Main API
 */
export async function openCluster<M extends OwnMachines = Record<never, never>>(
  options: ClusterOptions<M> = {},
): Promise<Cluster<M>> {
  const ofWorker = checkWorkerOptions(options, process.env);
  if (ofWorker !== undefined) return workerCluster(await WorkerBackend.open(ofWorker), ofWorker);
  const settings = checkClusterOptions(options, process.env);
  if (settings.isShared) {
    const shared = await SharedBackend.open(settings);
    return new BackedCluster<M>(shared, settings, shared, shared.handWritten);
  }
  return memberCluster(await MemberBackend.open(settings, systemHost(settings)), settings);
}
