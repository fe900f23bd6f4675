// One process of a member, as `openCluster` runs it, on a simulated disk.
import type { ClusterMachine } from '../../../src/cluster/machines/core/cluster-machine.ts';
import { ClusterMember } from '../../../src/cluster/member/cluster-member.ts';
import type { MemberNode, MemberProposer } from '../../../src/cluster/member/member-proposer.ts';
import type { Logger, Transport } from '../../../src/contracts/index.ts';
import type { KvMachine } from '../../../src/kv/index.ts';
import type { MemoryNetwork } from '../../../src/memory/index.ts';
import type { MemoryDisk } from '../../../src/testkit/cluster/memory-disk.ts';
import type { SimulatedDisk } from '../../../src/testkit/disk/index.ts';
import type { ManualClock } from '../../../src/testkit/manual-clock.ts';
import { OwnClock, openStorage, type SimulatedHost, simulatedHost } from '../disk/nodes/index.ts';
import type { AuthorsPlan } from './plan.ts';
import { Ledger, type Release, type ShopState, shopOf } from './releases.ts';

export const ELECTION_MS = 400;

export interface ProcessSite {
  readonly plan: AuthorsPlan;
  readonly ids: readonly string[];
  readonly clock: ManualClock;
  readonly network: MemoryNetwork;
  say(what: string, member: string, detail?: string): void;
  fail(message: string): void;
}

export class MemberProcess {
  readonly id: string;
  readonly release: Release;
  readonly clock: OwnClock;
  /** The errors in its log. */
  readonly errors: string[] = [];
  isOver = false;
  readonly #site: ProcessSite;
  readonly #logger: Logger;
  readonly #seed: number;
  #member: ClusterMember | undefined;
  #host: SimulatedHost | undefined;
  #transport: Transport | undefined;

  constructor(site: ProcessSite, id: string, release: Release, seed: number) {
    this.#site = site;
    this.id = id;
    this.release = release;
    this.#seed = seed;
    this.clock = new OwnClock(site.clock);
    const log = (what: string) => (_: object, message: string) => {
      if (this.isOver) return;
      if (what === 'logs an error') this.errors.push(message);
      site.say(what, id, message);
    };
    this.#logger = { debug() {}, info() {}, warn: log('warns'), error: log('logs an error') };
  }

  get keys(): KvMachine | undefined {
    return this.#member?.keys;
  }

  get machine(): ClusterMachine | undefined {
    return this.#member?.machine;
  }

  get node(): MemberNode | undefined {
    return this.#member?.node;
  }

  get isPrepared(): boolean {
    return this.#member?.proposer.isPrepared === true;
  }

  /** Only for a process that is prepared. */
  get proposer(): MemberProposer {
    return (this.#member as ClusterMember).proposer;
  }

  stateOf(name: 'shop'): ShopState | undefined;
  stateOf(name: 'ledger'): readonly number[] | undefined;
  stateOf(name: string): unknown {
    return this.machine?.find(name)?.machine.state;
  }

  async start(disk: SimulatedDisk, sideFiles: MemoryDisk): Promise<void> {
    const { ids, network, plan } = this.#site;
    const { clock, id } = this;
    const own = () => clock.now() + id.charCodeAt(0) / (plan.seed % 3 === 0 ? 1 : Infinity);
    const shop = shopOf(plan, this.release, { isOdd: plan.odd.includes(id), own });
    this.#host = simulatedHost(id, sideFiles, {
      openStorage: () => openStorage(plan.storage, disk),
      // The promises of a process that has ended may still run, and must reach nobody.
      createTransport: () => {
        this.#transport = network.transport(this.isOver ? `${id} ended ${this.#seed}` : id);
        return this.#transport;
      },
    });
    const settings = {
      name: 'shops',
      self: { id, address: id },
      listed: ids.map((each) => ({ id: each, address: each })),
      machines: new Map(Object.entries({ ledger: Ledger, shop })),
      clock,
      logger: this.#logger,
      replaceAfterMs: 60_000,
      node: {
        electionTimeoutMs: [ELECTION_MS, 2 * ELECTION_MS] as const,
        snapshot: { everyEntries: plan.snapshotEvery, expansionFactor: 0, keepEntries: 5 },
        limits: { maxCommandBytes: plan.maxCommandBytes },
        verifyEveryEntries: 100,
        seed: this.#seed,
      },
    };
    this.#member = await ClusterMember.create(settings, this.#host);
    await this.#member.start({
      failed: (error) => this.isOver || this.#site.fail(`${id} stops: ${error.message}`),
    });
  }

  async close(): Promise<void> {
    await this.#member?.close();
  }

  kill(): void {
    this.isOver = true;
    this.clock.end();
    this.#host?.end();
    void this.#transport?.close();
  }
}
