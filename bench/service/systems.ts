// Three instances of the service, each of which embeds a member or connects to a database.
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';
import { findAddresses } from '../processes/addresses.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import type { ComparedBuild } from '../processes/builds.ts';
import { foldersIn, startScript } from '../processes/contenders.ts';
import { isRedisInstalled, startDurableRedis } from '../processes/durable-redis.ts';
import type { ProcessGroup } from '../processes/process-group.ts';
import { startReplicated } from '../transfers/other-banks.ts';

export interface ServiceSystem {
  readonly name: string;
  readonly isInstalled: boolean;
  /** V8 needs much longer to compile a member than a database's client. */
  readonly warmUpMs: number;
  /** True if it takes part in the row that is not linearizable. */
  readonly readsStale?: boolean;
  start(group: ProcessGroup, root: string): Promise<readonly BenchProcess[]>;
}

export const POSTGRES = 'PostgreSQL, two standbys';
export const READ_LEASE_MS = 100;

const LEASES = { readLeaseMs: READ_LEASE_MS, consistency: 'lease' };
const INSTANCE = new URL('./instance.ts', import.meta.url);

export function embedded(
  { name, nodeFlags }: ComparedBuild,
  mode: 'default' | 'leases',
): ServiceSystem {
  const start: ServiceSystem['start'] = async (group, root) => {
    const folders = foldersIn(root);
    const addresses = await findAddresses(folders.length);
    const members = addresses.map((address, at) => ({ id: `m${at}`, address }));
    return folders.map((data, at) => {
      const options = JSON.stringify({
        id: `m${at}`,
        data,
        members,
        ...(mode === 'leases' && LEASES),
      });
      return startScript(group, INSTANCE, ['member', options], nodeFlags);
    });
  };
  return {
    name: `${name}, ${mode}`,
    isInstalled: true,
    warmUpMs: 24_000,
    readsStale: mode === 'default',
    start,
  };
}

export function databases(): readonly ServiceSystem[] {
  const programs = findPrograms();
  const instances = (group: ProcessGroup, system: string, port: number) =>
    [1, 2, 3].map(() => startScript(group, INSTANCE, [system, String(port)]));
  return [
    {
      name: POSTGRES,
      isInstalled: programs !== undefined,
      warmUpMs: 12_000,
      start: async (group) =>
        instances(group, 'postgres', await startReplicated(group, programs ?? '')),
    },
    {
      name: 'one Redis, not replicated',
      isInstalled: isRedisInstalled(),
      warmUpMs: 12_000,
      start: async (group, root) => instances(group, 'redis', await startDurableRedis(group, root)),
    },
  ];
}
