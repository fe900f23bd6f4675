// Starts three members that serve clients, on empty folders.
import { findAddresses } from '../processes/addresses.ts';
import { foldersIn, startScript } from '../processes/contenders.ts';
import type { ProcessGroup } from '../processes/process-group.ts';

const SERVER = new URL('./server.ts', import.meta.url);

/** Resolves with their URLs. That of the leader comes first. */
export async function startServers(
  group: ProcessGroup,
  root: string,
  nodeFlags: readonly string[] = [],
): Promise<readonly string[]> {
  const folders = foldersIn(root);
  const raft = await findAddresses(2 * folders.length);
  const http = raft.slice(folders.length);
  const members = folders.map((_, at) => `m${at}=${raft[at]}`).join();
  const servers = folders.map((folder, at) =>
    startScript(group, SERVER, [folder, `m${at}`, members, http[at] ?? ''], nodeFlags),
  );
  const roles = await Promise.all(servers.map((server) => server.ready()));
  const leader = roles.findIndex(({ isLeader }) => isLeader === true);
  return [...http.splice(leader, 1), ...http].map((address) => `http://${address}`);
}
