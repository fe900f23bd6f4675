// One process of a member, put together from the same parts as `openCluster` uses.
import { ClusterMachine } from '../../../src/cluster/machines/cluster-machine.ts';
import { closeNode } from '../../../src/cluster/member/close-node.ts';
import { type MemberNode, MemberProposer } from '../../../src/cluster/member/member-proposer.ts';
import { prepare } from '../../../src/cluster/member/prepare.ts';
import type { ListedNode } from '../../../src/cluster/membership/reconciler.ts';
import { type ListedOptions, startMember } from '../../../src/cluster/membership/start-member.ts';
import { guardMachine, Supervisor } from '../../../src/cluster/supervision/supervisor.ts';
import type { Logger, Transport } from '../../../src/contracts/index.ts';
import { KvMachine } from '../../../src/kv/index.ts';
import type { MemoryNetwork } from '../../../src/memory/index.ts';
import { RaftNode } from '../../../src/node/index.ts';
import type { SimulatedDisk } from '../../../src/testkit/disk/index.ts';
import type { ManualClock } from '../../../src/testkit/manual-clock.ts';
import { OwnClock, openStorage } from '../nodes/index.ts';
import type { AuthorsPlan } from './plan.ts';
import { Ledger, type Release, type ShopState, shopOf } from './releases.ts';

export const ELECTION_MS = 400;
/** The machines of a member may take a quarter of this, less its base. */
const MEMORY = { heapBytes: 16 * 1024 * 1024, totalBytes: 2 ** 30 };
const GAUGE = { limits: () => MEMORY, used: () => ({ heapBytes: 0, totalBytes: 0 }) };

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
  readonly proposer: MemberProposer;
  /** The errors in its log. */
  readonly errors: string[] = [];
  keys: KvMachine | undefined;
  machine: ClusterMachine | undefined;
  node: MemberNode | undefined;
  isOver = false;
  readonly #site: ProcessSite;
  readonly #logger: Logger;
  readonly #seed: number;
  readonly #stopping = new AbortController();
  #supervisor: Supervisor | undefined;
  #transport: Transport | undefined;

  constructor(site: ProcessSite, id: string, release: Release, seed: number) {
    this.#site = site;
    this.id = id;
    this.release = release;
    this.#seed = seed;
    this.clock = new OwnClock(site.clock);
    this.proposer = new MemberProposer(this.clock, () => 'it is starting');
    const log = (what: string) => (_: object, message: string) => {
      if (this.isOver) return;
      if (what === 'logs an error') this.errors.push(message);
      site.say(what, id, message);
    };
    this.#logger = { debug() {}, info() {}, warn: log('warns'), error: log('logs an error') };
  }

  stateOf(name: 'shop'): ShopState | undefined;
  stateOf(name: 'ledger'): readonly number[] | undefined;
  stateOf(name: string): unknown {
    return this.machine?.find(name)?.machine.state;
  }

  async start(disk: SimulatedDisk): Promise<void> {
    const { ids, network, plan } = this.#site;
    const { clock, id } = this;
    const own = () => clock.now() + id.charCodeAt(0) / (plan.seed % 3 === 0 ? 1 : Infinity);
    const shop = shopOf(plan, this.release, { isOdd: plan.odd.includes(id), own });
    const keys = await KvMachine.create();
    const defined = new Map(Object.entries({ ledger: Ledger, shop }));
    const machine = new ClusterMachine(keys, defined, { clock, gauge: GAUGE });
    guardMachine(machine);
    this.keys = keys;
    this.machine = machine;
    let caughtUp: () => void = () => undefined;
    const writable = new Promise<void>((resolve) => {
      caughtUp = resolve;
    });
    const started = await startMember({
      name: 'shops',
      self: { id, address: id },
      listed: ids.map((each) => ({ id: each, address: each })),
      clock,
      logger: this.#logger,
      pollMs: 100,
      replaceAfterMs: 60_000,
      storage: await openStorage(plan.storage, disk),
      // The promises of a process that has ended may still run, and must reach nobody.
      createTransport: () => {
        this.#transport = network.transport(this.isOver ? `${id} ended ${this.#seed}` : id);
        return this.#transport;
      },
      openNode: (options) => this.#openNode(options, writable, caughtUp),
      writable,
      machineVersions: machine,
      signal: this.#stopping.signal,
    });
    await started.node;
  }

  async close(): Promise<void> {
    const { machine, node } = this;
    this.#stopping.abort();
    if (node === undefined || machine === undefined) return;
    await closeNode(node, machine, this.clock, {
      beforeHandover: () => this.proposer.closeSessions(),
      afterHandover: () => this.#supervisor?.close(),
    });
  }

  kill(): void {
    this.isOver = true;
    this.clock.end();
    void this.#transport?.close();
  }

  async #openNode(
    options: ListedOptions,
    writable: Promise<void>,
    caughtUp: () => void,
  ): Promise<MemberNode & ListedNode> {
    const { maxCommandBytes, snapshotEvery } = this.#site.plan;
    const { clock, id } = this;
    const [keys, machine] = [this.keys as KvMachine, this.machine as ClusterMachine];
    const node = await RaftNode.open({
      ...options,
      stateMachine: machine,
      clock,
      logger: this.#logger,
      electionTimeoutMs: [ELECTION_MS, 2 * ELECTION_MS],
      snapshot: { everyEntries: snapshotEvery, expansionFactor: 0, keepEntries: 5 },
      limits: { maxCommandBytes },
      verifyEveryEntries: 100,
      seed: this.#seed,
    });
    this.node = node;
    node.on('fault', (error) => this.isOver || this.#site.fail(`${id} stops: ${error.message}`));
    const keep = (what: string) => async () => {
      this.#site.say(what, id);
      return what;
    };
    const common = { node, keys, clock, logger: this.#logger, signal: this.#stopping.signal };
    this.#supervisor = new Supervisor({
      ...common,
      self: id,
      machine,
      transport: options.transport,
      archive: { keepLostState: keep('keeps a lost state'), keepStore: keep('keeps its store') },
      edited: new Map(),
      versionsChanged: () => undefined,
      maxCommandBytes,
    });
    void this.#supervisor.run(writable);
    this.proposer.opened(node);
    const parts = { ...common, engine: undefined, restored: undefined, caughtUp, failed() {} };
    void prepare(parts).then((isDone) => isDone && this.proposer.prepared());
    return node as MemberNode & ListedNode;
  }
}
