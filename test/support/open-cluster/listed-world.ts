// Processes that are started from a list of members, on a memory network and a manual clock.
import { MemoryNetwork, MemoryStorage, type RaftNode } from 'coxswain';
import { KvClient } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { onTestFinished } from 'vitest';
import { ClusterMember } from '../../../src/cluster/member/cluster-member.ts';
import type { KvAnswer, KvCommand, KvQuery, KvResult } from '../../../src/kv/index.ts';
import { processGauge } from '../../../src/machines/hosting/state/process-gauge.ts';

type Node = RaftNode<KvCommand, KvResult, KvQuery, KvAnswer>;
export const REPLACE_AFTER_MS = 3000;

export class ListedWorld {
  readonly clock = new ManualClock();
  readonly network = new MemoryNetwork({ clock: this.clock });
  readonly stores = new Map<string, MemoryStorage>();
  readonly nodes = new Map<string, Node>();
  readonly members = new Map<string, ClusterMember>();
  readonly warnings: string[] = [];
  readonly #stops = new Map<string, () => Promise<void>>();

  constructor() {
    onTestFinished(async () => {
      for (const id of this.#stops.keys()) await this.stop(id);
    });
  }

  /** Each letter of `list` is a member. `addresses` replaces the addresses of some. */
  async start(ids: string, list: string, addresses: Record<string, string> = {}) {
    for (const id of ids) await this.#start(id, list, addresses);
  }

  async stop(ids: string) {
    for (const id of ids) {
      const stop = this.#stops.get(id);
      this.#stops.delete(id);
      if (stop) await this.settled(stop());
      this.nodes.delete(id);
    }
  }

  async settled<T>(promise: Promise<T>): Promise<T> {
    let isDone = false;
    const done = () => (isDone = true);
    promise.then(done, done);
    await this.clock.until(() => isDone);
    return promise;
  }

  get leader() {
    return [...this.nodes.values()].find((node) => node.status().role === 'leader');
  }

  /** Waits until exactly these members vote, and all that run have applied the leader's log. */
  async untilVoters(ids: string) {
    await this.clock.until(() => {
      const { commit = 0, followers = [], last, voters = [] } = this.leader?.status() ?? {};
      const isCurrent = (id: string) =>
        !followers.some((one) => one.id === id && (one.stranger || one.match < commit)) &&
        this.nodes.get(id)?.status().applied === commit;
      const running = voters.filter((id) => this.#stops.has(id));
      return voters.toSorted().join('') === ids && commit === last && running.every(isCurrent);
    });
    await this.clock.advance(500);
    return this.leader as Node;
  }

  keys(id: string) {
    return new KvClient<string>({ proposer: this.nodes.get(id) as Node, namespace: 'flags' });
  }

  async #start(id: string, list: string, addresses: Record<string, string>) {
    const { clock, network } = this;
    const at = (id: string) => ({ id, address: addresses[id] ?? id });
    const storage = this.stores.get(id) ?? new MemoryStorage();
    this.stores.set(id, storage);
    const warn = (_: object, message: string) => void this.warnings.push(`${id}: ${message}`);
    const settings = {
      name: 'centre',
      self: at(id),
      listed: [...list].map(at),
      machines: new Map(),
      clock,
      logger: { debug() {}, info() {}, warn, error: warn },
      pollMs: 50,
      replaceAfterMs: REPLACE_AFTER_MS,
      node: { heartbeatMs: 50, electionTimeoutMs: [200, 400] as const, seed: id.charCodeAt(0) },
    };
    const member = await ClusterMember.create(settings, {
      gauge: processGauge(undefined),
      files: undefined,
      openStorage: async () => storage,
      createTransport: () => network.transport(id),
    });
    this.members.set(id, member);
    const opened = (node: unknown) => void this.nodes.set(id, node as Node);
    await this.settled(member.start({ opened, failed() {} }));
    this.#stops.set(id, async () => {
      member.stop();
      await member.node?.close();
      await member.close();
    });
  }
}
