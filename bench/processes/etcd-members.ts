// The arguments of three or more etcd on loopback. They have etcd's defaults, except for names,
// folders and addresses.
import { basename } from 'node:path';
import { findAddresses } from './addresses.ts';

export interface EtcdMember {
  readonly args: readonly string[];
  /** Where clients call it: `host:port`. */
  readonly address: string;
}

/** One for each folder, named like it. */
export async function etcdMembers(folders: readonly string[]): Promise<readonly EtcdMember[]> {
  const addresses = await findAddresses(2 * folders.length);
  const urls = addresses.map((address) => `http://${address}`);
  const all = folders.map((folder, at) => `${basename(folder)}=${urls[at]}`).join();
  return folders.map((folder, at) => {
    const [peerUrl = '', clientUrl = ''] = [urls[at], urls[folders.length + at]];
    return {
      args: [
        '--name',
        basename(folder),
        '--data-dir',
        folder,
        '--initial-cluster',
        all,
        '--listen-peer-urls',
        peerUrl,
        '--initial-advertise-peer-urls',
        peerUrl,
        '--listen-client-urls',
        clientUrl,
        '--advertise-client-urls',
        clientUrl,
      ],
      address: addresses[folders.length + at] ?? '',
    };
  });
}
