// Starts a cluster of each kind: three members on loopback, each with its own folder, and the
// process that sends the commands.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findAddresses } from './addresses.ts';
import type { BenchProcess } from './bench-process.ts';
import { etcdMembers } from './etcd-members.ts';
import type { ProcessGroup } from './process-group.ts';
import { type StorageName, storages } from './storages.ts';

/** Commands come from the leader's own process, or from a client over a socket. */
export type Door = 'leader' | 'socket';

/** Commands are bytes already, or objects that become MessagePack. */
export type Payload = 'bytes' | 'objects';

export interface Contender {
  readonly name: string;
  readonly door: Door;
  readonly payload: Payload;
  /** Undefined for other systems. */
  readonly storage?: StorageName;
  /** Resolves with the process that takes loads. */
  start(group: ProcessGroup, folder: string): Promise<BenchProcess>;
}

const MEMBERS = ['a', 'b', 'c'] as const;
const MEMBER = new URL('./member.ts', import.meta.url);
const CLIENT = new URL('./client.ts', import.meta.url);
const CEILING = new URL('./ceiling.ts', import.meta.url);

export function coxswain(door: Door, storage: StorageName, payload: Payload): Contender {
  return {
    name: `coxswain, ${storages[storage].name}`,
    door,
    payload,
    storage,
    start: async (group, root) => {
      const addresses = await findAddresses(MEMBERS.length);
      const options = ['--storage', storage, '--payload', payload];
      const members = foldersIn(root).map((folder, at) =>
        startScript(group, MEMBER, [...options, folder, addresses[at] ?? '', ...addresses]),
      );
      const { leader, port } = await findLeader(members);
      if (door === 'leader') return leader;
      const client = startScript(group, CLIENT, [String(port), payload]);
      await client.ready();
      return client;
    },
  };
}

export function hashicorp(program: string): Contender {
  return {
    name: 'hashicorp/raft',
    door: 'leader',
    payload: 'bytes',
    start: async (group, root) => {
      const addresses = await findAddresses(MEMBERS.length);
      const members = foldersIn(root).map((folder, at) =>
        group.start(program, ['hashicorp', folder, addresses[at] ?? '', addresses.join()]),
      );
      return (await findLeader(members)).leader;
    },
  };
}

export function etcd(program: string): Contender {
  return {
    name: 'etcd',
    door: 'socket',
    payload: 'bytes',
    start: async (group, root) => {
      const members = await etcdMembers(foldersIn(root));
      for (const { args } of members) group.startGuarded('etcd', args);
      const client = group.start(program, ['etcd', members.map(({ address }) => address).join()]);
      await client.ready();
      return client;
    },
  };
}

/** What no protocol can exceed on this machine in Node.js. */
export const ceiling: Contender = {
  name: 'ceiling',
  door: 'leader',
  payload: 'bytes',
  start: async (group, root) => {
    const [own = '', ...files] = foldersIn(root).map((folder) => join(folder, 'log'));
    const followers = files.map((file) => startScript(group, CEILING, [file]));
    const ready = await Promise.all(followers.map((each) => each.ready()));
    const leader = startScript(group, CEILING, [own, ...ready.map(({ port }) => String(port))]);
    await leader.ready();
    return leader;
  },
};

/**
 * Starts a script with the same flags as this process, which include those that load TypeScript.
 */
export function startScript(
  group: ProcessGroup,
  script: URL,
  args: readonly string[],
  nodeFlags: readonly string[] = [],
): BenchProcess {
  const flags = [...process.execArgv, ...nodeFlags];
  return group.start(process.execPath, [...flags, fileURLToPath(script), ...args]);
}

function findLeader(members: readonly BenchProcess[]) {
  return Promise.race(members.map(async (leader) => ({ leader, ...(await leader.ready()) })));
}

/** A new folder for each member. */
export function foldersIn(root: string): readonly string[] {
  return MEMBERS.map((name) => {
    const folder = join(root, name);
    mkdirSync(folder);
    return folder;
  });
}
