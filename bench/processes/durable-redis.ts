// One Redis that syncs each write before it answers, as coxswain's members do.
import { spawnSync } from 'node:child_process';
import { findAddresses, LOOPBACK } from './addresses.ts';
import type { ProcessGroup } from './process-group.ts';

/** Resolves with its port, perhaps before it listens. */
export async function startDurableRedis(group: ProcessGroup, folder: string): Promise<number> {
  const [address = ''] = await findAddresses(1);
  const port = Number(address.split(':')[1]);
  const place = ['--port', String(port), '--bind', LOOPBACK, '--dir', folder];
  const durability = ['--save', '', '--appendonly', 'yes', '--appendfsync', 'always'];
  group.startGuarded('redis-server', [...place, ...durability]);
  return port;
}

export function isRedisInstalled(): boolean {
  return spawnSync('redis-server', ['--version']).status === 0;
}
