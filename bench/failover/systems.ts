// The systems whose leaders are killed: three members on loopback, each with its own folder. All of
// them take commands by HTTP, and any member takes them.
import { fileURLToPath } from 'node:url';
import { findAddresses } from '../processes/addresses.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { etcdMembers } from '../processes/etcd-members.ts';
import type { ProcessGroup } from '../processes/process-group.ts';
import { type StorageName, storages } from '../processes/storages.ts';

/** An election begins after a random time from `electionMs` up to twice as much. */
export interface Timing {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

export interface Member {
  /** Where clients call it: `host:port`. */
  readonly address: string;
  /** Also after it was killed. */
  start(group: ProcessGroup): BenchProcess;
}

export interface Call {
  readonly path: string;
  readonly body: string;
}

export interface FailoverSystem {
  readonly name: string;
  readonly timing: Timing;
  readonly command: Call;
  readonly status: Call;
  /** Reads the answer to `status`: does the member lead that was asked? */
  readonly leads: (status: string) => boolean;
  members(folders: readonly string[]): Promise<readonly Member[]>;
}

const MEMBER = fileURLToPath(new URL('./failover-member.ts', import.meta.url));

export function coxswain(storage: StorageName, timing: Timing): FailoverSystem {
  return {
    name: `coxswain, ${storages[storage].name}`,
    timing,
    command: { path: '/command', body: '' },
    status: { path: '/status', body: '' },
    leads: (status) => (JSON.parse(status) as { readonly leads: boolean }).leads,
    members: async (folders) => {
      const all = await findAddresses(2 * folders.length);
      const [addresses, doors] = [all.slice(0, folders.length), all.slice(folders.length)];
      return folders.map((folder, at) => {
        const [address = '', door = ''] = [addresses[at], doors[at]];
        const args = [
          '--storage',
          storage,
          '--port',
          door.split(':')[1] ?? '',
          '--heartbeat',
          String(timing.heartbeatMs),
          '--election',
          String(timing.electionMs),
          folder,
          address,
          ...addresses,
        ];
        return {
          address: door,
          start: (group) => group.start(process.execPath, [...process.execArgv, MEMBER, ...args]),
        };
      });
    },
  };
}

export function etcd(timing: Timing): FailoverSystem {
  const text = Buffer.alloc(50).toString('base64');
  return {
    name: 'etcd',
    timing,
    command: { path: '/v3/kv/put', body: JSON.stringify({ key: text, value: text }) },
    status: { path: '/v3/maintenance/status', body: '{}' },
    leads: (status) => {
      const { header, leader }: EtcdStatus = JSON.parse(status);
      return leader === header.member_id;
    },
    members: async (folders) => {
      const times = [
        '--heartbeat-interval',
        String(timing.heartbeatMs),
        '--election-timeout',
        String(timing.electionMs),
      ];
      return (await etcdMembers(folders)).map(({ address, args }) => {
        return { address, start: (group) => group.startGuarded('etcd', [...args, ...times]) };
      });
    },
  };
}

interface EtcdStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}
