// Three servers of etcd or NATS with default timeouts. Their clients give a write up after 100 ms
// and send the next, so that no timeout or backoff of a client adds to the gap.
import { setTimeout as sleep } from 'node:timers/promises';
import { natsServerName, requireFrom } from '../clients/store-clients.ts';
import type { Store, StoreServer } from '../clients/stores.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { foldersIn } from '../processes/contenders.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { keepWriting } from './steady-writer.ts';
import type { FailoverSystem, FailoverWriters } from './systems.ts';

interface PeerClient {
  /** Rejects or returns false unless the cluster is ready, and this server leads. */
  leads(): Promise<boolean>;
  write(value: number): Promise<unknown>;
  close(): unknown;
}

const ATTEMPT_MS = 100;
/** A server does most of its start in this time. */
const START_MS = 300;

export class PeerSystem implements FailoverSystem {
  readonly size: number = 3;
  readonly #store: Store;
  readonly #servers: readonly StoreServer[];
  readonly #group = new ProcessGroup();
  readonly #processes: BenchProcess[] = [];

  static async create(store: Store, root: string): Promise<PeerSystem> {
    return new PeerSystem(store, await store.servers(foldersIn(root)));
  }

  private constructor(store: Store, servers: readonly StoreServer[]) {
    this.#store = store;
    this.#servers = servers;
  }

  async start(at: number): Promise<void> {
    await this.#processes[at]?.end();
    const args = this.#servers[at]?.args ?? [];
    this.#processes[at] = this.#group.startGuarded(this.#store.program, args);
    await sleep(START_MS);
  }

  signal(at: number, signal: NodeJS.Signals): void {
    process.kill((this.#processes[at] as BenchProcess).pid, signal);
  }

  async leader(): Promise<number | undefined> {
    const asked = this.#servers.map(async (_, at) => {
      const client = await this.#connect(at);
      return client.leads().finally(() => client.close());
    });
    const leads = await Promise.all(asked);
    return leads.filter(Boolean).length === 1 ? leads.indexOf(true) : undefined;
  }

  async writers(at: number): Promise<FailoverWriters> {
    const client = await this.#connect(at);
    const stop = await keepWriting((n) => client.write(n));
    return { follower: (faultMs) => stop(faultMs).finally(() => client.close()) };
  }

  end(): Promise<void> {
    return this.#group.end();
  }

  #connect(at: number): Promise<PeerClient> {
    const connect = this.#store.kind === 'etcd' ? connectEtcd : connectNats;
    return connect(requireFrom(this.#store.clientFolder), this.#servers[at]?.address ?? '');
  }
}

async function connectEtcd(load: NodeJS.Require, hosts: string): Promise<PeerClient> {
  // Without its circuit breaker and its repeats, the client adds no pause.
  const direct = { execute: (call: (context: object) => unknown) => call({ attempt: 0 }) };
  const faultHandling = { host: () => direct, global: direct };
  const client = new (load('etcd3').Etcd3)({ hosts, faultHandling });
  const within = (ms: number) => ({ deadline: Date.now() + ms });
  return {
    async leads() {
      await client.get('key').options(within(1000)).exec();
      const { header, leader } = await client.maintenance.status(within(1000));
      return leader === header.member_id;
    },
    write: (n) => client.put('key').value(`${n}`).options(within(ATTEMPT_MS)).exec(),
    close: () => client.close(),
  };
}

async function connectNats(load: NodeJS.Require, servers: string): Promise<PeerClient> {
  const connection = await load('@nats-io/transport-node').connect({ servers, reconnect: false });
  const stream = load('@nats-io/jetstream').jetstream(connection, { timeout: 1000 });
  return {
    async leads() {
      const bucket = await new (load('@nats-io/kv').Kvm)(stream).create('bench', { replicas: 3 });
      const { leader, replicas } = (await bucket.status()).streamInfo.cluster;
      const isReady = replicas.every(({ current }: { current: boolean }) => current);
      return isReady && leader === natsServerName(servers);
    },
    /** This request is what `put` sends, with a shorter timeout. */
    async write(n) {
      const answer = await connection.request('$KV.bench.key', `${n}`, { timeout: ATTEMPT_MS });
      if (!(answer.json().seq > 0)) throw new Error('NATS has refused a write');
    },
    close: () => connection.close(),
  };
}
