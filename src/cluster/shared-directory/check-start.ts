// Checks the options that only the start of a member would check. Otherwise a process with a
// mistake would look healthy during a reload, and fail when the last good one has gone.
import { KvMachine, type KvProposer } from '../../kv/index.ts';
import { ClusterMachine } from '../../machines/hosting/core/cluster-machine.ts';
import { TcpTransport } from '../../tcp/index.ts';
import { loadSites } from '../member/load-sites.ts';
import { MembersSecret } from '../member/members-secret.ts';
import type { ClusterSettings } from '../options/settings.ts';

/** It opens nothing, and calls no factory. Rejects with ERR_INVALID_OPTION. */
export async function checkStart(settings: ClusterSettings): Promise<void> {
  const { clock, kv, listed, machines, memoryBytes, sites } = settings;
  const transport = new TcpTransport(settings.tcp, MembersSecret.of(settings)?.security);
  for (const { address } of listed) transport.checkAddress(address);
  const site = sites.isNamed ? { site: `${sites.site}@1` } : {};
  const keys = await KvMachine.create({ ...kv, ...site }, { memoryBytes });
  new ClusterMachine(keys, machines, { clock });
  const Sites = await loadSites(settings);
  if (Sites !== undefined) await new Sites(settings, keys, {} as KvProposer).engine.close();
}
