// The options of `openCluster` for the features of a plan. Periods and sizes are small, so that
// snapshots, scrubbing and backups happen several times in a simulated minute.
import type { ClusterOptions } from '../../../../src/cluster/index.ts';
import { PREFERRED } from '../plans/plan.ts';
import type { Environment, WorldSetup } from './environment.ts';
import type { EventLoop } from './event-loop.ts';

export const BACKUP_EVERY_MS = 20_000;
export const LOG_EVERY_MS = 2000;
export const SCRUB_EVERY_MS = 4000;
export const MIN_FREE_BYTES = 4 * 1024 ** 2;
export const READ_LEASE_MS = 100;
const DAY_MS = 86_400_000;

const SHORT_LOG = { keepEntries: 5, keepBytes: 0, chunkBytes: 4096 };
/** Reordered chunks arrive at about ten a second, and these faults write megabytes. */
const HEAVY_LOADS: readonly string[] = ['filling-disk', 'congested-links'];
const LARGE_CHUNKS = { chunkBytes: 256 * 1024 };
const FREQUENT_SNAPSHOTS = { everyEntries: 40, expansionFactor: 0 };

export function memberOptions(world: Environment, id: string, loop: EventLoop): ClusterOptions {
  const { deployment, setup, store } = world;
  const backups = {
    to: store.clientOf(loop),
    everyMs: world.has('daily-backups') ? DAY_MS : BACKUP_EVERY_MS,
    keep: world.has('long-retention') ? 100 : 2,
    logEveryMs: deployment.hasArchive ? LOG_EVERY_MS : undefined,
  };
  const tuning = setup.member ?? tuningOf(world);
  return {
    ...tuning,
    id,
    data: id,
    name: deployment.name,
    members: deployment.memberIds.map(memberOf),
    preferredLeaders: deployment.memberIds.filter(
      (each) => world.has('preferred-leaders') && PREFERRED.includes(each),
    ),
    backups: deployment.hasBackups ? backups : undefined,
    node: { seed: Math.floor(loop.random() * 2 ** 32), ...tuning.node },
  };
}

function tuningOf(world: Environment): NonNullable<WorldSetup['member']> {
  return {
    replaceAfterMs: world.has('quick-replace') ? 1000 : undefined,
    readLeaseMs: world.has('read-leases') ? READ_LEASE_MS : undefined,
    holdVersions: world.has('held-versions'),
    snapshotParts: world.has('snapshot-parts') ? 4 : 1,
    node: {
      minFreeBytes: MIN_FREE_BYTES,
      scrubEveryMs: world.has('scrubbing') ? SCRUB_EVERY_MS : 0,
      snapshot: {
        ...(world.has('snapshots') && SHORT_LOG),
        ...(world.plan.events.some(({ kind }) => HEAVY_LOADS.includes(kind)) && LARGE_CHUNKS),
        ...(world.has('frequent-snapshots') && FREQUENT_SNAPSHOTS),
      },
      limits: world.has('small-window') ? { memoryWindowBytes: 4096 } : {},
      // Heartbeats take much of the CPU time. The limits for sick members assume the default.
      ...(world.plan.ending === 'calm' && { heartbeatMs: 300 }),
    },
  };
}

export function memberOf(id: string): { readonly id: string; readonly address: string } {
  return { id, address: `${id}:7400` };
}
