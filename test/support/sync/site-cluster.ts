// A site that is a cluster: real nodes on a manual clock, each with its own sync engine.
import { type Clock, createMemoryCluster, type MemoryCluster, type RaftNode } from 'coxswain';
import {
  type KvAnswer,
  KvClient,
  type KvCommand,
  KvMachine,
  type KvQuery,
  type KvResult,
} from 'coxswain/kv';
import { SyncEngine, type SyncPeer, VersionReceiver } from 'coxswain/sync';
import type { ManualClock } from 'coxswain/testkit';
import type { SyncLines } from './sync-lines.ts';

type Node = RaftNode<KvCommand, KvResult, KvQuery, KvAnswer>;

export interface ClusterWorld {
  readonly clock: ManualClock;
  readonly lines: SyncLines;
}

export class SiteCluster {
  readonly name: string;
  readonly engines = new Map<string, SyncEngine>();
  /** Moves the wall clock of a member's engine, in ms. */
  readonly skewsMs = new Map<string, number>();
  readonly #world: ClusterWorld;
  readonly #cluster: MemoryCluster<KvCommand, KvResult, KvQuery, KvAnswer>;

  /** Its members have the addresses `eu/a`, `eu/b` and `eu/c`. */
  static async open(world: ClusterWorld, name: string): Promise<SiteCluster> {
    const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
    const machines = new Map<string, KvMachine[]>();
    // Each start of a member needs a new machine, and `stateMachine` cannot wait for one.
    for (const id of ids) {
      const made = Array.from({ length: 5 }, () => KvMachine.create({ site: `${name}@1` }));
      machines.set(id, await Promise.all(made));
    }
    const cluster = await createMemoryCluster<KvCommand, KvResult, KvQuery, KvAnswer>({
      clock: world.clock,
      seed: name.charCodeAt(0),
      checkInvariants: true,
      stateMachine: (id) => machines.get(id)?.pop() as KvMachine,
    });
    return new SiteCluster(world, name, cluster);
  }

  private constructor(
    world: ClusterWorld,
    name: string,
    cluster: MemoryCluster<KvCommand, KvResult, KvQuery, KvAnswer>,
  ) {
    this.name = name;
    this.#world = world;
    this.#cluster = cluster;
  }

  get ids(): readonly string[] {
    return this.#cluster.ids;
  }

  get leader(): string | undefined {
    return this.#cluster.nodes.find((node) => node.status().role === 'leader')?.status().id;
  }

  node(id: string): Node {
    return this.#cluster.node(id);
  }

  machine(id: string): KvMachine {
    return this.#cluster.machine(id) as KvMachine;
  }

  /**
   * Starts the engine of a member. `peer` is the other site, and `members` are those to ask. A peer
   * that is no cluster is its own only member.
   */
  async startEngine(
    id: string,
    peer: string,
    members = ['a', 'b', 'c'],
    options: Pick<SyncPeer, 'silenceMs'> = {},
  ): Promise<void> {
    const { clock: shared, lines } = this.#world;
    const clock: Clock = {
      now: () => shared.now(),
      wallMs: () => shared.wallMs() + (this.skewsMs.get(id) ?? 0),
      after: (ms, work) => shared.after(ms, work),
      soon: (work) => shared.soon(work),
    };
    const [node, machine] = [this.node(id), this.machine(id)];
    const receiver = new VersionReceiver({ proposer: node, machine, namespace: 'shop', clock });
    const addresses = members.map((member) => (member === peer ? peer : `${peer}/${member}`));
    const carrier = lines.carrier(`${this.name}/${id}`);
    const engine = new SyncEngine({
      proposer: node,
      machine,
      receivers: [receiver],
      carrier,
      clock,
      peers: [{ site: peer, addresses, ...options }],
      random: () => 0.5,
    });
    this.engines.set(id, engine);
    await engine.start();
  }

  /** The member loses the others of its cluster. Other sites still reach it. */
  isolate(id: string): void {
    this.#cluster.network.isolate(id);
  }

  heal(): void {
    this.#cluster.network.heal();
  }

  /** The process of the member ends. */
  async kill(id: string): Promise<void> {
    const engine = this.engines.get(id);
    this.engines.delete(id);
    await Promise.all([engine?.close(), this.#cluster.stop(id)]);
  }

  async restart(id: string, peer: string): Promise<void> {
    await this.#cluster.start(id);
    await this.startEngine(id, peer);
  }

  keys(id: string): KvClient<unknown> {
    const by = `${this.name}/${id}`;
    return new KvClient({ proposer: this.node(id), namespace: 'shop', by });
  }

  text(id: string): string {
    return [...this.machine(id).siteLog.behind('shop', '')]
      .map(({ checksum, deleted, key, stamp }) => `${key} ${deleted} ${checksum} ${stamp.hlc}`)
      .join('\n');
  }

  async close(): Promise<void> {
    await Promise.all([...this.engines.values()].map((engine) => engine.close()));
    await this.#cluster.close();
  }
}
