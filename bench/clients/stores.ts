// The key-value stores that the clients bench compares: which ones this machine has, and the
// command lines of their three servers. All have their default options, and sync each write.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findAddresses } from '../processes/addresses.ts';
import { etcdMembers } from '../processes/etcd-members.ts';
import { natsServerName, requireFrom, type StoreKind } from './store-clients.ts';

export interface StoreServer {
  readonly args: readonly string[];
  /** Where clients call it: `host:port`. */
  readonly address: string;
}

export interface Store {
  readonly name: string;
  readonly kind: StoreKind;
  /** The folder of the package that has its client. */
  readonly clientFolder: string;
  readonly program: string;
  /** Returns one server for each folder. */
  servers(folders: readonly string[]): Promise<readonly StoreServer[]>;
}

interface Peer extends Omit<Store, 'clientFolder'> {
  /** The environment variable that may name another program. */
  readonly variable: string;
  readonly oldest: readonly [major: number, minor: number];
  readonly client: string;
}

const THIS_CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
const PEER_CLIENTS = join(THIS_CHECKOUT, 'bench/peers/clients');

const PEERS: readonly Peer[] = [
  {
    name: 'NATS',
    kind: 'nats',
    program: 'nats-server',
    variable: 'NATS_SERVER',
    // Earlier releases have no `sync_interval`.
    oldest: [2, 10],
    client: '@nats-io/kv',
    servers: natsServers,
  },
  {
    name: 'etcd',
    kind: 'etcd',
    program: 'etcd',
    variable: 'ETCD',
    oldest: [3, 5],
    client: 'etcd3',
    servers: etcdMembers,
  },
];

/** This checkout comes first. `missing` says which peers are left out, and why. */
export async function findStores(
  otherCheckout: string | undefined,
): Promise<{ readonly stores: readonly Store[]; readonly missing: readonly string[] }> {
  const stores = [coxswain('coxswain', THIS_CHECKOUT)];
  if (otherCheckout !== undefined) {
    const folder = resolve(otherCheckout);
    stores.push(coxswain(`coxswain in ${basename(folder)}`, folder));
  }
  const missing: string[] = [];
  for (const peer of PEERS) {
    const found = await findPeer(peer);
    if (typeof found === 'string') missing.push(`without ${peer.name}: ${found}`);
    else stores.push(found);
  }
  return { stores, missing };
}

/** Returns the reason if the peer cannot be measured. */
async function findPeer(peer: Peer): Promise<Store | string> {
  const { client, oldest, variable } = peer;
  const program = process.env[variable] || peer.program;
  const advice = `set ${variable} to the program of release ${oldest.join('.')} or later`;
  let output: string;
  try {
    output = (await promisify(execFile)(program, ['--version'])).stdout;
  } catch (error) {
    return `'${program} --version' failed (${(error as NodeJS.ErrnoException).code}); ${advice}`;
  }
  const [version = 'unknown', major, minor] = /(\d+)\.(\d+)\.\d+/.exec(output) ?? [];
  const isRecent =
    Number(major) > oldest[0] || (Number(major) === oldest[0] && Number(minor) >= oldest[1]);
  if (!isRecent) return `the version of '${program}' is ${version}; ${advice}`;
  try {
    requireFrom(PEER_CLIENTS).resolve(client);
  } catch {
    return `${client} is not installed: npm ci --prefix bench/peers/clients`;
  }
  return { ...peer, name: `${peer.name} ${version}`, program, clientFolder: PEER_CLIENTS };
}

function coxswain(name: string, checkout: string): Store {
  const serve = [join(checkout, 'dist/cli/main.js'), 'serve'];
  const servers: Store['servers'] = async (folders) => {
    const places = await placesOf(folders);
    const members = places.map(({ folder, peer }) => `${basename(folder)}=${peer}`).join();
    return places.map(({ address, folder }) => {
      const own = ['--data', folder, '--id', basename(folder), '--http', address];
      return { address, args: [...serve, ...own, '--members', members] };
    });
  };
  return { name, kind: 'coxswain', clientFolder: checkout, program: process.execPath, servers };
}

async function natsServers(folders: readonly string[]): Promise<readonly StoreServer[]> {
  const places = await placesOf(folders);
  const routes = places.map(({ peer }) => `nats://${peer}`);
  return places.map(({ address, folder, peer }) => {
    const file = join(folder, 'server.json');
    const settings = {
      server_name: natsServerName(address),
      listen: address,
      jetstream: { store_dir: folder, sync_interval: 'always' },
      cluster: { name: 'bench', listen: peer, routes },
    };
    writeFileSync(file, JSON.stringify(settings, undefined, 2));
    return { address, args: ['--config', file] };
  });
}

/** Gives each folder an address for clients, and one for peers. */
async function placesOf(folders: readonly string[]) {
  const free = await findAddresses(2 * folders.length);
  return folders.map((folder, at) => {
    const [address = '', peer = ''] = free.slice(2 * at);
    return { folder, address, peer };
  });
}
