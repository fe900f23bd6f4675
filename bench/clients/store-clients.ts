// The Node.js client of each key-value store, behind one interface. Each calls the leader, and
// encodes and decodes JSON.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { NAMESPACE } from '../keys/workload.ts';

export interface StoreClient {
  set(key: string, value: object): Promise<unknown>;
  get(key: string): Promise<unknown>;
  close(): unknown;
}

/** Takes the servers' `host:port`. It may reject until the cluster has a leader. */
export type ConnectStore = (addresses: readonly string[]) => Promise<StoreClient>;

export type StoreKind = 'coxswain' | 'etcd' | 'nats';

/** Each loads its client from the package in `folder`. */
export const LOAD_CLIENT: Readonly<Record<StoreKind, (folder: string) => Promise<ConnectStore>>> = {
  coxswain: loadCoxswain,
  etcd: loadEtcd,
  nats: loadNats,
};

/** The client finds the leader by itself. */
async function loadCoxswain(checkout: string): Promise<ConnectStore> {
  const load = (entry: string) =>
    import(pathToFileURL(join(checkout, 'dist', entry, 'index.js')).href);
  const { connect }: typeof import('coxswain/client') = await load('client');
  const { KvClient }: typeof import('coxswain/kv') = await load('kv');
  return async (addresses) => {
    const proposer = await connect({ urls: addresses.map((address) => `http://${address}`) });
    const keys = new KvClient<object>({ proposer, namespace: NAMESPACE });
    return {
      set: (key, value) => keys.set(key, value),
      get: async (key) => (await keys.get(key))?.content,
      close: () => proposer.close(),
    };
  };
}

interface Etcd {
  readonly maintenance: {
    status(): Promise<{ readonly leader: string; readonly header: { readonly member_id: string } }>;
  };
  put(key: string): { value(text: string): { exec(): Promise<unknown> } };
  get(key: string): { json(): Promise<unknown> };
  close(): void;
}

async function loadEtcd(folder: string): Promise<ConnectStore> {
  const Etcd3: new (options: object) => Etcd = requireFrom(folder)('etcd3').Etcd3;
  return async (addresses) => {
    for (const hosts of addresses) {
      const client = new Etcd3({ hosts });
      try {
        const { header, leader } = await client.maintenance.status();
        if (leader === header.member_id) {
          return {
            set: (key, value) => client.put(key).value(JSON.stringify(value)).exec(),
            get: (key) => client.get(key).json(),
            close: () => client.close(),
          };
        }
      } catch (error) {
        client.close();
        throw error;
      }
      client.close();
    }
    throw new Error('etcd has no leader');
  };
}

interface NatsConnection {
  close(): Promise<void>;
}

interface NatsBucket {
  put(key: string, text: string): Promise<unknown>;
  get(key: string): Promise<{ json(): unknown } | null>;
  status(): Promise<{ readonly streamInfo: { readonly cluster: { readonly leader?: string } } }>;
}

type NatsBuckets = Record<'create' | 'open', (name: string, how: object) => Promise<NatsBucket>>;

/** Without direct gets, only the leader answers. NATS has no stronger read. */
const BUCKET = { replicas: 3, history: 1, allow_direct: false };
/** A cluster that is still starting leaves requests unanswered. */
const CREATE_TIMEOUT_MS = 1000;

async function loadNats(folder: string): Promise<ConnectStore> {
  const load = requireFrom(folder);
  const connect: (options: object) => Promise<NatsConnection> =
    load('@nats-io/transport-node').connect;
  const { jetstream } = load('@nats-io/jetstream');
  const Kvm: new (over: unknown) => NatsBuckets = load('@nats-io/kv').Kvm;
  const findLeader = async (addresses: readonly string[]) => {
    const connection = await connect({ servers: addresses });
    try {
      const buckets = new Kvm(jetstream(connection, { timeout: CREATE_TIMEOUT_MS }));
      const { streamInfo } = await (await buckets.create(NAMESPACE, { ...BUCKET })).status();
      return addresses.find((address) => natsServerName(address) === streamInfo.cluster.leader);
    } finally {
      await connection.close();
    }
  };
  return async (addresses) => {
    const leader = await findLeader(addresses);
    if (leader === undefined) throw new Error('the bucket has no leader');
    const connection = await connect({ servers: leader });
    const bucket = await new Kvm(connection).open(NAMESPACE, { ...BUCKET });
    return {
      set: (key, value) => bucket.put(key, JSON.stringify(value)),
      get: async (key) => (await bucket.get(key))?.json(),
      close: () => connection.close(),
    };
  };
}

export function natsServerName(address: string): string {
  return address.replaceAll(/\W/g, '-');
}

export function requireFrom(folder: string): NodeJS.Require {
  return createRequire(join(folder, 'package.json'));
}
