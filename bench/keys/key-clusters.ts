// Starts three members of coxswain or etcd on empty folders, with their default options.
import { findAddresses } from '../processes/addresses.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { foldersIn, startScript } from '../processes/contenders.ts';
import { etcdMembers } from '../processes/etcd-members.ts';
import type { ProcessGroup } from '../processes/process-group.ts';

export type Entrance = 'leader' | 'follower';

/** The processes that take loads. */
export type KeyCluster = Readonly<Record<Entrance, BenchProcess>>;

export type StartKeyCluster = (group: ProcessGroup, root: string) => Promise<KeyCluster>;

const MEMBER = new URL('./keys-member.ts', import.meta.url);

/** The callers are in the members' own processes. */
export const startCoxswain: StartKeyCluster = coxswainStarter([]);

/** With `nodeFlags`, the members may load another build. */
export function coxswainStarter(nodeFlags: readonly string[]): StartKeyCluster {
  return (group, root) => startMembers(group, MEMBER, root, nodeFlags);
}

/** Runs `script` three times, with the arguments FOLDER ADDRESS ALL ADDRESSES. */
export async function startMembers(
  group: ProcessGroup,
  script: URL,
  root: string,
  nodeFlags: readonly string[] = [],
): Promise<KeyCluster> {
  const folders = foldersIn(root);
  const addresses = await findAddresses(folders.length);
  const members = folders.map((folder, at) =>
    startScript(group, script, [folder, addresses[at] ?? '', ...addresses], nodeFlags),
  );
  const roles = await Promise.all(members.map((member) => member.ready()));
  const leader = members.find((_, at) => roles[at]?.isLeader === true);
  const follower = members.find((member) => member !== leader);
  if (leader === undefined || follower === undefined) throw new Error('no member leads');
  return { leader, follower };
}

/** The callers are in processes of `program`, which use etcd's own Go client. */
export function etcdStarter(program: string): StartKeyCluster {
  return async (group, root) => {
    const members = await etcdMembers(foldersIn(root));
    for (const { args } of members) group.startGuarded('etcd', args);
    const addresses = members.map(({ address }) => address).join();
    const startClient = async (entrance: Entrance) => {
      const client = group.start(program, ['etcd-keys', entrance, addresses]);
      await client.ready();
      return client;
    };
    return { leader: await startClient('leader'), follower: await startClient('follower') };
  };
}
