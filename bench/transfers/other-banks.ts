// The systems that somebody would use instead: PostgreSQL with two standbys, of which one has to
// confirm each commit, and one Redis that syncs each write, but is not replicated.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  copyData,
  createData,
  startPostgres,
} from '../../examples/15-databases/local/postgres-process.ts';
import { findPrograms } from '../../examples/15-databases/local/postgres-programs.ts';
import { startScript } from '../processes/contenders.ts';
import { isRedisInstalled, startDurableRedis } from '../processes/durable-redis.ts';
import type { ProcessGroup } from '../processes/process-group.ts';
import type { TransferSystem } from './coxswain-bank.ts';
import { preparePostgres } from './database-banks.ts';

const CLIENT = new URL('./database-client.ts', import.meta.url);
const DURABLE = ['fsync=on', 'synchronous_standby_names=ANY 1 (*)'];

/** `missing` names the systems that are not installed. */
export function otherBanks(isBrief: boolean): {
  systems: readonly TransferSystem[];
  missing: readonly string[];
} {
  const programs = findPrograms();
  const hasRedis = isRedisInstalled();
  const postgres = (name: string, mode: string): TransferSystem => ({
    name: `PostgreSQL, two standbys, ${name}`,
    hidesCpu: true,
    start: async (group) => connect(group, mode, await startReplicated(group, programs ?? '')),
  });
  const redis: TransferSystem = {
    name: 'one Redis, not replicated',
    start: async (group, root) => connect(group, 'redis', await startDurableRedis(group, root)),
  };
  const both = [
    ...(isBrief ? [] : [postgres('a transaction', 'transaction')]),
    postgres('a stored function', 'function'),
  ];
  return {
    systems: [...(programs === undefined ? [] : both), ...(hasRedis ? [redis] : [])],
    missing: [...(programs === undefined ? ['PostgreSQL'] : []), ...(hasRedis ? [] : ['Redis'])],
  };
}

async function connect(group: ProcessGroup, mode: string, port: number) {
  const client = startScript(group, CLIENT, [mode, String(port)]);
  await client.ready();
  return client;
}

/** Resolves with the port of the primary. */
export async function startReplicated(group: ProcessGroup, programs: string): Promise<number> {
  const { folder } = await createData(programs);
  const standbys = [await copyData(folder, '-1'), await copyData(folder, '-2')];
  const start = async (data: string, settings: readonly string[]) => {
    group.atEnd(() => rmSync(data, { recursive: true, force: true }));
    const { port, stop } = await startPostgres(programs, data, [...DURABLE, ...settings]);
    group.atEnd(stop);
    return port;
  };
  const port = await start(folder, []);
  for (const standby of standbys) {
    writeFileSync(join(standby, 'standby.signal'), '');
    await start(standby, [`primary_conninfo=host=127.0.0.1 port=${port} user=postgres`]);
  }
  await preparePostgres(port);
  return port;
}
